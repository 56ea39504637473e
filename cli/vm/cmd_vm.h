/* SPDX-License-Identifier: Apache-2.0 */
/* Between the files of `drover vm`. */
#ifndef DROVER_CLI_VM_CMD_VM_H
#define DROVER_CLI_VM_CMD_VM_H

#include "cli/core/cli.h"

extern const char cli_vm_apply_help[];
extern const char cli_vm_migrate_help[];
int cli_vm_create(struct cli *cli, int argc, char **argv);
extern const char cli_vm_import_help[];
int cli_vm_import(struct cli *cli, int argc, char **argv);
extern const char cli_vm_restart_help[];
extern const char cli_vm_reset_help[];
extern const char cli_vm_certificates_help[];
int cli_vm_certificates(struct cli *cli, int argc, char **argv);
int cli_vm_set(struct cli *cli, int argc, char **argv);
int cli_vm_restart(struct cli *cli, int argc, char **argv);
int cli_vm_reset(struct cli *cli, int argc, char **argv);
int cli_vm_apply(struct cli *cli, int argc, char **argv);
extern const char cli_vm_back_help[];
extern const char cli_vm_clone_help[];
/* cmd_backup.c */
extern const char cli_vm_restore_help[];
int cli_vm_restore(struct cli *cli, int argc, char **argv);
/* The VM's last backup, or the last one before `at`, a time as people write it; NULL: of any time. */
int cli_backup_find(struct cli *cli, const char *verb, const char *vm, const char *at, json_t **ret_backup);
extern const char cli_vm_files_help[];
int cli_vm_files(struct cli *cli, int argc, char **argv);
int cli_vm_back(struct cli *cli, int argc, char **argv);
int cli_vm_clone(struct cli *cli, int argc, char **argv);
/* `vm create` with --template. */
bool cli_vm_has_template(int argc, char **argv);
int cli_vm_create_from(struct cli *cli, int argc, char **argv);
int cli_vm_console(struct cli *cli, int argc, char **argv);
extern const char cli_vm_exec_help[];
int cli_vm_exec(struct cli *cli, int argc, char **argv);
extern const char cli_vm_password_help[];
extern const char cli_vm_screen_help[];
extern const char cli_vm_screenshot_help[];
extern const char cli_vm_type_help[];
int cli_vm_password(struct cli *cli, int argc, char **argv);
int cli_vm_screen(struct cli *cli, int argc, char **argv);
int cli_vm_screenshot(struct cli *cli, int argc, char **argv);
int cli_vm_type(struct cli *cli, int argc, char **argv);
int cli_vm_migrate(struct cli *cli, int argc, char **argv);
/* Prints why the VM was given to its host. */
int cli_vm_why(struct cli *cli, const char *name);
/* drover vm diagnose */
int cli_vm_diagnose(struct cli *cli, int argc, char **argv);
struct cli_vm_wait {
    bool wait;
    bool anyway; /* --anyway, of `vm start` alone */
    uint64_t timeout_s;
};
/* --no-wait and --timeout, beside the name of one VM, which is argv[optind] then. */
int cli_vm_parse_wait(const char *verb, int argc, char **argv, struct cli_vm_wait *ret_wait);
/* CLI_OK if argv[index] is the last argument, and can be the name of a VM. */
int cli_vm_check_name(const char *verb, int argc, char **argv, int index);
/* Prints what another description changes: the API's answer to /vms/NAME/compare. */
void cli_vm_print_changes(const json_t *compared);
void cli_vm_show_warnings(const json_t *vm);
/* What a list of changes does not tell: the resulting sizes and devices, pending limits, and problems. */
void cli_vm_show_effects(const json_t *vm, const json_t *changes);
/* Prints a VM, as JSON or for people. Borrows `vm`. Returns CLI_OK. */
int cli_vm_show_answer(struct cli *cli, const json_t *vm);
/* Prints the result of the VM's last migration, each line after `title`. */
void cli_vm_show_figures(const json_t *vm, const char *title);
bool cli_vm_is_container(const json_t *vm);

#endif
