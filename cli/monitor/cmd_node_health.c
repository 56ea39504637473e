/* SPDX-License-Identifier: Apache-2.0 */
/* drover node health: hardware warnings, grades and uplinks of the hosts. */
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/time_text.h"
#include "cli/host/cmd_node.h"

const char cli_node_health_help[] =
    "usage: drover node health [HOST] [--json]\n"
    "       drover node health HOST --acknowledge|--unacknowledge|--clear\n"
    "\n"
    "Shows the hardware warnings and the health grade of one host or all hosts. Also lists what cannot be\n"
    "checked. Hosts check their disks every 30 minutes, and other hardware every 5 minutes. A warning\n"
    "clears after three good checks. To suppress a warning, set health-ignore in droverd.conf.\n"
    "\n"
    "A host with the grade `avoid` is the last choice for VMs and replicas. If the grade is `evacuate`,\n"
    "the host's VMs migrate away.\n"
    "\n"
    "  --acknowledge    Keep showing the current warnings, but do not let them lower the grade. A warning\n"
    "                   counts again if it becomes severe. A severe one counts again if it worsens: a\n"
    "                   further memory error, growing disk errors, a full disk, or 5 degrees more.\n"
    "  --unacknowledge  Let acknowledged warnings count again.\n"
    "  --clear          After a repair, discard past errors and acknowledgements, and check the host again.\n";

static bool is_check_pending(const json_t *node)
{
    return json_is_true(json_object_get(json_object_get(node, "health"), "check_pending"));
}

/* The grade's name, or what keeps a host from being plainly healthy. */
static const char *grade_text(const json_t *node)
{
    const json_t *ailments = json_object_get(json_object_get(node, "health"), "ailments");
    const char *name = cli_text(json_object_get(node, "grade"), "name");
    if (strcmp(name, "healthy") != 0) {
        return name;
    }
    for (size_t i = 0; i < json_array_size(ailments); i++) {
        if (json_is_true(json_object_get(json_array_get(ailments, i), "acknowledged"))) {
            return "fault acknowledged";
        }
    }
    return is_check_pending(node) ? "check pending" : name;
}

const char *cli_node_grade_summary(const json_t *node)
{
    const json_t *grade = json_object_get(node, "grade"), *uplink;
    size_t index;
    if (!json_is_object(grade) || json_is_true(json_object_get(node, "witness"))) {
        return "";
    }
    json_array_foreach(json_object_get(node, "uplinks"), index, uplink)
    {
        if (strcmp(cli_text(uplink, "state"), "down") == 0 && strcmp(cli_text(grade, "name"), "evacuate") != 0) {
            return "uplink down";
        }
    }
    return grade_text(node);
}

static void print_effect(const json_t *grade, const char *indent)
{
    const char *in_force = cli_text(grade, "in_force"), *evacuation = cli_text(grade, "evacuation");
    char until[TIME_TEXT_SIZE];
    (void)printf("%s          ", indent);
    if (strcmp(in_force, "healthy") == 0) {
        (void)printf("only a warning, because %s\n", strcmp(cli_text(grade, "limited_by"), "balance") == 0
                                                         ? "load balancing is off"
                                                         : "failing-hosts is warn");
    } else if (cli_number(grade, "probation_until_unix_ms") != 0) {
        (void)printf("last choice for VMs and replicas, and no target of an evacuation until %s\n",
                     time_text_seconds(cli_number(grade, "probation_until_unix_ms"), until));
    } else if (strcmp(in_force, "avoid") == 0) {
        (void)printf("last choice for VMs and replicas\n");
    } else if (strcmp(evacuation, "stuck") == 0) {
        (void)printf("evacuation is stuck: %s\n", cli_text(grade, "obstacle"));
    } else {
        (void)printf("evacuation is %s\n", evacuation);
    }
}

void cli_node_grade_print(const json_t *node, const char *indent)
{
    const json_t *grade = json_object_get(node, "grade"), *uplink;
    size_t index;
    if (cli_node_grade_summary(node)[0] == '\0') {
        return;
    }
    if (strcmp(cli_text(grade, "name"), "healthy") == 0) {
        (void)printf("%sgrade     %s\n", indent, grade_text(node));
    } else {
        (void)printf("%sgrade     %s: %s\n", indent, cli_text(grade, "name"), cli_text(grade, "reason"));
        print_effect(grade, indent);
    }
    json_array_foreach(json_object_get(node, "uplinks"), index, uplink)
    {
        (void)printf("%suplink    %s of bridge %s is %s\n", indent, cli_text(uplink, "port"),
                     cli_text(uplink, "bridge"), cli_text(uplink, "state"));
    }
}

static void print_host(const json_t *node)
{
    const json_t *health = json_object_get(node, "health"), *ailments = json_object_get(health, "ailments"), *one;
    const char *name = cli_text(node, "name");
    size_t index;
    if (!json_is_object(health)) {
        (void)printf("%s: no health report yet. Hosts report 5 minutes after startup, once the whole cluster runs this "
                     "release\n",
                     name);
        cli_node_grade_print(node, "  ");
        return;
    }
    size_t count = json_array_size(ailments);
    if (is_check_pending(node)) {
        (void)printf("%s: past errors are cleared; `drover node health %s` shows the new check when it is done\n", name,
                     name);
    } else if (count == 0 && strcmp(cli_node_grade_summary(node), "uplink down") == 0) {
        (void)printf("%s: an uplink is down\n", name);
    } else if (count == 0) {
        (void)printf("%s: no faults detected\n", name);
    } else {
        (void)printf("%s: %zu warning%s\n", name, count, count == 1 ? "" : "s");
    }
    cli_node_grade_print(node, "  ");
    json_array_foreach(ailments, index, one)
    {
        char since[TIME_TEXT_SIZE];
        (void)printf("  %-8s  %s %s\n"
                     "            since %s%s\n"
                     "            remedy: %s\n",
                     json_is_true(json_object_get(one, "urgent")) ? "urgent" : "warning", cli_text(one, "part"),
                     cli_text(one, "text"), time_text_seconds(cli_number(one, "since_unix_ms"), since),
                     json_is_true(json_object_get(one, "acknowledged")) ? ", acknowledged (--unacknowledge undoes that)"
                                                                        : "",
                     cli_text(one, "advice"));
    }
    json_array_foreach(json_object_get(health, "unseen"), index, one)
    {
        (void)printf("  unchecked %s\n", json_is_string(one) ? json_string_value(one) : "?");
    }
}

int cli_node_health(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL, *node;
    size_t index;
    const char *name = NULL, *action = NULL;
    for (int i = 1; i < argc; i++) {
        if (action == NULL && (strcmp(argv[i], "--acknowledge") == 0 || strcmp(argv[i], "--unacknowledge") == 0 ||
                               strcmp(argv[i], "--clear") == 0)) {
            action = argv[i] + strlen("--");
        } else if (argv[i][0] == '-') {
            return cli_usage("node health",
                             "unexpected option %s; use one of --acknowledge, --unacknowledge and --clear", argv[i]);
        } else if (name == NULL && id_name_typed(argv[i])) {
            name = argv[i];
        } else {
            return cli_usage("node health", "specify at most one host (see `drover node list`)");
        }
    }
    if (action != NULL && name == NULL) {
        return cli_usage("node health", "--%s needs the name of a host (`drover node list`)", action);
    }
    int status = action != NULL ? cli_call(cli, "POST", NULL, &answer, "/nodes/%s/grade/%s", name, action)
                 : name != NULL ? cli_call(cli, "GET", NULL, &answer, "/nodes/%s", name)
                                : cli_call(cli, "GET", NULL, &answer, "/nodes");
    if (status != CLI_OK) {
        return CLI_FAIL;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else if (name != NULL) {
        print_host(answer);
    } else {
        json_array_foreach(json_object_get(answer, "nodes"), index, node)
        {
            print_host(node);
        }
    }
    json_decref(answer);
    return CLI_OK;
}
