# SPDX-License-Identifier: Apache-2.0
openapi: 3.0.3
info:
  title: Drover
  version: "1"
  description: >-
    The HTTP API of a Drover cluster. Every host serves it. A write request may carry an Idempotency-Key header (1 to 64
    characters from A-Z a-z 0-9 . _ -); a request that is repeated with the same key runs only once. The HTTP API page
    of the manual covers authentication, errors and examples.
  license: {name: Apache-2.0, url: "https://www.apache.org/licenses/LICENSE-2.0"}
servers:
  - url: https://{host}:7443/api/v1
    description: Any host of the cluster
    variables: {host: {default: n1, description: Name or address of the host}}
security:
  - token: []
  - session: []
paths:
  /cluster:
    get:
      operationId: getCluster
      x-role: viewer
      summary: Get the cluster status
      responses:
        "200": {description: The cluster status, content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/init:
    post:
      operationId: initCluster
      x-role: admin
      summary: Create a cluster with this host as its only member
      description: Returns 409 `conflict` if the host already belongs to a cluster. Omitted fields default to the `droverd` configuration.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {$ref: "#/components/schemas/Name"}
                address: {type: string, description: "HOST or HOST:PORT of this host's agent (default port 7400)"}
                api_address: {type: string, description: "HOST or HOST:PORT of this host's TLS API (default port 7401)"}
                address2: {type: string, description: "IP address of this host on a second, redundant network"}
                lease_ms: {type: integer, minimum: 2000, maximum: 60000, default: 5000, description: "Lease duration, from which all cluster timeouts are derived"}
      responses:
        "201": {$ref: "#/components/responses/Formed"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/join:
    post:
      operationId: joinCluster
      x-role: admin
      summary: Join this host to the cluster that issued the token
      description: >-
        Responds once the host is a member and has received the cluster state. Returns 401 `bad_token` if the token is
        used or expired.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [token]
              properties:
                token: {type: string}
                name: {$ref: "#/components/schemas/Name"}
                address: {type: string}
                api_address: {type: string}
                address2: {type: string}
                witness: {type: boolean, default: false}
      responses:
        "201": {$ref: "#/components/responses/Formed"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/leave:
    post:
      operationId: leaveCluster
      x-role: admin
      summary: Reset this host's cluster membership
      description: The host can then join another cluster. Returns 409 `conflict` while the cluster has VMs or other members.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                force: {type: boolean, default: false, description: "Leave even then, and power off this host's VMs"}
      responses:
        "200":
          description: The host no longer belongs to a cluster
          content:
            application/json:
              schema:
                type: object
                required: [formed]
                properties:
                  formed: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/refill:
    post:
      operationId: refillCluster
      x-role: admin
      summary: Resync this host's damaged cluster state from the other hosts
      description: Returns 409 `conflict` if the state is not damaged.
      responses:
        "200":
          description: The resync is complete
          content:
            application/json:
              schema:
                type: object
                required: [name, applied_index]
                properties:
                  name: {$ref: "#/components/schemas/Name"}
                  applied_index: {type: integer}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/recover:
    post:
      operationId: recoverCluster
      x-role: admin
      summary: Recover from permanent quorum loss
      description: >-
        The host that receives the request continues as the only member. Without `confirm_off`, the request only reports
        what may be lost. Returns 409 `conflict` if the cluster has a leader, a listed host is reachable, or an
        unreachable host is not listed.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                confirm_off:
                  description: Hosts that are powered off and will stay off
                  type: array
                  items: {$ref: "#/components/schemas/Name"}
      responses:
        "200":
          description: What may be lost, or confirmation of the recovery
          content:
            application/json:
              schema:
                type: object
                required: [name, recovered]
                properties:
                  name: {$ref: "#/components/schemas/Name"}
                  recovered: {type: boolean}
                  term: {type: integer}
                  applied_index: {type: integer}
                  left_unix_ms: {type: integer, format: int64, description: "Time at which this host was shut down and gave up its vote, if the other hosts may have committed changes since; otherwise 0"}
                  others:
                    type: array
                    items: {$ref: "#/components/schemas/Name"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/log:
    get:
      operationId: getClusterLog
      x-role: viewer
      summary: Get the leader's applied Raft log index
      responses:
        "200":
          description: A host that has reached this `applied_index` has every change that was acknowledged before this request
          content:
            application/json:
              schema:
                type: object
                required: [applied_index]
                properties:
                  applied_index: {type: integer, format: int64}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/balance:
    get:
      operationId: showBalance
      x-role: viewer
      summary: Get the load of each host and the next load balancing step
      responses:
        "200":
          description: The leader's current assessment
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Balance"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setBalance
      x-role: admin
      summary: Set the load balancing mode, or rebalance now
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: Exactly one of the two fields
              properties:
                mode: {type: string, enum: [auto, suggest, "on", "off"]}
                now: {type: boolean, description: "`true` runs all useful migrations now, one at a time; `false` cancels that request"}
      responses:
        "200":
          description: The new load balancing status
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Balance"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/selftest:
    get:
      operationId: showSelftest
      x-role: viewer
      summary: Get the current or last self-test
      responses:
        "200":
          description: The current or last run
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Selftest"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startSelftest
      x-role: admin
      summary: Start the self-test
      description: The cluster runs the [self-test](how-to/install.md#run-the-self-test) and removes its VMs. Poll until `state` is no longer `running`.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200":
          description: The run has started
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Selftest"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: cancelSelftest
      x-role: admin
      summary: Cancel the self-test
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200":
          description: The run ends once its VMs are removed
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Selftest"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/links:
    get:
      operationId: listClusterLinks
      x-role: viewer
      summary: List the network links between hosts
      description: Each host probes the other hosts once a second and shares the results. Any host responds, even without quorum.
      responses:
        "200":
          description: One link for each pair of hosts and each network that they share
          content:
            application/json:
              schema:
                type: object
                required: [networks, links, causes]
                properties:
                  networks: {type: integer, description: "Number of cluster networks: 2 if hosts have a second address"}
                  links:
                    type: array
                    items:
                      type: object
                      required: [nodes, network, state, round_trip_us, lost_permille, mbits]
                      properties:
                        nodes: {type: array, items: {type: string}}
                        network: {type: integer, description: "1 or 2: a cluster network. 3: the network of `migration-address`"}
                        addresses: {type: array, items: {type: string}, description: "Of `nodes`, on network 3 only"}
                        state:
                          type: string
                          enum: [up, cut, unknown]
                          description: "`unknown`: neither host has reported for 20 s"
                        round_trip_us: {type: integer, nullable: true}
                        lost_permille: {type: integer, nullable: true, description: Packet loss over the last five minutes}
                        mbits: {type: integer, nullable: true, description: Speed of the slower of the two NICs}
                  causes:
                    type: array
                    description: Probable causes of failed links and packet loss
                    items:
                      type: object
                      required: [network, text]
                      properties:
                        network: {type: integer}
                        text: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backup:
    get:
      operationId: getClusterBackup
      x-role: admin
      summary: Export this host's copy of the cluster state
      description: A witness holds no secrets and returns 409 `conflict`.
      responses:
        "200":
          description: The cluster state. Keep it secret, because it contains the private key of the cluster CA
          content:
            application/json:
              schema:
                type: object
                required: [cluster_id, applied_index, state]
                properties:
                  cluster_id: {type: string}
                  applied_index: {type: integer}
                  state: {type: string, format: byte}
                  host: {type: string, format: byte}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/restore:
    post:
      operationId: restoreCluster
      x-role: admin
      summary: Restore the cluster state from a backup after all hosts have lost it
      description: >-
        The host must not belong to a cluster. It replaces the host that wrote the backup. Returns 409 `conflict` while
        another host in the backup is reachable.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [state, host]
              properties:
                state: {type: string, format: byte}
                host: {type: string, format: byte}
                confirm_off: {type: array, items: {type: string}, description: "All other former members, each confirmed to be powered off"}
      responses:
        "201":
          description: The cluster is restored on this host
          content:
            application/json:
              schema:
                type: object
                required: [name, host_id, cluster_id, vms]
                properties:
                  name: {type: string}
                  host_id: {type: integer}
                  cluster_id: {type: string}
                  vms: {type: integer}
                  bin_items: {type: integer, description: "Items in the recycle bin, which may have been undeleted since the backup"}
                  deleted_backups: {type: integer, description: VM backups that are removed in a week unless they are undeleted}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/settings:
    put:
      operationId: setClusterSettings
      x-role: admin
      summary: Change cluster settings
      description: >-
        Omitted fields are unchanged. `allow_unencrypted_rdma` and `strict` can be set together; every other setting
        needs its own request.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Settings"}
      responses:
        "200":
          description: All settings
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Settings"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      operationId: getMetrics
      x-role: viewer
      x-by-right: true
      summary: Get cluster metrics for Prometheus
      responses:
        "200":
          description: Metrics in the Prometheus text format
          content:
            text/plain:
              schema: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /directory:
    get:
      operationId: getDirectory
      x-role: admin
      summary: Get the LDAP or Active Directory settings and group roles
      responses:
        "200": {$ref: "#/components/responses/Directory"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setDirectory
      x-role: admin
      summary: Change the LDAP or Active Directory settings
      description: Omitted fields are unchanged. A change of `servers`, `bind_name` or `ca` requires `bind_password` again.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                servers: {type: string, description: "1 to 4 comma-separated servers: ldaps://HOST, or ldap://HOST for STARTTLS, each with an optional :PORT"}
                domain: {type: string, description: "Active Directory domain; empty for other LDAP servers"}
                base: {type: string, description: "Base DN of users and groups. With a domain, it restricts only users, and empty means all users"}
                bind_name: {type: string, description: "Account used to search for users; empty for an anonymous bind"}
                bind_password: {type: string}
                ca: {type: string, description: "CA certificates that verify the servers, as PEM or base64 DER; empty to use the hosts' trust store"}
                people_filter: {type: string, description: LDAP filter that users must match to sign in}
      responses:
        "200": {$ref: "#/components/responses/Directory"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDirectory
      x-role: admin
      summary: Disconnect the directory service
      description: All directory users are removed. Only local users can sign in afterwards.
      responses:
        "200": {$ref: "#/components/responses/Directory"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /directory/groups:
    post:
      operationId: setDirectoryGroup
      x-role: admin
      summary: Assign a role to a directory group, or remove its role
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [group, role]
              additionalProperties: false
              properties:
                group: {type: string}
                role: {type: string, enum: [viewer, operator, none]}
      responses:
        "200": {$ref: "#/components/responses/Directory"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /directory/test:
    post:
      operationId: testDirectory
      x-role: admin
      summary: Look up a user on each directory server
      description: The lookup runs on the host that receives the request and does not need the user's password.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, description: "User name as typed at sign-in; empty to test only the connections"}
      responses:
        "200":
          description: The result from each server
          content:
            application/json:
              schema:
                type: object
                properties:
                  servers:
                    type: array
                    items:
                      type: object
                      properties:
                        server: {type: string}
                        works: {type: boolean}
                        problem: {type: string, description: The step that failed}
                        name: {type: string, description: The user's name in Drover}
                        dn: {type: string}
                        role: {type: string, enum: [viewer, operator, none]}
                        groups: {type: array, items: {type: string}, description: The user's groups that grant a role or permission}
                        other_groups: {type: array, items: {type: string}, description: Up to 40 of the user's other groups}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /notify:
    get:
      operationId: getNotify
      x-role: admin
      summary: Get the alert recipients
      responses:
        "200": {$ref: "#/components/responses/Notify"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setNotify
      x-role: admin
      summary: Change the alert recipients
      description: Omitted fields are unchanged, except that changing the mail server or user clears the password.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {mail_server: {type: string}, mail_user: {type: string}, mail_password: {type: string}, mail_from: {type: string}, mail_to: {type: string}, webhook: {type: string}, syslog: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/Notify"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /notify/test:
    post:
      operationId: testNotify
      x-role: admin
      summary: Send a test notification
      description: >-
        Sends one message through each configured channel and waits for the result. If a server rejects its message,
        returns 409 `conflict` with the server's reply.
      responses:
        "200":
          description: All messages were accepted
          content:
            application/json:
              schema: {type: object, properties: {sent: {type: boolean}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /stats:
    get:
      operationId: getStats
      x-role: viewer
      x-by-right: true
      summary: Get the current resource usage of hosts and VMs
      description: >-
        Any host responds, even without a leader. Hosts take a sample every 5 s. 100% is one CPU. VM memory is the usage
        that the guest reports, or otherwise the memory that the host has allocated to it.
      responses:
        "200":
          description: Usage of the hosts and VMs that reported in the last 20 s
          content:
            application/json:
              schema:
                type: object
                required: [columns, nodes, vms]
                properties:
                  columns: {type: array, items: {type: string}}
                  nodes:
                    type: object
                    additionalProperties:
                      type: object
                      properties: {cpu_percent: {type: number}, memory_bytes: {type: integer, format: int64}, memory_total_bytes: {type: integer, format: int64}}
                  vms:
                    type: object
                    additionalProperties: {type: array, items: {type: number}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/stats:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmStats
      x-role: viewer
      x-by-right: true
      summary: Get a VM's resource usage over the last hour, day, week, month or year
      description: >-
        The resolution is 20 s for the hour, 5 minutes for the day, 1 hour for the week, 4 hours for the month and 1 day
        (UTC) for the year. [Each host stores these metrics](how-to/monitoring.md#performance-graphs). Its hour and day series start
        over when `droverd` restarts.
      parameters:
        - {name: last, in: query, schema: {type: string, enum: [hour, day, week, month, year], default: hour}}
      responses:
        "200":
          description: Averages, oldest first; null where there is no data
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PastStats"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/diagnosis:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmDiagnosis
      x-role: viewer
      x-by-right: true
      summary: Find out why a VM is slow
      description: Names only VMs that the caller may see. A caller without a cluster role gets no host metrics.
      responses:
        "200":
          description: The diagnosis
          content:
            application/json:
              schema:
                type: object
                required: [vm, host, verdict, summary, window_ms, findings, unmeasured, measurements]
                properties:
                  vm: {type: string}
                  host: {type: string, nullable: true}
                  verdict: {type: string, enum: [bottleneck, none, incomplete, not_running], description: "`none` only if nothing is unmeasured"}
                  summary: {type: string}
                  window_ms: {type: integer, description: The longest period that the measurements cover}
                  settles_in_ms: {type: integer, description: "Time until the measurements reflect the last start, migration or change of limits; 0 if they do"}
                  findings:
                    type: array
                    description: Causes that can explain others come first
                    items:
                      type: object
                      required: [cause, title, host, vms, measurement, remedy]
                      properties:
                        cause: {type: string, description: "One of the [causes](how-to/slow-vm.md#causes-and-remedies)"}
                        title: {type: string}
                        host: {type: string, description: The host with the bottleneck}
                        vms: {type: array, items: {type: string}, description: "Up to three competing VMs, heaviest first"}
                        measurement: {type: string}
                        remedy: {type: string}
                  unmeasured:
                    type: array
                    items:
                      type: object
                      required: [what, text]
                      properties:
                        what: {type: string, enum: [all, cpu, host_memory, guest_memory, devices, drives, network]}
                        text: {type: string}
                  measurements:
                    type: object
                    description: Averages; null where there is no data
                    properties:
                      cpu_percent: {type: number, nullable: true}
                      cpu_wait_percent: {type: number, nullable: true}
                      memory_wait_percent: {type: number, nullable: true}
                      guest_memory_available_percent: {type: number, nullable: true}
                      disk_iops: {type: number, nullable: true}
                      disk_latency_median_us: {type: number, nullable: true}
                      disk_latency_p99_us: {type: number, nullable: true}
                      disk_errors_per_minute: {type: number, nullable: true}
                      dropped_packets_per_minute: {type: number, nullable: true}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/stats:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeStats
      x-role: viewer
      summary: Get a host's resource usage over the last hour, day, week, month or year
      description: The resolution is the same as for VMs. Disk and network metrics are those of the host's physical drives and NICs.
      parameters:
        - {name: last, in: query, schema: {type: string, enum: [hour, day, week, month, year], default: hour}}
      responses:
        "200":
          description: Averages, oldest first; null where there is no data
          content:
            application/json:
              schema: {$ref: "#/components/schemas/PastStats"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /session:
    get:
      operationId: getSession
      x-role: viewer
      x-by-right: true
      summary: Get the caller's identity and role
      responses:
        "200":
          description: The user or token
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Who"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: beginSession
      x-role: anybody
      summary: Sign in
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [name, password], properties: {name: {type: string}, password: {type: string}, code: {type: string, description: Two-factor authentication code or recovery code}, applied_index: {type: integer, format: int64}}}
      responses:
        "200":
          description: The user. The response sets the session cookie
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Who"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: endSession
      x-role: viewer
      x-by-right: true
      summary: Sign out
      responses:
        "200":
          description: The user who signed out
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Who"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /web:
    get:
      operationId: getWeb
      x-role: viewer
      summary: Get the address of this host's web UI
      responses:
        "200":
          description: The address and certificate of the web UI
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Web"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /web/acme:
    get:
      operationId: getAcme
      x-role: admin
      summary: Get this host's ACME settings and status
      responses:
        "200":
          description: The status
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Acme"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setAcme
      x-role: admin
      summary: Request a certificate for this host's web UI by ACME, and renew it from then on (only for root on the host, through the local socket)
      description: Poll until `busy` is false, then read `request_error`. The settings are stored only if the request succeeds.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [names, email, provider, accept_terms]
              properties:
                names: {type: string, description: "Up to 16 DNS names, separated by commas"}
                email: {type: string, description: Contact address for the account at the CA}
                provider: {type: string, description: "DNS provider, as listed by `lego dnshelp`"}
                credentials: {type: string, description: "The provider's variables, in lines NAME=VALUE. They are never returned"}
                accept_terms: {type: boolean, description: "Accept the CA's terms of service; must be true"}
                server: {type: string, description: "URL of the CA's ACME directory. Left out: Let's Encrypt"}
                resolver: {type: string, description: "DNS server that resolves the public zone, as IP or IP:PORT"}
                propagation_check: {type: boolean, default: true, description: "Wait until the zone's name servers have the record"}
      responses:
        "202":
          description: The request has started
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Acme"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteAcme
      x-role: admin
      summary: Stop renewing this host's certificate, and delete the credentials (only for root on the host, through the local socket)
      responses:
        "200":
          description: The status
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Acme"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /web/acme/renew:
    post:
      operationId: renewAcme
      x-role: admin
      summary: Renew this host's certificate now
      responses:
        "202":
          description: The request has started
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Acme"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /web/certificate:
    put:
      operationId: setWebCertificate
      x-role: admin
      summary: Install a custom certificate for this host's web UI
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [certificate], properties: {certificate: {type: string, description: "The certificate and its chain, as PEM or base64 DER"}, key: {type: string}}}
      responses:
        "200":
          description: The address and certificate of the web UI
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Web"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteWebCertificate
      x-role: admin
      summary: Revert this host's web UI to a certificate from the cluster CA
      responses:
        "200":
          description: The address and certificate of the web UI
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Web"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users:
    get:
      operationId: listUsers
      x-role: admin
      summary: List users
      responses:
        "200":
          description: The users
          content:
            application/json:
              schema: {type: object, properties: {users: {type: array, items: {$ref: "#/components/schemas/User"}}, stale: {type: boolean}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createUser
      x-role: admin
      summary: Add a user
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [name, role], properties: {name: {$ref: "#/components/schemas/Name"}, role: {type: string, enum: [viewer, operator, admin, none]}, password: {type: string}}}
      responses:
        "201":
          description: The user, with a one-time password if the request had no password
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put:
      operationId: setUser
      x-role: admin
      summary: Change a user's role
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [role], properties: {role: {type: string, enum: [viewer, operator, admin, none]}}}
      responses:
        "200":
          description: The user
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteUser
      x-role: admin
      summary: Remove a user and end the user's sessions
      responses:
        "200":
          description: The user was removed
          content:
            application/json:
              schema: {type: object, properties: {name: {type: string}, state: {type: string, enum: [deleted]}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}/password:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    post:
      operationId: setUserPassword
      x-role: anybody
      summary: Change or reset a password and end the user's sessions
      description: >-
        To change your own password, send the current one in `password`. An administrator resets another user's password
        with an empty request, which generates a one-time password.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {password: {type: string}, new_password: {type: string}, code: {type: string, description: "Two-factor authentication code or recovery code, if the user has two-factor authentication"}}}
      responses:
        "200":
          description: The user
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}/second-factor:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put:
      operationId: setUserSecondFactor
      x-role: anybody
      summary: Enable, replace or disable two-factor authentication with the user's own credentials
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [password]
              properties:
                password: {type: string}
                key: {type: string, description: "TOTP secret, 16 to 64 bytes in base32; empty to disable two-factor authentication"}
                code: {type: string, description: Current code that the authenticator app shows for the new secret}
                present_code: {type: string, description: "Code for the existing secret, or a recovery code. Required if the user already has two-factor authentication"}
      responses:
        "200":
          description: Recovery codes, for use if the authenticator is lost
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SecondFactor"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteUserSecondFactor
      x-role: admin
      summary: Reset a user's two-factor authentication (as root on a host, with an API token, or as an administrator who does not use it)
      responses:
        "200":
          description: Two-factor authentication is disabled
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SecondFactor"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}/second-factor/remove:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    post:
      operationId: removeUserSecondFactor
      x-role: admin
      summary: Reset a user's two-factor authentication (as an administrator who uses it)
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {code: {type: string, description: The administrator's own two-factor authentication code or recovery code}}}
      responses:
        "200":
          description: Two-factor authentication is disabled
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SecondFactor"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}/second-factor/used:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    post:
      operationId: useSecondFactorCode
      x-role: admin
      summary: Mark a two-factor authentication code as used (sent by hosts to the leader)
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {step: {type: integer, format: int64}, spare: {type: string}}}
      responses:
        "200":
          description: The code had not been used before
          content:
            application/json:
              schema: {type: object, properties: {name: {type: string}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}/session/end:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    post:
      operationId: endUserSession
      x-role: admin
      summary: Revoke a session at sign-out (sent by hosts to the leader)
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [until_unix_ms], properties: {until_unix_ms: {type: integer, format: int64}}}
      responses:
        "200":
          description: No host accepts the session any longer
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Who"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /users/{name}/groups:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put:
      operationId: setUserGroups
      x-role: admin
      summary: Set the groups of a local user
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [groups], properties: {groups: {type: array, maxItems: 32, items: {type: string, maxLength: 255}}}}
      responses:
        "200":
          description: The user
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /audit:
    get:
      operationId: listAuditEntries
      x-role: admin
      summary: List the audit log, newest first
      description: See [what is recorded](how-to/audit-log.md#what-is-recorded).
      parameters:
        - {name: user, in: query, description: "User, API token or system account (`local:ACCOUNT`)", schema: {type: string}}
        - {name: object, in: query, description: "A name (`web`), or a type and a name (`vm/web`)", schema: {type: string, maxLength: 79}}
        - {name: action, in: query, description: "An action (`vm.delete`), or a group of actions (`vm`). An unknown one is refused with a list of similar ones", schema: {type: string, maxLength: 63}}
        - {name: since_unix_ms, in: query, schema: {type: integer, format: int64, minimum: 0}}
        - {name: until_unix_ms, in: query, description: "End of the time range; 0 for now", schema: {type: integer, format: int64, minimum: 0}}
        - {name: limit, in: query, description: "Entries of one log index or millisecond stay together, so a page may have more", schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: cursor, in: query, description: "The `next` of the previous page", schema: {type: string}}
      responses:
        "200":
          description: A page of entries
          content:
            application/json:
              schema:
                type: object
                properties:
                  entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
                  next: {type: string, nullable: true, description: "Value of `cursor` for the next older page, which may be empty; null on the last page"}
                  unreachable: {type: array, items: {type: string}, description: Hosts whose failed logins and denied requests are missing}
                  begins_unix_ms: {type: integer, format: int64, nullable: true, description: "Changes and logins before this time are no longer stored; only on the last page, if the time range reaches that far"}
                  notice: {type: string, nullable: true, description: Why changes and logins are not recorded yet}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/audit:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: listNodeAuditEntries
      x-role: admin
      summary: List the failed logins and denied requests that one host has counted
      description: "`GET /audit` includes these, and has the cursor."
      parameters:
        - {name: user, in: query, description: "User, API token or system account (`local:ACCOUNT`)", schema: {type: string}}
        - {name: object, in: query, description: "A name (`web`), or a type and a name (`vm/web`)", schema: {type: string, maxLength: 79}}
        - {name: action, in: query, description: "An action (`vm.delete`), or a group of actions (`vm`)", schema: {type: string, maxLength: 63}}
        - {name: since_unix_ms, in: query, schema: {type: integer, format: int64, minimum: 0}}
        - {name: until_unix_ms, in: query, description: "End of the time range; 0 for now", schema: {type: integer, format: int64, minimum: 0}}
        - {name: limit, in: query, description: "Entries of one log index or millisecond stay together, so a page may have more", schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: cursor, in: query, description: "The `next` of the previous page", schema: {type: string}}
      responses:
        "200":
          description: The entries, newest first; one more than `limit` if older ones exist
          content:
            application/json:
              schema: {type: object, properties: {entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /rights:
    get:
      operationId: listRights
      x-role: admin
      summary: List permissions
      responses:
        "200":
          description: The permissions
          content:
            application/json:
              schema: {type: object, properties: {rights: {type: array, items: {$ref: "#/components/schemas/Right"}}, stale: {type: boolean}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: addRight
      x-role: admin
      summary: Grant a user, group or API token a role on one VM or on the VMs with a tag, replacing its previous role on them
      description: Specify one of `tag`, `vm` and `vm_id`, and one of `person`, `group` and `token`.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [role], properties: {vm: {$ref: "#/components/schemas/Name"}, vm_id: {type: integer, format: int64, minimum: 1}, tag: {$ref: "#/components/schemas/Name"}, role: {type: string, enum: [viewer, operator]}, person: {$ref: "#/components/schemas/Name"}, group: {type: string, maxLength: 255}, token: {$ref: "#/components/schemas/Name"}}}
      responses:
        "200":
          description: The permission
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Right"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /rights/remove:
    post:
      operationId: removeRight
      x-role: admin
      summary: Remove a permission
      description: Specify one of `tag`, `vm` and `vm_id`. The VM may be in the recycle bin.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {vm: {$ref: "#/components/schemas/Name"}, vm_id: {type: integer, format: int64, minimum: 1}, tag: {$ref: "#/components/schemas/Name"}, person: {$ref: "#/components/schemas/Name"}, group: {type: string, maxLength: 255}, token: {$ref: "#/components/schemas/Name"}}}
      responses:
        "200":
          description: The removed permission
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Right"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /access-tokens:
    get:
      operationId: listAccessTokens
      x-role: admin
      summary: List API tokens without their secrets
      responses:
        "200":
          description: The API tokens
          content:
            application/json:
              schema: {type: object, properties: {access_tokens: {type: array, items: {$ref: "#/components/schemas/AccessToken"}}, stale: {type: boolean}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createAccessToken
      x-role: admin
      summary: Create an API token
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [name, role], properties: {name: {$ref: "#/components/schemas/Name"}, role: {type: string, enum: [viewer, operator, admin, none]}, valid_days: {type: integer, minimum: 0, maximum: 3650, default: 90, description: "Lifetime in days; 0 for a token that never expires"}}}
      responses:
        "201":
          description: The token, which is shown only once
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AccessToken"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /access-tokens/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    delete:
      operationId: deleteAccessToken
      x-role: admin
      summary: Revoke an API token
      responses:
        "200":
          description: The token was revoked
          content:
            application/json:
              schema: {type: object, properties: {name: {type: string}, state: {type: string, enum: [deleted]}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/tokens:
    post:
      operationId: createClusterToken
      x-role: admin
      summary: Create a join token
      description: A join token admits one host.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                valid_s: {type: integer, minimum: 60, maximum: 604800, default: 3600}
      responses:
        "201":
          description: The token, which is shown only once
          content:
            application/json:
              schema:
                type: object
                properties:
                  token: {type: string}
                  token_id: {type: string}
                  expires_unix_ms: {type: integer, format: int64}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    get:
      operationId: listClusterTokens
      x-role: admin
      summary: List join tokens without their secrets
      responses:
        "200":
          description: The join tokens
          content:
            application/json:
              schema:
                type: object
                properties:
                  tokens:
                    type: array
                    items:
                      type: object
                      properties:
                        token_id: {type: string}
                        expires_unix_ms: {type: integer, format: int64}
                        state: {type: string, enum: [unused, used, expired]}
                        used_by: {type: string, nullable: true}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    delete:
      operationId: deleteClusterMember
      x-role: admin
      summary: Remove a host from the cluster
      description: Removal is permanent. Returns 409 `conflict` while the host runs VMs; drain it first.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: lose_disks, in: query, schema: {type: integer, enum: [0, 1]}, description: "1: remove the host even if it holds the only replica of a disk"}
        - {name: lose_majority, in: query, schema: {type: integer, enum: [0, 1]}, description: "1: remove the host even if the remaining online hosts would have no quorum"}
      responses:
        "200":
          description: The removed host
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  id: {type: integer, format: int64}
                  state: {type: string, enum: [removed]}
                  address: {type: string}
                  passwords:
                    type: array
                    description: External passwords that the host knew and that should be changed
                    items:
                      type: object
                      properties:
                        of: {type: string, description: The account that the password belongs to}
                        command: {type: string, description: Command that stores the new password in Drover}
                  backups_key: {type: boolean, description: "Whether the host knew the backup encryption key, which does not change"}
                  named_by: {type: array, items: {type: string}, description: VMs whose host rules or USB devices still name the host}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes:
    get:
      operationId: listNodes
      x-role: viewer
      summary: List hosts
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [joining, up, suspect, dead, "off", unknown]}}
      responses:
        "200":
          description: The hosts, sorted by name
          content:
            application/json:
              schema:
                type: object
                properties:
                  nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNode
      x-role: viewer
      summary: Get a host
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/power:
    parameters: [{$ref: "#/components/parameters/Name"}]
    put:
      operationId: setNodePower
      x-role: admin
      summary: Configure a host's fence agent
      description: Other hosts use the fence agent to power the host off. It is not used until it has passed a test.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [agent]
              properties:
                agent: {type: string, example: fence_ipmilan}
                options:
                  type: array
                  maxItems: 32
                  items:
                    type: object
                    additionalProperties: false
                    required: [name]
                    properties:
                      name: {type: string, example: ip}
                      value: {type: string, maxLength: 1023}
                      secret: {type: boolean, default: false}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteNodePower
      x-role: admin
      summary: Remove a host's fence agent
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/power/test:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: testNodePower
      x-role: admin
      summary: Start a test of a host's fence agent
      description: >-
        The test checks that the fence agent and the host report the same machine GUID. It has finished when
        `power.busy` is false.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                power_cycle: {type: boolean, default: false, description: Power-cycle the drained host instead of comparing GUIDs}
      responses:
        "202": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/address:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: setNodeAddress
      x-role: admin
      summary: Tell this host the new address of another host
      description: >-
        Use this when a host is unreachable after an address change. It works without quorum. The other host takes its
        own address from its configuration.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [address]
              properties:
                address: {type: string, description: "HOST or HOST:PORT"}
      responses:
        "200":
          description: The new address is tried first from now on
          content:
            application/json:
              schema: {type: object, properties: {name: {type: string}, address: {type: string}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/drain-preview:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: previewDrain
      x-role: operator
      summary: List the VMs that would lose HA while a host is in maintenance mode
      responses:
        "200":
          description: The forecast, for a host that stays powered on
          content:
            application/json:
              schema:
                type: object
                properties:
                  ha_lost:
                    type: array
                    description: The first 32 VMs that lose HA through this host's maintenance
                    items:
                      type: object
                      properties:
                        vm: {type: string}
                        why: {type: string}
                        replica_move_helps: {type: boolean, description: "The VM keeps HA if the drain is requested with `replicas`"}
                  ha_lost_count: {type: integer, description: The number of all such VMs}
                  ha_inactive_count: {type: integer, description: The number of other VMs whose HA is inactive already}
                  blocked: {type: array, items: {type: string}, description: The first 32 VMs that no other host can take}
                  power_off_ends_ha: {type: boolean, description: "While the host is off, too few hosts are left for any failover"}
                  replicas_movable: {type: boolean, description: "The host has replicas, and a further host has storage"}
                  stale: {type: boolean, description: "The cluster has no leader, so there is no forecast"}
                  migrations:
                    type: array
                    description: The VMs that would leave the host
                    items:
                      type: object
                      properties:
                        vm: {type: string}
                        to: {type: string, description: The planned target host}
                        restarts: {type: boolean, description: A container restarts on the target}
                        moves_replicas: {type: boolean, description: Its replicas move to the target first}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/drain:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: drainNode
      x-role: operator
      summary: Drain a host and put it into maintenance mode
      description: >-
        The host's VMs migrate to other hosts, and it receives no new ones. VMs that cannot run on it are released so
        that another host starts them, and incoming migrations are cancelled. The drain is complete when `remaining` is
        empty, as well as `remaining_replicas`, and `stale` is false.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                replicas: {type: boolean, description: Also move the host's replicas to other hosts}
                timeout_s: {type: integer, minimum: 1, maximum: 604800, default: 900, description: "The task fails after this long without progress, and the host keeps draining. Ignored below cluster level 4"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/undrain:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: undrainNode
      x-role: operator
      summary: Take a host out of maintenance mode
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                no_return: {type: boolean, description: Do not migrate the drained VMs back to the host}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/grade/acknowledge:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: acknowledgeNodeGrade
      x-role: admin
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      summary: Acknowledge a host's current warnings so that they no longer affect its health grade
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/grade/unacknowledge:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: unacknowledgeNodeGrade
      x-role: admin
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      summary: Make a host's acknowledged warnings affect its health grade again
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/grade/clear:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: clearNodeGrade
      x-role: admin
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      summary: Clear a host's past errors after a repair and check it again
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/fence:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: fenceNode
      x-role: admin
      summary: Fence a host so that its VMs can fail over
      description: >-
        With `confirm_off`, the administrator confirms that the host is powered off and will stay off. The response
        takes up to one lease, and is 409 `conflict` if the host responds in that time or its fence agent reports that
        it is on. Afterwards, all its VMs may start on other hosts, including VMs without HA. Without `confirm_off`, the
        fence agent powers the host off; this has finished when `power.busy` is false.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                confirm_off: {type: boolean}
                by: {type: string, description: "Name of whoever confirms, stored in the host's `proof`"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "202": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/shutdown:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: shutdownNode
      x-role: admin
      summary: Prepare a host's VMs for a host shutdown
      description: >-
        Each step includes the previous steps, and `keep` cancels the shutdown. The host receives no VMs until its next
        boot, and the desired state of its VMs is unchanged. The preparation is complete when the host's `state` is
        `off`.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody: {$ref: "#/components/requestBodies/Shutdown"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/reboot:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: rebootNode
      x-role: admin
      summary: Reboot or power off a host
      description: The host's VMs migrate to other hosts first. Returns 409 `conflict` if `droverd` was not started by systemd.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                off: {type: boolean, default: false, description: Power off instead of rebooting}
                lose_majority: {type: boolean, default: false, description: "Proceed even if quorum is lost, or a resync from this host does not end in time"}
      responses:
        "202":
          description: The operation has started
          content:
            application/json:
              schema:
                type: object
                properties:
                  node: {type: string}
                  state: {type: string, enum: [leaves]}
                  task: {type: string, description: Absent if the host acts without the cluster}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/shutdown:
    post:
      operationId: shutdownCluster
      x-role: admin
      summary: Prepare the VMs of all hosts for a cluster shutdown
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody: {$ref: "#/components/requestBodies/Shutdown"}
      responses:
        "200": {description: "All hosts, as in `GET /nodes`, and the ID of the `task`"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /shutdown:
    get:
      operationId: getShutdown
      x-role: admin
      summary: Get the time limits for this host's VMs during a host shutdown
      description: This request works without quorum.
      responses:
        "200":
          description: The configured limits and the running guests
          content:
            application/json:
              schema:
                type: object
                properties:
                  node: {type: string, nullable: true}
                  move_s: {type: integer}
                  stop_s: {type: integer}
                  leaving: {type: boolean, description: This host is shutting down}
                  tasks: {type: boolean, description: The cluster runs shutdowns as tasks}
                  guests: {type: array, items: {type: object, properties: {name: {type: string}, frozen: {type: boolean}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: requestShutdown
      x-role: admin
      summary: Shut down this host's VMs without involving the cluster
      description: >-
        Use this while the cluster has no quorum or has a member that runs an older release. The host informs the
        cluster as soon as it can.
      requestBody: {$ref: "#/components/requestBodies/Leaving"}
      responses:
        "200": {description: "The same fields as `GET /shutdown`"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /address2:
    put:
      operationId: setSecondAddress
      x-role: admin
      summary: Set this host's second address for cluster traffic
      description: Use a separate NIC and switch. If one network fails, cluster traffic continues on the other.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [address2]
              properties:
                address2: {type: string, description: "IP address of the host; empty to remove the second address"}
      responses:
        "200":
          description: The address is in use
          content:
            application/json:
              schema: {type: object, properties: {address2: {type: string}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /bridge:
    get:
      operationId: getBridge
      x-role: admin
      summary: Get the bridge that connects this host's VMs to the network
      responses:
        "200": {$ref: "#/components/responses/Bridge"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: makeBridge
      x-role: admin
      summary: Create a bridge on a NIC of this host
      description: Responds within a minute. On failure, the previous network configuration is restored and the response is 409 `conflict`.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, maxLength: 15, default: br0}
                card: {type: string, maxLength: 15}
      responses:
        "200": {$ref: "#/components/responses/Bridge"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /storage:
    get:
      operationId: getStorage
      x-role: viewer
      summary: List the storage pools of all hosts
      responses:
        "200":
          description: The storage of every host except witnesses
          content:
            application/json:
              schema:
                type: object
                properties:
                  storage: {type: array, items: {$ref: "#/components/schemas/Storage"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /pools:
    get:
      operationId: getPools
      x-role: viewer
      summary: List the named storage pools
      responses:
        "200": {$ref: "#/components/responses/Pools"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: addPool
      x-role: admin
      summary: Add a replicated, Ceph or NFS pool
      description: "A Ceph or NFS pool is `testing` at first. If it then becomes `unavailable`, read its `problem` and remove it."
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PoolSettings"}
      responses:
        "201": {$ref: "#/components/responses/Pool"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /pools/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getPool
      x-role: viewer
      summary: Get a pool and its state on each host
      responses:
        "200": {$ref: "#/components/responses/Pool"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setPool
      x-role: admin
      summary: Choose the default pool, or change a Ceph pool's access
      description: Omitted fields are unchanged.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PoolChange"}
      responses:
        "200": {$ref: "#/components/responses/Pool"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: removePool
      x-role: admin
      summary: Remove a pool that holds no disks and no devices
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Pools"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /networks:
    get:
      operationId: getNetworks
      x-role: viewer
      summary: List the named networks
      responses:
        "200": {$ref: "#/components/responses/Networks"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: addNetwork
      x-role: admin
      summary: Add a named network
      description: "`name` is required."
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NetworkSettings"}
      responses:
        "201": {$ref: "#/components/responses/Network"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /networks/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNetwork
      x-role: viewer
      summary: Get a network and its state on each host
      responses:
        "200": {$ref: "#/components/responses/Network"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setNetwork
      x-role: admin
      summary: Change or rename a network
      description: Omitted fields are unchanged. `bridge` and `vlan` can change only while the VMs that name the network are stopped.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NetworkSettings"}
      responses:
        "200": {$ref: "#/components/responses/Network"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: removeNetwork
      x-role: admin
      summary: Remove a network that no VM uses
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Networks"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/log:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeLog
      x-role: admin
      summary: Get Drover's log of a host
      parameters:
        - {name: limit, in: query, description: "Number of lines, from the end", schema: {type: integer, minimum: 0, maximum: 1000, default: 200}}
        - {name: level, in: query, description: "The least severe level to include", schema: {type: string, enum: [error, warning, notice, info]}}
        - {name: since_unix_ms, in: query, schema: {type: integer, format: int64, minimum: 0}}
        - {name: until_unix_ms, in: query, description: "End of the time range; 0 for now", schema: {type: integer, format: int64, minimum: 0}}
      responses:
        "200": {$ref: "#/components/responses/LogLines"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/log:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmLog
      x-role: operator
      x-by-right: true
      summary: Get a VM's log from all hosts
      parameters:
        - {name: limit, in: query, description: "Number of lines, from the end", schema: {type: integer, minimum: 0, maximum: 1000, default: 200}}
        - {name: level, in: query, description: "The least severe level to include", schema: {type: string, enum: [error, warning, notice, info]}}
        - {name: since_unix_ms, in: query, schema: {type: integer, format: int64, minimum: 0}}
        - {name: until_unix_ms, in: query, description: "End of the time range; 0 for now", schema: {type: integer, format: int64, minimum: 0}}
      responses:
        "200": {$ref: "#/components/responses/LogLines"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /ups:
    get:
      operationId: getUpses
      x-role: viewer
      summary: List the UPSes
      responses:
        "200": {$ref: "#/components/responses/Upses"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: addUps
      x-role: admin
      summary: Add a UPS that a NUT server provides
      description: Returns 409 `conflict` if the host that receives the request cannot read the UPS. With `localhost` in the address, only that host reads it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, address]
              properties:
                name: {$ref: "#/components/schemas/Name"}
                address: {type: string, description: "`UPS@HOST[:PORT]`", example: ups@10.0.0.5}
                feeds: {type: string, description: "Comma-separated hosts that it powers; empty for all. Required to add a second UPS", example: "n1,n2"}
                shutdown_runtime_s: {type: integer, minimum: 0, maximum: 86400, description: "On battery, act at this remaining runtime; 0 for never. 300 for a new UPS"}
                shutdown_charge_percent: {type: integer, minimum: 0, maximum: 100, description: "On battery, act at this charge; 0 for never. 40 for a new UPS"}
                shutdown_after_s: {type: integer, minimum: 0, maximum: 86400, description: "Act after this long on battery; 0 for never, as for a new UPS"}
                resume_after_s: {type: integer, minimum: 0, maximum: 86400, description: "Time on mains power before VMs start again. 60 for a new UPS"}
      responses:
        "201": {$ref: "#/components/responses/Upses"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /ups/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    put:
      operationId: setUps
      x-role: admin
      summary: Change the hosts or thresholds of a UPS
      description: Omitted fields are unchanged.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                feeds: {type: string, description: "Comma-separated hosts that it powers; empty for all. Required to add a second UPS", example: "n1,n2"}
                shutdown_runtime_s: {type: integer, minimum: 0, maximum: 86400, description: "On battery, act at this remaining runtime; 0 for never. 300 for a new UPS"}
                shutdown_charge_percent: {type: integer, minimum: 0, maximum: 100, description: "On battery, act at this charge; 0 for never. 40 for a new UPS"}
                shutdown_after_s: {type: integer, minimum: 0, maximum: 86400, description: "Act after this long on battery; 0 for never, as for a new UPS"}
                resume_after_s: {type: integer, minimum: 0, maximum: 86400, description: "Time on mains power before VMs start again. 60 for a new UPS"}
      responses:
        "200": {$ref: "#/components/responses/Upses"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: removeUps
      x-role: admin
      summary: Remove a UPS
      responses:
        "200": {$ref: "#/components/responses/Upses"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /usb:
    get:
      operationId: getUsb
      x-role: viewer
      summary: List the hosts' USB devices and the VMs that use them
      responses:
        "200":
          description: All connected devices, and assigned devices that are missing
          content:
            application/json:
              schema:
                type: object
                properties:
                  usb: {type: array, items: {$ref: "#/components/schemas/Usb"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /storage/room:
    get:
      operationId: getStorageRoom
      x-role: viewer
      summary: Check whether there is capacity for a new disk
      description: Returns 409 with each host's reason if there is not. Call this before you upload an image.
      parameters:
        - {name: bytes, in: query, schema: {type: integer, format: int64}}
        - {name: copies, in: query, schema: {type: integer, minimum: 0, maximum: 2}}
        - {name: hosts, in: query, description: "Comma-separated hosts that must hold a replica, such as n1,n2", schema: {type: string}}
        - {name: pool, in: query, description: "The pool; by default, the default pool", schema: {type: string}}
      responses:
        "200":
          description: The disk fits
          content:
            application/json:
              schema:
                type: object
                properties:
                  fits: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/storage:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeStorage
      x-role: viewer
      summary: Get a host's storage pool
      responses:
        "200": {$ref: "#/components/responses/Storage"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: addNodeStorage
      x-role: admin
      summary: Add block devices to a host's storage pool
      description: A device that contains data is rejected.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [devices]
              properties:
                devices: {type: string, example: "/dev/sdb,/dev/sdc"}
                pool: {type: string, default: main}
      responses:
        "200": {$ref: "#/components/responses/Storage"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/devices:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeDevices
      x-role: admin
      summary: List a host's unused block devices
      description: A device cannot be added to the pool while `holds` is not empty.
      responses:
        "200":
          description: The devices, sorted by name
          content:
            application/json:
              schema:
                type: object
                properties:
                  node: {type: string}
                  devices:
                    type: array
                    items:
                      type: object
                      properties:
                        path: {type: string, example: /dev/sdc}
                        size_bytes: {type: integer}
                        model: {type: string}
                        holds: {type: string, description: "Data found on the device, such as `ext4`; empty if none was recognized"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/report:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeReport
      x-role: admin
      summary: Get a host's support report
      description: >-
        The report contains the host's configuration and up to 8 MB of logs from the last 7 days. Collecting it takes a
        few seconds.
      responses:
        "200":
          description: Text files with secrets removed
          content:
            application/json:
              schema:
                type: object
                properties:
                  host: {type: string}
                  files:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string, example: journal.txt}
                        text: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/storage/key:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeStorageKey
      x-role: admin
      summary: Check whether a host's storage has an encryption key
      responses:
        "200":
          description: The key status. The key itself is never returned
          content:
            application/json:
              schema:
                type: object
                properties:
                  has_key: {type: boolean, description: Whether new devices are encrypted and the storage is locked after a boot}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/storage/encrypt:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: encryptNodeStorage
      x-role: admin
      summary: Encrypt a host's storage
      description: >-
        An empty pool is recreated with encryption. If the pool holds disks, the response is 409, but the host keeps the
        key and encrypts devices that are added later.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [key]
              properties:
                key: {type: string, description: "12 to 128 ASCII characters; case, spaces and hyphens are ignored"}
                pool: {type: string, default: main}
      responses:
        "200": {$ref: "#/components/responses/Storage"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/storage/unlock:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: unlockNodeStorage
      x-role: admin
      summary: Unlock a host's encrypted storage after a boot
      description: Returns 400 if the key is wrong. A host that is already unlocked only verifies the key.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [key]
              properties:
                key: {type: string, description: "12 to 128 ASCII characters; case, spaces and hyphens are ignored"}
      responses:
        "200": {$ref: "#/components/responses/Storage"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/storage/recreate:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: recreateNodeStorage
      x-role: admin
      summary: Recreate an empty storage pool to reset its snapshot counter
      description: Returns 409 if the pool holds replicas, snapshots or recovery points.
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {pool: {type: string, default: main}}}
      responses:
        "200": {$ref: "#/components/responses/Storage"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/storage/remove:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: removeNodeStorage
      x-role: admin
      summary: Move the data off a device and remove it from the storage pool
      description: If moving the data takes long, it continues in the background.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [devices]
              properties:
                devices: {type: string, example: /dev/sdb}
                pool: {type: string, description: "If omitted, the pool that lists the device, or else `main`"}
      responses:
        "200": {$ref: "#/components/responses/Storage"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks:
    get:
      operationId: listDisks
      x-role: viewer
      x-by-right: true
      summary: List cluster disks
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [making, importing, restoring, ready, degraded, failed, lost, removing]}}
        - {name: vm, in: query, schema: {$ref: "#/components/schemas/Name"}}
        - {name: host, in: query, description: Only disks with a replica on this host, schema: {$ref: "#/components/schemas/Name"}}
      responses:
        "200":
          description: The disks, sorted by name
          content:
            application/json:
              schema:
                type: object
                properties:
                  disks: {type: array, items: {$ref: "#/components/schemas/Disk"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createDisk
      x-role: operator
      summary: Create a replicated disk
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {$ref: "#/components/schemas/Name"}
                image: {type: string, description: "Image to copy into the disk. With an image, `size` is optional"}
                size: {$ref: "#/components/schemas/SizeInput"}
                copies: {type: integer, minimum: 0, maximum: 2, default: 0, description: "Number of replicas. 0 means two, or one if only one host has storage"}
                hosts: {type: string, example: "n1,n2", description: Hosts for the replicas. Any others are chosen by free space}
                cache: {type: string, enum: [auto, writeback, writethrough], default: auto, description: "`auto` chooses once, by the cluster setting `disk_cache`"}
                receive: {type: boolean, default: false, description: The disk's data will be uploaded. No VM can start on the disk until the upload is complete}
                pool: {type: string, description: "If omitted, the default pool"}
                container: {type: boolean, default: false, description: The disk is for a container. Containers and VMs cannot use each other's disks}
      responses:
        "201": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getDisk
      x-role: viewer
      x-by-right: true
      summary: Get a disk
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDisk
      x-role: operator
      summary: Delete an unattached disk and its data
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200":
          description: The deleted disk
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  id: {type: integer, format: int64}
                  state: {type: string, enum: [deleted]}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/grow:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: growDisk
      x-role: operator
      x-by-right: true
      summary: Increase the size of a disk
      description: The disk's VM can keep running.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [size]
              properties:
                size: {$ref: "#/components/schemas/SizeInput"}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/set:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: setDisk
      x-role: operator
      x-by-right: true
      summary: Change the cache mode of a disk
      description: The disk's VM can keep running.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [cache]
              properties:
                cache: {type: string, enum: [auto, writeback, writethrough], description: "`auto` chooses once, by the cluster setting `disk_cache`"}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/move:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: moveDisk
      x-role: operator
      summary: Move a disk replica to another host
      description: >-
        If the disk has only one replica, that replica is kept until the new one is in sync. Without `from`, the replica
        that the VM does not use is moved.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [to]
              properties:
                to: {$ref: "#/components/schemas/Name"}
                from: {$ref: "#/components/schemas/Name"}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/move-pool:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: moveDiskToPool
      x-role: operator
      summary: Move a disk to another pool
      description: Its VM may be running. The disk keeps its name, and gets a new ID. The UEFI variables follow a VM's first disk.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [pool]
              properties:
                pool: {type: string, example: ssd}
                decrypt: {type: boolean, default: false, description: "Required if the disk leaves encrypted storage for a pool that Drover does not encrypt"}
                leave_snapshots: {type: boolean, default: false, description: "Required if a disk has snapshots, which stay with the old disk in the recycle bin"}
                copies: {type: integer, minimum: 1, maximum: 2, description: "Replicas in a replicated pool; by default, as many as before"}
      responses:
        "202":
          description: The task
          content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/move-pool:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: moveVmDisksToPool
      x-role: operator
      summary: Move a VM's disks to another pool
      description: Includes the UEFI variables and writable path disks. A container must be stopped.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [pool]
              properties:
                pool: {type: string, example: ssd}
                decrypt: {type: boolean, default: false, description: "Required if the disk leaves encrypted storage for a pool that Drover does not encrypt"}
                leave_snapshots: {type: boolean, default: false, description: "Required if a disk has snapshots, which stay with the old disk in the recycle bin"}
                copies: {type: integer, minimum: 1, maximum: 2, description: "Replicas in a replicated pool; by default, as many as before"}
                path: {type: string, description: "Move only this path disk"}
      responses:
        "202":
          description: The task
          content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/copies:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: setDiskCopies
      x-role: operator
      summary: Set the number of replicas of a disk
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [copies]
              properties:
                copies: {type: integer, minimum: 1, maximum: 2}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/export:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: exportDisk
      x-role: admin
      summary: Export a disk to a file on a host for download
      description: The disk's VM must be stopped. The file is removed after five minutes without requests.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                format: {type: string, enum: [qcow2, raw, vmdk, vhd, vhdx, vdi], default: qcow2}
      responses:
        "202":
          description: The export task and its host
          content:
            application/json:
              schema:
                type: object
                properties:
                  id: {type: integer, format: int64}
                  node: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/receive:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: receiveDisk
      x-role: operator
      summary: Start uploading the data of a new disk
      description: >-
        The disk must have been created with `receive`. It is deleted if no data arrives for five minutes or the
        receiving host goes offline.
      responses:
        "202":
          description: The receive task and its host
          content:
            application/json:
              schema:
                type: object
                properties:
                  id: {type: integer, format: int64}
                  node: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/receive:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getNodeReceive
      x-role: operator
      summary: Check whether a disk is ready to receive data
      parameters:
        - {name: id, in: query, required: true, schema: {type: integer, format: int64}}
      responses:
        "200":
          description: The disk accepts data once `state` is `ready`
          content:
            application/json:
              schema:
                type: object
                properties:
                  state: {type: string, enum: [waiting, running, ready, failed]}
                  permille: {type: integer}
                  bytes: {type: integer, format: int64}
                  error: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: writeNodeReceive
      x-role: operator
      summary: Upload a chunk of disk data
      description: Ranges that contain only zeros can be skipped.
      parameters:
        - {name: id, in: query, required: true, schema: {type: integer, format: int64}}
        - {name: offset, in: query, required: true, schema: {type: integer, format: int64, minimum: 0}}
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200": {$ref: "#/components/responses/Received"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: endNodeReceive
      x-role: operator
      summary: Complete a disk upload
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [id]
              properties:
                id: {type: integer, format: int64}
      responses:
        "200": {$ref: "#/components/responses/Received"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/export:
    parameters:
      - {$ref: "#/components/parameters/Name"}
      - {name: id, in: query, required: true, schema: {type: integer, format: int64}}
    get:
      operationId: getNodeExport
      x-role: admin
      summary: Get the progress of a disk export
      responses:
        "200":
          description: The export. Once it is ready, its file is named export-ID
          content:
            application/json:
              schema:
                type: object
                properties:
                  state: {type: string, enum: [waiting, running, ready, failed]}
                  permille: {type: integer}
                  bytes: {type: integer, format: int64}
                  error: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteNodeExport
      x-role: admin
      summary: Delete an export file
      responses:
        "200": {$ref: "#/components/responses/Ended"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/file/data:
    parameters:
      - {$ref: "#/components/parameters/Name"}
      - {name: name, in: query, required: true, schema: {type: string}, description: "An image's checksum, or export-ID"}
      - {name: offset, in: query, schema: {type: integer, format: int64}}
    get:
      operationId: getNodeFileData
      x-role: admin
      summary: Download up to 1 MiB of a file
      responses:
        "200":
          description: The chunk; empty past the end of the file
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /images:
    get:
      operationId: listImages
      x-role: viewer
      summary: List images
      parameters:
        - {name: format, in: query, schema: {type: string, enum: [iso, kernel, archive, tar, raw, qcow2, vmdk, vpc, vhdx, vdi]}}
      responses:
        "200":
          description: The images, sorted by name
          content:
            application/json:
              schema:
                type: object
                properties:
                  images: {type: array, items: {$ref: "#/components/schemas/Image"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /images/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: getImage
      x-role: viewer
      summary: Get an image
      responses:
        "200": {description: The image, content: {application/json: {schema: {$ref: "#/components/schemas/Image"}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteImage
      x-role: operator
      summary: Delete an unused image
      description: Returns 409 `conflict` while a VM uses the image.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Ended"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /downloads:
    get:
      operationId: listDownloads
      x-role: admin
      summary: List this host's image downloads
      responses:
        "200":
          description: Running downloads, and those that ended in the last five minutes
          content:
            application/json:
              schema:
                type: object
                required: [downloads]
                properties:
                  downloads: {type: array, items: {$ref: "#/components/schemas/Download"}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createDownload
      x-role: admin
      summary: Download an image from a web server to this host
      description: >-
        Only administrators can start a download, because it can connect to any address that the host reaches. An
        interrupted download resumes, or starts over if the file has changed. Downloads do not survive a restart of
        `droverd`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [url, name]
              properties:
                url: {type: string, description: HTTP or HTTPS URL}
                name: {type: string}
                checksum: {type: string, description: "SHA-256 or SHA-512 checksum. If empty, a checksum published next to the file is used, if there is one"}
      responses:
        "201":
          description: The download has started
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Download"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /downloads/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}}]
    get:
      operationId: getDownload
      x-role: admin
      summary: Get the progress of a download
      responses:
        "200":
          description: The download
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Download"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDownload
      x-role: admin
      summary: Cancel a download and remove it from the list
      responses:
        "200": {$ref: "#/components/responses/Ended"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /readers:
    post:
      operationId: createReader
      x-role: operator
      summary: Start a reader for OVF, OVA and VMDK files on this host
      responses:
        "201":
          description: The reader
          content: {application/json: {schema: {type: object, properties: {id: {type: integer, format: int64}}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /readers/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}}]
    put:
      operationId: answerReader
      x-role: operator
      summary: Reply to a reader's last message and get its next message
      description: The HTTP API page of the manual lists the messages. The body is limited to 1 MiB.
      parameters:
        - {name: step, in: query, description: "Sequence number, starting at 0. The last step can be repeated", schema: {type: integer, format: int64}}
        - {name: upload, in: query, description: Upload that receives the current disk's data, schema: {type: integer, format: int64}}
        - {name: node, in: query, description: "Host that runs `task`", schema: {type: string}}
        - {name: task, in: query, description: ID of the receive task that gets the current disk's data, schema: {type: integer, format: int64}}
      requestBody:
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: The next message, with the fields of its step
          content:
            application/json:
              schema:
                type: object
                additionalProperties: {}
                properties:
                  step: {type: string, enum: [read, skip, list, progress, machines, disk, written, done, failed]}
                  position: {type: integer, format: int64, description: Number of bytes of the current disk written so far}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteReader
      x-role: operator
      summary: Stop a reader
      responses:
        "200":
          description: The reader has stopped
          content: {application/json: {schema: {type: object, properties: {state: {type: string, enum: [deleted]}}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /uploads:
    post:
      operationId: createUpload
      x-role: operator
      summary: Start a file upload to this host
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                bytes: {type: integer, format: int64, description: "Space that the file will need; 0 if unknown"}
      responses:
        "201": {$ref: "#/components/responses/Upload"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /uploads/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}}]
    put:
      operationId: writeUpload
      x-role: operator
      summary: Upload the next chunk of a file, up to 1 MiB
      parameters: [{name: offset, in: query, schema: {type: integer, format: int64}}]
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200": {$ref: "#/components/responses/Upload"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteUpload
      x-role: operator
      summary: Cancel an upload and discard its data
      responses:
        "200": {$ref: "#/components/responses/Upload"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /uploads/{name}/image:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}}]
    post:
      operationId: finishUpload
      x-role: operator
      summary: Complete an upload and register the file as an image
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string}
                sha256: {type: string, description: "Expected checksum. The upload is rejected if it differs; empty to skip the check"}
                passing: {type: boolean, description: "The image is temporary, and is deleted once it has been copied into one new disk"}
                origin: {type: string, maxLength: 64, description: Hexadecimal fingerprint of the source files that the image was converted from}
      responses:
        "201":
          description: The image
          content:
            application/json:
              schema: {type: object, properties: {id: {type: integer, format: int64}, name: {type: string}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/use:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: useDisk
      x-role: admin
      summary: Choose the authoritative replica of a disk
      description: This overrides the recorded state of the replicas. The disk's VM must be stopped.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [host]
              properties:
                host: {$ref: "#/components/schemas/Name"}
                half_filled: {type: boolean, default: false, description: Accept the replica even if its resync was incomplete}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/recover-blocks:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: recoverDiskBlocks
      x-role: admin
      summary: Replace the lost blocks of a disk and its snapshots
      description: Specify either `host` or `zeros`. The data of the host's kept replica may be older than the lost data.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                host: {$ref: "#/components/schemas/Name"}
                zeros: {type: boolean, default: false}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/release-replica:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: releaseDiskReplica
      x-role: admin
      summary: Allow a kept replica to be resynced or removed
      description: Lost blocks can then no longer be recovered from it.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [host]
              properties:
                host: {$ref: "#/components/schemas/Name"}
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/snapshots:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: listDiskSnapshots
      x-role: viewer
      summary: List a disk's snapshots, oldest first
      responses:
        "200":
          description: The snapshots
          content:
            application/json:
              schema:
                type: object
                properties:
                  snapshots: {type: array, items: {$ref: "#/components/schemas/Snapshot"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createDiskSnapshot
      x-role: operator
      summary: Create a snapshot of a disk
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {$ref: "#/components/schemas/Name"}
                temporary: {type: boolean, default: false, description: "For a clone: from cluster level 4, the snapshot is deleted after 15 minutes"}
      responses:
        "202": {$ref: "#/components/responses/Snapshot"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/snapshots/{snapshot}:
    parameters:
      - {$ref: "#/components/parameters/Name"}
      - {name: snapshot, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    get:
      operationId: getDiskSnapshot
      x-role: viewer
      summary: Get a disk snapshot
      responses:
        "200": {$ref: "#/components/responses/Snapshot"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDiskSnapshot
      x-role: operator
      summary: Delete a disk snapshot
      responses:
        "200":
          description: The deleted snapshot
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  state: {type: string, enum: [deleted]}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/clone:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: cloneDisk
      x-role: operator
      summary: Clone a disk from a snapshot
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, snapshot]
              properties:
                name: {$ref: "#/components/schemas/Name"}
                snapshot: {$ref: "#/components/schemas/Name"}
      responses:
        "201": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/snapshots:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: listVmSnapshots
      x-role: viewer
      x-by-right: true
      summary: List a VM's snapshots, oldest first
      responses:
        "200":
          description: The snapshots
          content:
            application/json:
              schema:
                type: object
                properties:
                  snapshots: {type: array, items: {$ref: "#/components/schemas/Snapshot"}}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createVmSnapshot
      x-role: operator
      x-by-right: true
      summary: Create a snapshot of a VM
      description: >-
        The default name is derived from the current time. The snapshot starts in state `taking`; poll until it is
        `taken` or `failed`. Returns 409 `conflict` while another snapshot is in progress.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {$ref: "#/components/schemas/Name"}
                temporary: {type: boolean, default: false, description: "For a clone: from cluster level 4, the snapshot is deleted after 15 minutes, unless the VM was stopped"}
      responses:
        "202": {$ref: "#/components/responses/Snapshot"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/snapshots/{snapshot}:
    parameters:
      - {$ref: "#/components/parameters/Name"}
      - {name: snapshot, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    get:
      operationId: getVmSnapshot
      x-role: viewer
      x-by-right: true
      summary: Get a VM snapshot
      responses:
        "200": {$ref: "#/components/responses/Snapshot"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteVmSnapshot
      x-role: operator
      x-by-right: true
      summary: Delete a VM snapshot
      responses:
        "200":
          description: The deleted snapshot
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  state: {type: string, enum: [deleted]}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/back:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: backVm
      x-role: operator
      x-by-right: true
      summary: Roll back a stopped VM to a snapshot
      description: Returns 409 `conflict` unless the current contents of the disks are saved in a snapshot, or `save` or `restart` is set.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [to]
              properties:
                to: {$ref: "#/components/schemas/Name"}
                restart: {type: boolean, default: false, description: "For a running VM: shut it down, save its current state as a snapshot, roll back, and start it again, even if the rollback fails"}
                save: {type: boolean, default: false, description: "For a stopped VM: save its current state as a snapshot first. The VM's `task` has the outcome"}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/clone:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: cloneVm
      x-role: operator
      summary: Clone a VM from one of its snapshots
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, snapshot]
              properties:
                name: {$ref: "#/components/schemas/Name"}
                snapshot: {$ref: "#/components/schemas/Name"}
                memory: {$ref: "#/components/schemas/SizeInput"}
                cpus: {type: integer, minimum: 0, maximum: 64}
                start: {type: boolean, default: true}
                ip: {type: string, description: "Static IPv4 address of the first NIC. If omitted, DHCP replaces the source's static address", example: 10.0.0.21/24}
                gateway: {type: string, description: "If omitted, the source's gateway stays if it fits the new address"}
                ip6: {type: string, description: Static IPv6 address of the first NIC, example: "2001:db8::21/64"}
                gateway6: {type: string, description: "As `gateway`, for IPv6"}
                dns: {type: string, description: "Comma-separated name servers; the source's if omitted"}
                dns_search: {type: string, description: "Comma-separated search domains; the source's if omitted"}
      responses:
        "201": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/backup:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: backupVm
      x-role: operator
      x-by-right: true
      summary: Start a point-in-time backup of a VM's disks
      description: >-
        The backup starts in state `waiting`; poll until it is `done` or `failed`. Returns 409 `conflict` while another
        backup of the VM is in progress.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "202": {$ref: "#/components/responses/Backup"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /updates:
    get:
      operationId: getUpdates
      x-role: viewer
      summary: Get the status of the rolling update
      responses:
        "200": {$ref: "#/components/responses/Updates"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startUpdates
      x-role: admin
      summary: Start a rolling update of all hosts while VMs keep running
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                security: {type: boolean, default: false, description: Install only the security updates of the distribution and new Drover versions}
                two_hosts: {type: boolean, default: false, description: Accept that a two-host cluster runs on one host during the update}
                stop_vms: {type: boolean, default: false, description: Shut down VMs that cannot migrate while their host reboots}
                no_drill: {type: boolean, default: false, description: Do not replace any reboot with a hard reset (drill)}
                try_days: {type: integer, minimum: 0, maximum: 30, default: 0, description: Number of days that a new Drover release runs on one host before the other hosts are updated}
                debian: {type: integer, default: 0, description: "13 upgrades Debian 12 hosts to Debian 13; 0 keeps each host's release"}
                look_only: {type: boolean, default: false, description: "Dry run: only report what would be installed"}
      responses:
        "200": {$ref: "#/components/responses/Updates"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: cancelUpdates
      x-role: admin
      summary: Cancel the rolling update before the next host starts
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Updates"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /updates/finish:
    post:
      operationId: finishUpdates
      x-role: admin
      summary: Finalize a new release as soon as all hosts run it instead of a day later, which rules out a downgrade
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Updates"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /updates/times:
    put:
      operationId: setUpdateTimes
      x-role: admin
      summary: Set the schedule of automatic updates
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [every]
              properties:
                every: {type: string, example: saturday 02:00, description: "A weekday, `day` or `daily`, followed by a time (`02:00`, `at 2`, `2am`). `never`, `off`, `none` or an empty string disables automatic updates"}
                security: {type: boolean, default: false, description: "As in `POST /updates`"}
                two_hosts: {type: boolean, default: false}
                stop_vms: {type: boolean, default: false}
                no_drill: {type: boolean, default: false}
                try_days: {type: integer, minimum: 0, maximum: 30, default: 0}
                debian: {type: integer, default: 0, description: "Must be 0, because a Debian release upgrade is never automatic"}
      responses:
        "200": {$ref: "#/components/responses/Updates"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /imports:
    get:
      operationId: listImports
      x-role: viewer
      summary: List VM imports and their progress
      responses:
        "200":
          description: The imports, in the order in which they were requested
          content:
            application/json:
              schema:
                type: object
                properties:
                  imports: {type: array, items: {$ref: "#/components/schemas/Import"}}
                  at_once: {type: integer, description: Maximum number of concurrent copies}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startImport
      x-role: admin
      summary: Import a VM from another hypervisor while it keeps running there
      description: >-
        Take `id`, `spec` and the disks from the response to `POST /imports/look`. The VM is created immediately, but
        cannot start before the cutover.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [from, id, spec, disks]
              properties:
                from: {type: string, description: "esxi://HOST, vcenter://HOST, proxmox://HOST, or a directory", example: 'esxi://10.0.0.5'}
                id: {type: string, description: The VM's ID at the source}
                user: {type: string, maxLength: 255}
                password: {type: string, maxLength: 255, description: "Password for the source, stored encrypted until the import ends"}
                node: {type: string, description: "Host on which the directory is located; only for a directory"}
                limit: {type: string, description: "Bandwidth limit per second; empty for no limit", example: 50M}
                begin_unix_ms: {type: integer, format: int64, default: 0, description: "Start time of the initial copy; 0 to start now"}
                one_step: {type: boolean, default: false, description: The VM can be copied only while it is powered off}
                spec: {type: object, description: "VM specification as in `POST /vms`, without disks"}
                disks:
                  type: array
                  items:
                    type: object
                    additionalProperties: false
                    required: [place, size_bytes]
                    properties:
                      place: {type: integer, minimum: 1, description: Position of the disk in the source VM}
                      options: {type: object, description: "Any of bus, serial, vendor, product, wwn, place, sector, boot, queues, no_backup and pool, as in `POST /vms`. Without a bus, the cutover chooses one. `position` (from 1) orders the disks of the VM differently from this list"}
                      size_bytes: {type: integer, format: int64}
      responses:
        "201": {$ref: "#/components/responses/Import"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /imports/look:
    post:
      operationId: lookForImports
      x-role: admin
      summary: List the VMs of an import source without changing it, which can take a few minutes
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [from]
              properties:
                from: {type: string, description: "esxi://HOST, vcenter://HOST, proxmox://HOST, or a directory on this host"}
                user: {type: string, maxLength: 255}
                password: {type: string, maxLength: 255}
      responses:
        "200":
          description: All VMs at the source
          content:
            application/json:
              schema:
                type: object
                properties:
                  source: {type: string, description: Product name and version}
                  node: {type: string, description: Host that queried the source}
                  bytes_per_s: {type: integer, format: int64, description: "Read throughput; 0 if unknown"}
                  machines: {type: array, items: {$ref: "#/components/schemas/ImportMachine"}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /imports/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    delete:
      operationId: cancelImport
      x-role: admin
      summary: Cancel an import and delete the copied data, leaving the source VM unchanged
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Import"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /imports/{name}/finish:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: finishImport
      x-role: admin
      summary: Cut over (stop the source VM, copy the remaining changes and start the VM here), or retry a failed cutover
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                at_unix_ms: {type: integer, format: int64, default: 0, description: "Time of the cutover; 0 for now"}
                user: {type: string, maxLength: 255, description: "New user name for the source, together with `password`"}
                password: {type: string, maxLength: 255}
      responses:
        "200": {$ref: "#/components/responses/Import"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /imports/{name}/undo:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: undoImport
      x-role: admin
      summary: "Roll back an import: stop the VM here and start it at the source"
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                user: {type: string, maxLength: 255, description: "New user name for the source, together with `password`"}
                password: {type: string, maxLength: 255}
      responses:
        "200": {$ref: "#/components/responses/Import"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /imports/{name}/keep:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: keepImport
      x-role: admin
      summary: Commit an import and discard the source credentials, which rules out a rollback
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Import"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /bin:
    get:
      operationId: listBin
      x-role: viewer
      summary: List the recycle bin, oldest first
      parameters:
        - {name: kind, in: query, schema: {type: string, enum: [vm, disk, image]}, description: Only items of this kind}
      responses:
        "200":
          description: The items. Each is deleted permanently after a week
          content:
            application/json:
              schema:
                type: object
                required: [bin]
                properties:
                  bin: {type: array, items: {$ref: "#/components/schemas/BinItem"}}
                  stale: {type: boolean, description: "The responding host is not the leader, so the data may be out of date"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: emptyBin
      x-role: admin
      summary: Empty the recycle bin
      responses:
        "200": {$ref: "#/components/responses/Emptied"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /bin/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the item}]
    delete:
      operationId: emptyBinOf
      x-role: admin
      summary: Permanently delete an item from the recycle bin
      responses:
        "200": {$ref: "#/components/responses/Emptied"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /bin/{name}/undelete:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the item}]
    post:
      operationId: undelete
      x-role: operator
      summary: Restore an item from the recycle bin; a restored VM is stopped
      description: Returns 409 `exists` if the name is now in use.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, description: "Name of the restored item; by default its original name"}
      responses:
        "200": {description: The item was restored, content: {application/json: {schema: {type: object, properties: {state: {type: string, enum: [back]}}}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups:
    get:
      operationId: listBackups
      x-role: viewer
      x-by-right: true
      summary: Get the backup target and list backups
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [waiting, running, done, failed]}}
        - {name: vm, in: query, schema: {$ref: "#/components/schemas/Name"}}
        - {name: deleted, in: query, schema: {type: string, enum: ["yes"]}, description: Include deleted backups}
        - {name: last, in: query, schema: {type: string, enum: ["yes"]}, description: "Only the latest completed backup of each VM, sorted by VM ID"}
      responses:
        "200":
          description: All backups, oldest first
          content:
            application/json:
              schema:
                type: object
                properties:
                  to: {type: string, nullable: true, description: "Backup target; null if none is configured"}
                  state_unix_ms: {type: integer, format: int64, description: "Time at which the cluster state was saved to the target; 0 if it has not been saved"}
                  state_behind: {type: boolean, description: The saved cluster state does not include the latest backups yet}
                  state_reason: {type: string, nullable: true, description: Why the last attempt to save the cluster state failed}
                  search: {$ref: "#/components/schemas/BackupSearch"}
                  copies: {type: array, items: {$ref: "#/components/schemas/BackupCopy"}}
                  backups: {type: array, items: {$ref: "#/components/schemas/Backup"}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setBackups
      x-role: admin
      summary: Set the backup target
      description: >-
        If the target is unchanged and `password` is omitted, the stored password is kept. Returns 400 `bad_input` for a
        directory that does not exist on the leader.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [to]
              properties:
                to: {type: string, description: "URL of a directory on a server, or a directory that all hosts share, such as /srv/backup", example: 'nfs://nas/backup'}
                key: {type: string, description: "Encryption key of another cluster's backups at the target. If omitted, a key is generated"}
                password: {type: string, maxLength: 8192, description: "Password of the user in the URL, such as smb://USER@nas/backup. For sftp://USER@HOST/DIRECTORY, a private SSH key is also accepted"}
                new_host_key: {type: boolean, default: false, description: Accept the new host key of a reinstalled SFTP server}
      responses:
        "200":
          description: The backup target
          content:
            application/json:
              schema:
                type: object
                properties:
                  to: {type: string}
                  key: {type: string, nullable: true, description: "Newly generated encryption key, which is shown only once"}
                  host_key: {type: string, nullable: true, description: Host key of the SFTP server. Any other key is rejected from now on}
        "202":
          description: >-
            The target is being searched for another cluster's backups; `GET /backups` reports the progress. The target
            is adopted once backups are found
          content:
            application/json:
              schema:
                type: object
                properties:
                  to: {type: string, nullable: true}
                  search: {$ref: "#/components/schemas/BackupSearch"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/copies:
    put:
      operationId: setBackupCopy
      x-role: admin
      summary: Add or change an offsite target to which backups are copied every night
      description: >-
        Omitted fields are unchanged. Returns 400 `bad_input` if the directory does not exist, or if the SFTP server
        rejects the credentials or its host key has changed.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [to]
              properties:
                to: {type: string, description: "Same formats as the backup target, or usb:LABEL", example: 'sftp://backup@rented/drover'}
                password: {type: string, maxLength: 8192, description: "Password of the user in the URL, or a private SSH key"}
                new_host_key: {type: boolean, default: false, description: Accept the new host key of a reinstalled SFTP server}
                limit: {type: string, description: "Bandwidth limit per second; empty for no limit", example: 2M}
                days: {type: integer, minimum: 1, maximum: 366, description: Number of days without a complete copy after which the offsite copy is overdue}
      responses:
        "200": {$ref: "#/components/responses/BackupCopies"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/copies/now:
    post:
      operationId: startBackupCopy
      x-role: operator
      summary: Copy missing backups to an offsite target now; `whole_unix_ms` shows when the copy is complete
      requestBody: {$ref: "#/components/requestBodies/BackupPlace"}
      responses:
        "200": {$ref: "#/components/responses/BackupCopies"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/copies/end:
    post:
      operationId: endBackupCopy
      x-role: admin
      summary: Stop copying backups to an offsite target, and keep the existing copies
      requestBody: {$ref: "#/components/requestBodies/BackupPlace"}
      responses:
        "200": {$ref: "#/components/responses/BackupCopies"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/restore:
    post:
      operationId: restoreBackups
      x-role: admin
      summary: Restore several VMs under their own names, as one task
      description: The restores begin in the given order. A VM that is refused is skipped, and the task fails when the others are done.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [vms]
              properties:
                vms:
                  type: array
                  maxItems: 4096
                  items:
                    type: object
                    additionalProperties: false
                    required: [backup]
                    properties:
                      backup: {type: integer, format: int64, minimum: 1, description: "ID of the backup, as in `GET /backups/plan`"}
                      start: {type: boolean, default: false, description: Start the VM. A running VM is shut down first}
      responses:
        "202":
          description: The task
          content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/policies:
    get:
      operationId: listBackupPolicies
      x-role: viewer
      summary: List the backup policies of VMs and tags
      parameters:
        - {name: vm, in: query, schema: {$ref: "#/components/schemas/Name"}, description: "Only the policies of this VM, and their result"}
      responses:
        "200": {$ref: "#/components/responses/BackupPolicies"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: setBackupPolicy
      x-role: admin
      summary: Replace or remove the backup policy of a VM or tag
      description: A policy with neither a time nor a retention is removed. Existing backups keep their retention.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BackupPolicy"}}}
      responses:
        "200": {$ref: "#/components/responses/BackupPolicies"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/key:
    get:
      operationId: getBackupKey
      x-role: admin
      summary: Get the backup encryption key (only for root on a host, through the local socket)
      responses:
        "200":
          description: The key that opens all repositories at the target
          content:
            application/json:
              schema:
                type: object
                properties:
                  to: {type: string}
                  key: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the backup}]
    get:
      operationId: getBackup
      x-role: viewer
      x-by-right: true
      summary: Get a backup
      responses:
        "200": {$ref: "#/components/responses/Backup"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteBackup
      x-role: admin
      summary: Delete a backup after a grace period of one week (only for root on a host, through the local socket)
      parameters:
        - {name: now, in: query, schema: {type: string, enum: ["yes"]}, description: "Delete immediately, without the grace period"}
      responses:
        "202": {$ref: "#/components/responses/Backup"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/plan:
    get:
      operationId: planRestore
      x-role: viewer
      summary: Plan a restore of all VMs
      description: >-
        The plan lists the VMs in restore order, checks capacity and estimates the duration. Nothing is changed. To
        carry it out, restore the backup of each VM whose `what` is `comes`, in the listed order and with the listed
        `start` value.
      parameters:
        - {name: at, in: query, schema: {type: integer, format: int64}, description: "Point in time, in Unix milliseconds: every VM is restored from its last backup before then. If omitted, only missing VMs are restored"}
      responses:
        "200":
          description: The plan
          content:
            application/json:
              schema:
                type: object
                properties:
                  vms:
                    type: array
                    description: The VMs in restore order
                    items:
                      type: object
                      properties:
                        vm: {type: string}
                        what:
                          type: string
                          enum: [comes, is_back, stays, no_backup, deleted_before]
                          description: >-
                            `is_back`: the disks are already restored, or being restored, from this backup.
                            `deleted_before`: the VM is missing, and its backup is over two days older than the newest in the plan
                        backup: {type: integer, format: int64, nullable: true, description: ID of the backup}
                        unix_ms: {type: integer, format: int64, nullable: true, description: Recovery point of the backup}
                        data_bytes: {type: integer, format: int64, description: Upper bound of the data to restore}
                        excluded_disks: {type: array, items: {$ref: "#/components/schemas/ExcludedDisk"}}
                        excluded_since: {type: array, items: {type: string}, description: "Disks that were excluded after the backup, which a restore in place also leaves unchanged"}
                        lost_bytes: {type: integer, format: int64, description: Bytes that the disks had lost when they were backed up}
                        lost_blocks: {type: array, items: {$ref: "#/components/schemas/BackupLostRange"}, description: The first 100 lost ranges}
                        start_order: {type: integer}
                        start: {type: boolean, description: "The VM was running at that time, or is running now"}
                        runs: {type: boolean, description: The VM is running and will be shut down first}
                        fits: {type: boolean}
                        reason: {type: string, nullable: true, description: Why the VM does not fit}
                  count: {type: integer, description: Number of VMs to restore}
                  data_bytes: {type: integer, format: int64}
                  guessed: {type: boolean, description: "The data size of some backups is unknown, so their disk sizes were used"}
                  nodes:
                    type: array
                    items:
                      type: object
                      properties:
                        node: {type: string}
                        needs_bytes: {type: integer, format: int64}
                        free_bytes: {type: integer, format: int64, nullable: true, description: "Free space; null if the host has not reported recently"}
                  fits: {type: boolean, description: There is capacity for all VMs}
                  takes_s: {type: integer, format: int64, nullable: true, description: "Estimated duration; null if no throughput has been measured yet"}
                  measured_by: {type: string, enum: [restores, reads], nullable: true, description: "Source of the estimate. `reads`: verification reads of the repositories"}
                  all:
                    type: object
                    description: All VMs that have backups, whether or not the plan restores them
                    properties:
                      count: {type: integer}
                      data_bytes: {type: integer, format: int64}
                      takes_s: {type: integer, format: int64, nullable: true}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/{name}/undelete:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the backup}]
    post:
      operationId: undeleteBackup
      x-role: admin
      summary: Cancel the deletion of a backup
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "202": {$ref: "#/components/responses/Backup"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/{name}/try:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the backup}]
    post:
      operationId: tryBackup
      x-role: operator
      summary: "Run a restore test: boot a temporary VM from the backup, without a network, until its NIC sends a packet; `proof` reports the result"
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "202": {$ref: "#/components/responses/Backup"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/{name}/restore:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the backup}]
    post:
      operationId: restoreBackup
      x-role: admin
      summary: Restore a VM from a backup to new disks, under its own name or a new one
      description: >-
        The restored VM is stopped while its new disks are written. An existing VM gets the new disks; it must be
        stopped unless `start` is set. The default name is that of the backed-up VM.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {$ref: "#/components/schemas/Name"}
                skip_excluded: {type: boolean, description: Omit excluded disks instead of creating them empty}
                pool: {type: string, description: "The pool for all disks; by default, each returns to its own"}
                start: {type: boolean, default: false, description: Start the VM once its disks are restored. A running VM is shut down first}
                restart: {type: boolean, default: true, description: "If false, a running VM is refused even with `start`"}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        "201": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /backups/{name}/files:
    parameters: [{name: name, in: path, required: true, schema: {type: integer, format: int64}, description: ID of the backup}]
    post:
      operationId: createBackupFile
      x-role: admin
      summary: Start restoring a file or directory from a backup on this host
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                path: {type: string, description: "Path in the backup. If omitted, the file systems are listed", example: /etc/fstab}
                whole: {type: boolean, default: false, description: Return a directory as an archive instead of a listing}
      responses:
        "202":
          description: "The file restore has started. Follow it with `GET /nodes/{name}/files` on the returned host"
          content:
            application/json:
              schema:
                type: object
                properties:
                  id: {type: integer, format: int64}
                  node: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/files:
    parameters:
      - {$ref: "#/components/parameters/Name"}
      - {name: id, in: query, required: true, schema: {type: integer, format: int64}}
    get:
      operationId: listNodeFiles
      x-role: admin
      summary: Get the progress of a file restore
      responses:
        "200":
          description: The progress so far
          content:
            application/json:
              schema:
                type: object
                properties:
                  state: {type: string, enum: [running, done, failed]}
                  bytes: {type: integer, format: int64}
                  error: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteNodeFiles
      x-role: admin
      summary: End a file restore
      responses:
        "200": {$ref: "#/components/responses/Ended"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /nodes/{name}/files/data:
    parameters:
      - {$ref: "#/components/parameters/Name"}
      - {name: id, in: query, required: true, schema: {type: integer, format: int64}}
      - {name: offset, in: query, schema: {type: integer, format: int64}, description: Position to read from. Data before it is discarded}
    get:
      operationId: getNodeFilesData
      x-role: admin
      summary: "Read up to 1 MiB of a file restore's output: a line of JSON, followed by the data that it describes"
      responses:
        "200":
          description: The chunk; empty while no new data is available
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby:
    get:
      operationId: listStandbys
      x-role: viewer
      summary: List the disaster recovery (DR) sites and the replication lag of each VM
      responses:
        "200":
          description: All sites and standby VMs
          content:
            application/json:
              schema:
                type: object
                required: [sites, vms, without, now_unix_ms]
                properties:
                  sites: {type: array, items: {$ref: "#/components/schemas/Site"}}
                  vms: {type: array, items: {$ref: "#/components/schemas/Standby"}}
                  without:
                    type: array
                    description: VMs that are not replicated to the DR site
                    items: {type: object, properties: {name: {type: string}, reason: {type: string}}}
                  now_unix_ms: {type: integer, format: int64}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/token:
    post:
      operationId: getStandbyToken
      x-role: admin
      summary: Get the token with which a DR site replicates all VMs (on the primary site)
      description: The first request registers the DR site. Later requests return the same token, and omitted fields are unchanged.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, default: second-site, description: Local name for the DR site}
                addresses: {type: string, description: "Up to 16 comma-separated HOST or HOST:PORT entries at which the DR site reaches this site; by default the hosts' addresses", example: office.example.org}
                port: {type: integer, minimum: 1, maximum: 65535, default: 7402, description: Port on which all hosts listen for the DR site}
                new: {type: boolean, default: false, description: Issue a new token and revoke the previous one}
      responses:
        "200":
          description: The token
          content:
            application/json:
              schema:
                type: object
                properties:
                  token: {type: string, description: Secret that grants read access to all VMs}
                  site: {$ref: "#/components/schemas/Site"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/sites:
    post:
      operationId: followSite
      x-role: admin
      summary: Start replicating all VMs of a primary site (on the DR site)
      description: >-
        If the site name is already configured, its token is replaced and its recovery points are kept. The response
        does not wait for the primary site. This request does not encrypt any storage; check `encrypted` in the
        response.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [token, name]
              properties:
                token: {type: string, description: "Token from the primary site; spaces, line breaks and quotes are ignored"}
                name: {type: string, description: Local name for the primary site, example: office}
                addresses: {type: string, description: Addresses to use instead of those in the token}
                limit: {type: string, description: "Bandwidth limit per second, for both day and night", example: 2M}
                look: {type: boolean, default: false, description: Only validate the request}
      responses:
        "200": {$ref: "#/components/responses/Site"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/sites/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    put:
      operationId: setSite
      x-role: admin
      summary: Change the replication settings for a remote site
      description: Omitted fields are unchanged. The primary site can set only `name`, `networks`, `moves` and `take_new`.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string}
                every_minutes: {type: integer, minimum: 1, maximum: 1440, description: Interval between two recovery points of a VM}
                limit: {type: string, description: "Daytime bandwidth limit per second; empty for no limit", example: 2M}
                limit_night: {type: string, description: "Nighttime bandwidth limit per second; empty for no limit"}
                day_begin: {type: integer, minimum: 0, maximum: 24, description: Hour at which daytime begins}
                day_end: {type: integer, minimum: 0, maximum: 24}
                addresses: {type: string, description: Up to 16 comma-separated addresses of the primary site}
                networks: {type: string, description: "Up to 64 mappings of remote VLANs or bridges to local ones; empty to keep them unchanged", example: '10=110,br1=br0'}
                moves: {type: boolean, description: Whether the remote site may switch VMs over to this site}
                take_new: {type: boolean, description: "On a rebuilt primary site: accept VMs that this site does not know"}
                carried_folder: {type: string, description: "Directory where a seed disk is mounted; empty for none"}
                carried_node: {type: string, description: Host on which the seed disk is mounted}
      responses:
        "200": {$ref: "#/components/responses/Site"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: endSite
      x-role: admin
      summary: Disconnect a remote site
      description: >-
        On a DR site, this deletes all recovery points of the remote site's VMs, and is allowed only for root on a host,
        through the local socket.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Site"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/sites/{name}/carry:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: carrySite
      x-role: admin
      summary: Create initial recovery points for a seed disk (on the primary site)
      description: "`drover standby seed-export` sends this request and then writes the recovery points to the disk."
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Site"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/failover:
    post:
      operationId: failOverStandbys
      x-role: admin
      summary: Fail over several VMs, as one task
      description: The task ends when the VMs are active at this site, where they then boot. A VM that is refused is skipped, and the task then fails.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [vms]
              properties:
                vms:
                  type: array
                  maxItems: 1024
                  items:
                    type: object
                    additionalProperties: false
                    required: [standby, version]
                    properties:
                      standby: {type: string, description: "Its name, its key or `SITE.KEY`"}
                      version: {type: string, description: ID of the recovery point}
                      start: {type: boolean, default: true}
                anyway: {type: boolean, default: false, description: Fail over although the remote site is reachable}
      responses:
        "202":
          description: The task
          content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/switchover:
    post:
      operationId: switchOverStandbys
      x-role: admin
      summary: Switch over several VMs, as one task
      description: The task ends when each switchover has begun. A VM that is refused is skipped, and the task then fails.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [vms]
              properties:
                vms:
                  type: array
                  maxItems: 1024
                  items:
                    type: object
                    additionalProperties: false
                    required: [standby]
                    properties:
                      standby: {type: string, description: "Its name, its key or `SITE.KEY`"}
      responses:
        "202":
          description: The task
          content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    get:
      operationId: getStandby
      x-role: viewer
      summary: Get a standby VM and its recovery points
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: forgetStandby
      x-role: admin
      summary: Delete the recovery points of a VM that no longer exists at the remote site (only for root on a host, through the local socket)
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/start:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: startStandby
      x-role: admin
      summary: Fail over a VM to this site from a recovery point
      description: >-
        Data written after the recovery point is lost. The request is rejected while the remote site is reachable and
        has the VM, unless `anyway` is set. The VM is not stopped at the remote site, and a site whose hosts boot and
        are not contacted within 3 minutes also starts it.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                version: {type: string, description: "ID of the recovery point; by default the last one before `at_unix_ms`"}
                at_unix_ms: {type: integer, format: int64, minimum: 1, description: "Point in time; by default the latest recovery point is used"}
                name: {type: string, description: "Name of the VM at this site; by default its current name"}
                start: {type: boolean, default: true, description: Whether to start the VM}
                anyway: {type: boolean, default: false, description: Fail over even though the remote site is reachable}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/try:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: tryStandby
      x-role: admin
      summary: Clone a recovery point into a VM without a network, for inspection
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                version: {type: string, description: "ID of the recovery point; by default the last one before `at_unix_ms`"}
                at_unix_ms: {type: integer, format: int64, minimum: 1, description: "Point in time; by default the latest recovery point is used"}
                name: {type: string, description: "Name of the clone; by default NAME-try"}
                start: {type: boolean, default: true, description: Whether to start the clone}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/move:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: moveStandby
      x-role: admin
      summary: Switch a VM over to the remote site without data loss
      description: >-
        The VM is shut down at this site and boots at the remote site. The request returns immediately. The switchover
        has ended when `move` is empty, and `here` shows which site has the VM.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/stay:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: stayStandby
      x-role: admin
      summary: Cancel a switchover before the VM is handed over
      description: This also reclaims a VM, with its disks unchanged, that belongs to neither site or that still runs at this site.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/follow:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: followStandby
      x-role: admin
      summary: Resolve a split brain by giving up this site's stopped instance of the VM
      description: The data written at this site is kept in a snapshot.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/release:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: releaseStandby
      x-role: admin
      summary: Release recovery points held after suspected ransomware
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/now:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: fetchStandby
      x-role: operator
      summary: Request a new recovery point from the remote site now
      description: The recovery point has arrived when `asked` and `sending` are both false.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /standby/vms/{name}/test:
    parameters: [{$ref: "#/components/parameters/StandbyName"}]
    post:
      operationId: testStandby
      x-role: operator
      summary: Test the latest recovery point by booting it without a network until the guest responds
      description: "`test` reports the result."
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Standby"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/verify:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: verifyDisk
      x-role: operator
      summary: Compare the two replicas of a disk
      description: The disk's VM can keep running. The request returns immediately, and `compared` shows the progress.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /disks/{name}/mend:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: mendDisk
      x-role: admin
      summary: Repair the differences between the replicas of a disk
      description: >-
        The differing blocks are overwritten on the replica that the VM does not read. Returns 409 `conflict` if no
        differences are known.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Disk"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms:
    get:
      operationId: listVms
      x-role: viewer
      x-by-right: true
      summary: List VMs
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [running, starting, paused, frozen, migrating, stopping, stopped, failed, unowned, unknown]}}
        - {name: host, in: query, schema: {$ref: "#/components/schemas/Name"}}
        - {name: tag, in: query, schema: {$ref: "#/components/schemas/Name"}}
        - {name: names, in: query, description: Comma-separated VM names, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 0}}
        - {name: after, in: query, description: Only VMs whose names sort after this one, schema: {$ref: "#/components/schemas/Name"}}
      responses:
        "200":
          description: The VMs, sorted by name
          content:
            application/json:
              schema:
                type: object
                properties:
                  vms: {type: array, items: {$ref: "#/components/schemas/Vm"}}
                  more: {type: boolean, description: More VMs exist beyond the limit}
                  stale: {type: boolean}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createVm
      x-role: operator
      summary: Create a VM
      description: Returns 409 `exists` if the name is in use.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: replace, in: query, schema: {type: string, enum: ["yes"]}, description: Replace a VM of the same name that no host has ever been able to start}
      requestBody: {$ref: "#/components/requestBodies/VmSpec"}
      responses:
        "201": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVm
      x-role: viewer
      x-by-right: true
      summary: Get a VM, including its migration progress
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: replaceVm
      x-role: operator
      x-by-right: true
      summary: Create a VM, or replace the specification of an existing VM
      description: "Most changes require a stopped VM; see [what can change while it runs](reference/api.md#update-a-vm)."
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/IfMatch"}
        - {name: stop, in: query, schema: {type: string, enum: [shutdown, kill]}, description: "Stop the VM first, and leave it stopped. The change is made when the `task` in the response has completed"}
      requestBody: {$ref: "#/components/requestBodies/VmSpec"}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        "201": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteVm
      x-role: operator
      summary: Delete a stopped VM
      description: Its disks are kept by default. Returns 409 `conflict` while the VM is running.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: disks, in: query, schema: {type: integer, enum: [0, 1]}, description: "1: also delete the VM's cluster disks"}
        - {name: stop, in: query, schema: {type: string, enum: [shutdown, kill]}, description: Stop a running VM first}
        - {$ref: "#/components/parameters/IfMatch"}
      responses:
        "200":
          description: The deleted VM
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  id: {type: integer, format: int64}
                  state: {type: string, enum: [deleted]}
                  disks: {type: string, description: The cluster disks that were attached to the VM}
                  bin: {type: boolean, description: The VM can be restored from the recycle bin}
        "202":
          description: The VM is being stopped, and is deleted afterwards
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  id: {type: integer, format: int64}
                  state: {type: string, enum: [deleting]}
                  disks: {type: string}
                  bin: {type: boolean}
                  task: {type: string}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/compare:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: compareVm
      x-role: operator
      x-by-right: true
      summary: Preview the changes that a PUT with the same body would make
      description: Each disk or NIC that differs is one entry, in the syntax of the `drover vm create` options. An empty string means none.
      requestBody: {$ref: "#/components/requestBodies/VmSpec"}
      responses:
        "200":
          description: The differences. Nothing was changed
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  exists: {type: boolean}
                  runs: {type: boolean}
                  restart: {type: boolean, description: "The VM is running, and the change requires a restart"}
                  refusal:
                    type: object
                    description: Present if the cluster would refuse the change now, or the restart that it requires
                    properties:
                      reason: {type: string}
                      message: {type: string}
                  revision: {type: string}
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        field: {type: string}
                        from: {type: string}
                        to: {type: string}
                        boot_order: {type: boolean, description: "True if the position of a disk or NIC in the boot order changes; otherwise absent"}
                        warning: {type: string, description: "What to do in the guest before this change; otherwise absent"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vm-options:
    get:
      operationId: listVmOptions
      x-role: viewer
      x-by-right: true
      summary: List the options of VMs, disks and NICs
      responses:
        "200":
          description: The fields of a specification, from which a client can build forms
          content:
            application/json:
              schema:
                type: object
                properties:
                  vm: {type: array, items: {$ref: "#/components/schemas/VmOption"}}
                  disk: {type: array, items: {$ref: "#/components/schemas/VmOption"}}
                  nic: {type: array, items: {$ref: "#/components/schemas/VmOption"}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/placement:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmPlacement
      x-role: viewer
      summary: Explain a VM's last placement, or evaluate each host now if the VM has no host
      parameters:
        - {name: now, in: query, description: "Evaluate the hosts now, as migration targets, even if the VM has a host", schema: {type: string, enum: ["yes"]}}
      description: >-
        Among the eligible hosts, the scheduler prefers, in this order: the fewest failures with this VM, enough CPUs,
        the most `apart_from` and `together_with` rules satisfied, and the most free memory.
      responses:
        "200":
          description: Each host, with any reasons against it
          content:
            application/json:
              schema:
                type: object
                properties:
                  vm: {type: string}
                  host: {type: string, nullable: true}
                  unix_ms: {type: integer, format: int64}
                  why: {type: string}
                  stale: {type: boolean}
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        host: {type: string}
                        refusal: {type: string, enum: [none, has_it, witness, rule, not_up, draining, no_lease, machine, memory, disk, processor, bridge, network, other]}
                        text: {type: string}
                        unreached_pool: {type: string, description: A Ceph or NFS pool of the VM that the host does not reach}
                        memory_left_bytes: {type: integer, format: int64}
                        replica_move:
                          type: object
                          description: With `now`, for a host without a replica of a running VM. A migration there begins with this move
                          properties:
                            from: {type: string, nullable: true}
                            bytes: {type: integer, format: int64, description: "The disks' data in use, or their size if that is not known, and `snapshot_bytes`"}
                            snapshot_bytes: {type: integer, format: int64, description: An estimate of the data that only snapshots hold}
                            problem: {type: string, nullable: true, description: Why the host cannot take the VM even so}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/start:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: startVm
      x-role: operator
      x-by-right: true
      summary: Start a VM
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                anyway: {type: boolean, default: false, description: Start the VM even if its import was rolled back. The source VM must be powered off}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/stop:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: stopVm
      x-role: operator
      x-by-right: true
      summary: Shut down a VM
      description: >-
        Presses the virtual power button, and repeats that every 10 s because a booting guest can miss it. The VM is
        powered off after `stop_timeout` seconds, or after 60 s if the guest does not handle the button.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/kill:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: killVm
      x-role: operator
      x-by-right: true
      summary: Power off a VM immediately
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/pause:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: pauseVm
      x-role: operator
      x-by-right: true
      summary: Pause a VM
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/resume:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: resumeVm
      x-role: operator
      x-by-right: true
      summary: Resume a paused VM
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/migrate:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: migrateVm
      x-role: operator
      summary: Live-migrate a VM to another host
      description: "See [how to follow a migration](reference/api.md#migrate-a-vm)."
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                target: {type: string, description: "Target host; by default the cluster chooses one"}
                max_downtime_ms: {type: integer, minimum: 1, maximum: 60000, description: "Maximum downtime; 300 by default. The cluster settings can change the defaults of this field, `transport` and `postcopy`"}
                deadline_s: {type: integer, minimum: 1, maximum: 604800, description: "Maximum duration; unlimited by default"}
                transport: {type: string, enum: [tcp, rdma, auto], default: tcp, description: "`rdma` is unencrypted, and returns 409 `conflict` unless the cluster settings allow it. `auto` uses RDMA where it is allowed"}
                postcopy: {type: string, enum: [never, auto, now], default: never, description: "`auto` uses post-copy if the limits cannot be met otherwise. Returns 409 `conflict` while a member runs an older release"}
                predict_only: {type: boolean, description: "Measure and predict without migrating. The `migration.aborted` event carries the prediction"}
      responses:
        "202": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/restart:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: restartVm
      x-role: operator
      x-by-right: true
      summary: Reboot a running VM
      description: >-
        The VM is shut down as by `stop` and then started again. Once the request is acknowledged, the cluster completes
        the reboot without the client. If `spec` is given, the VM starts with that specification, or falls back to the previous one.
        The task that the response names has the outcome.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}, {$ref: "#/components/parameters/IfMatch"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                kill: {type: boolean, default: false, description: "Power off immediately, as by `kill`, instead of shutting down"}
                spec: {$ref: "#/components/schemas/VmSpec"}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/cancel:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: cancelVm
      x-role: operator
      summary: Cancel a VM's migration
      description: Returns 409 `conflict` if the VM is not migrating. After the handover, the migration completes regardless.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "202": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/rename:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: renameVm
      x-role: operator
      summary: Rename a VM
      description: >-
        The VM keeps its ID, disks, snapshots, backups, events and metrics. The `apart_from` and `together_with` rules
        of other VMs are updated. A running VM keeps running; that is rejected until all hosts are updated.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string, description: The new name, example: shop}
                restart: {type: boolean, default: false, description: "Shut down a running VM, rename it and start it again, as its `task`"}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/balloon:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: balloonVm
      x-role: operator
      x-by-right: true
      summary: Set a VM's memory balloon target
      description: >-
        The target ranges from 16M to the VM's configured memory, and persists across migrations and restarts. The guest
        releases memory as it is able to.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [memory]
              properties:
                memory: {type: string, description: "Target size; empty for all configured memory", example: 512M}
      responses:
        "200": {$ref: "#/components/responses/Vm"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/password:
    parameters: [{$ref: "#/components/parameters/Name"}]
    post:
      operationId: setVmPassword
      x-role: admin
      summary: Set a password in the guest through qemu-guest-agent
      description: Returns 409 `conflict` if the guest agent does not respond or rejects the request.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [password]
              properties:
                user: {type: string, default: root}
                password: {type: string, maxLength: 255}
      responses:
        "200":
          description: The password was set
          content:
            application/json:
              schema: {type: object, properties: {name: {type: string}, password: {type: string, enum: [set]}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/console:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmConsole
      x-role: operator
      x-by-right: true
      summary: Open the serial console (WebSocket with subprotocol drover-console, on the VM's host)
      responses:
        "101": {description: Bidirectional byte stream in binary messages}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/exec:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmExec
      x-role: admin
      summary: Run a command in a container (WebSocket with subprotocol drover-exec)
      description: >-
        Binary messages carry a byte stream of frames, each with a kind (1 byte), a size (2 bytes, big endian) and a payload.
        The client sends 1 (start: terminal flag in 1 byte, rows and columns in 2 bytes each, then TERM and each word of the
        command, all ending with NUL), then 2 (stdin; empty at its end) and 3 (rows and columns). The server sends 4 (stdout)
        and 5 (stderr), and ends with 6 (exit status, 1 byte) or 7 (error text). The client then closes the connection.
        Closing it earlier kills the command. The audit log records each connection as `vm.exec`, without the command.
      responses:
        "101": {description: Bidirectional byte stream in binary messages}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /vms/{name}/screen:
    parameters: [{$ref: "#/components/parameters/Name"}]
    get:
      operationId: getVmScreen
      x-role: operator
      x-by-right: true
      summary: Open the graphical console (VNC over a WebSocket with subprotocol drover-screen)
      responses:
        "101": {description: Bidirectional byte stream in binary messages}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /tasks:
    get:
      operationId: listTasks
      x-role: viewer
      x-by-right: true
      summary: List active tasks, oldest first, then those that finished in the last 24 hours, newest first
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [active, finished]}}
        - {name: kind, in: query, schema: {type: string, enum: [migration, drain, backup, restore, import, resync, update, move, shutdown, restart, host_shutdown, cluster_shutdown, batch, recovery, disk_move]}}
        - {name: vm, in: query, schema: {$ref: "#/components/schemas/Name"}}
        - {name: limit, in: query, schema: {type: integer, minimum: 0, maximum: 500, default: 100}}
      responses:
        "200":
          description: The tasks that the client may see
          content:
            application/json:
              schema:
                type: object
                required: [tasks, total, active, failed]
                properties:
                  tasks: {type: array, items: {$ref: "#/components/schemas/Task"}}
                  total: {type: integer, description: "Number of matching tasks, regardless of `limit`"}
                  active: {type: integer, description: How many of these have not finished}
                  failed: {type: integer, description: How many of these have failed}
                  stale: {type: boolean, description: "The responding host is not the leader, so the data may be out of date"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startBatch
      x-role: operator
      x-by-right: true
      summary: Reboot or migrate VMs one at a time
      description: A VM that is refused is skipped. One that does not return from its reboot ends the task. Permissions on VMs allow only reboots, and are checked when the task begins.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [action, vms]
              properties:
                action: {type: string, enum: [reboot, migrate]}
                vms: {type: array, maxItems: 1000, items: {type: object, additionalProperties: false, required: [name], properties: {name: {type: string, example: web}}}}
                target: {type: string, description: "The host to migrate to; by default, the best one for each VM"}
      responses:
        "202":
          description: The task
          content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /tasks/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: ID of the task}]
    get:
      operationId: getTask
      x-role: viewer
      x-by-right: true
      summary: Get a task
      responses:
        "200": {description: The task, content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /tasks/{name}/cancel:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: ID of the task}]
    post:
      operationId: cancelTask
      x-role: operator
      x-by-right: true
      summary: Request the cancellation of a task
      description: >-
        A permission on the VM suffices only for a backup, shutdown or restart. An import, an update, or a host or cluster shutdown requires the role admin. Returns 409
        with the reason `task_not_cancellable` if the task has finished or cannot be cancelled safely.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "202": {description: "The task, which may still complete", content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
  /events:
    get:
      operationId: listEvents
      x-role: viewer
      x-by-right: true
      summary: List events, oldest first, optionally waiting for the next one
      description: >-
        See [how to follow events](reference/api.md#follow-events). Returns 504 `timeout` if the host does not reach
        `applied_index` within 10 s.
      parameters:
        - {name: after, in: query, description: "Only events with a higher index. If omitted, the latest events are returned", schema: {type: integer, format: int64, minimum: 0}}
        - {name: before, in: query, description: Only events with a lower index, schema: {type: integer, format: int64, minimum: 0}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: wait_ms, in: query, description: Time to wait for the next event if there is none yet, schema: {type: integer, minimum: 0, maximum: 60000, default: 0}}
        - {name: vm, in: query, description: "VM name. If no VM has this name, deleted VMs that had it match", schema: {type: string}}
        - {name: node, in: query, schema: {type: string}}
        - {name: by, in: query, description: "User, API token or system account (`local:ACCOUNT`) that requested the change", schema: {type: string}}
        - {name: text, in: query, description: "Words that must all occur in the event's text, kind or `by`; ASCII case is ignored",
           schema: {type: string, maxLength: 199}}
        - {name: applied_index, in: query, description: Respond only after this host has applied the log up to this index,
           schema: {type: integer, format: int64, minimum: 0}}
        - {name: since_unix_ms, in: query, schema: {type: integer, format: int64, minimum: 0}}
        - {name: until_unix_ms, in: query, description: "End of the time range; 0 for now", schema: {type: integer, format: int64, minimum: 0}}
      responses:
        "200":
          description: The events
          content:
            application/json:
              schema:
                type: object
                properties:
                  events: {type: array, items: {$ref: "#/components/schemas/Event"}}
                  last_index: {type: integer, format: int64}
                  oldest_index: {type: integer, format: int64}
                  before_index: {type: integer, format: int64, description: "Value of `before` for the next older page; 0 if there are no older events or `after` was given"}
        4XX: {$ref: "#/components/responses/Error"}
        default: {$ref: "#/components/responses/Error"}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: "API token, created with `drover token add`"}
    session: {type: apiKey, in: cookie, name: __Host-drover, description: "Session cookie, set by `POST /session`"}
  parameters:
    Name: {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    StandbyName: {name: name, in: path, required: true, schema: {type: string}, description: "The VM's name or the standby's `key`, optionally prefixed with SITE and a dot"}
    IdempotencyKey: {name: Idempotency-Key, in: header, schema: {type: string, pattern: "^[A-Za-z0-9._-]{1,64}$"}, description: A request that is repeated with the same key runs only once}
    IfMatch: {name: If-Match, in: header, schema: {type: string}, description: Revision of the specification that the client read. The request is rejected if the specification has changed since}
  requestBodies:
    BackupPlace:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [to]
            properties:
              to: {type: string, description: "The target, as shown by `GET /backups`"}
    Leaving:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [vms]
            properties:
              vms: {type: string, enum: [move, stop, kill, keep]}
    Shutdown:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [vms]
            properties:
              vms: {type: string, enum: [move, stop, kill, keep]}
              move_s: {type: integer, minimum: 0, maximum: 86400, description: Time limit for migrations}
              stop_s: {type: integer, minimum: 0, maximum: 86400, description: "Time limit for guest shutdowns. With only `vms`, both are 24 hours"}
              final: {type: boolean, description: "Only for a host: its system is already going down, so the task cannot be cancelled"}
    VmSpec:
      required: true
      content: {application/json: {schema: {$ref: "#/components/schemas/VmSpec"}}}
  responses:
    LogLines:
      description: The last lines, oldest first
      content:
        application/json:
          schema:
            type: object
            properties:
              lines: {type: array, items: {$ref: "#/components/schemas/LogLine"}}
              unreachable: {type: array, items: {type: string}, description: "Hosts whose lines are missing, because they are unreachable or run an older release"}
    Network:
      description: The network
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Network"}
    Networks:
      description: All named networks
      content:
        application/json:
          schema:
            type: object
            properties:
              networks: {type: array, items: {$ref: "#/components/schemas/Network"}}
              stale: {type: boolean}
    Upses:
      description: All UPSes
      content:
        application/json:
          schema:
            type: object
            properties:
              upses: {type: array, items: {$ref: "#/components/schemas/Ups"}}
              stale: {type: boolean}
    Error: {description: "An error, with a one-line message that names the remedy", content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}}
    BackupCopies:
      description: All offsite targets
      content:
        application/json:
          schema:
            type: object
            properties: {copies: {type: array, items: {$ref: "#/components/schemas/BackupCopy"}}}
    Directory:
      description: The directory service settings
      content:
        application/json:
          schema:
            type: object
            properties:
              servers: {type: string, description: "Directory servers; empty if all users are local"}
              domain: {type: string}
              base: {type: string}
              bind_name: {type: string}
              people_filter: {type: string}
              authorities: {type: string, description: "Names of the CA certificates in `ca`"}
              problem: {type: string, description: "Why the cluster cannot query the directory; empty if it can or has not tried"}
              groups: {type: array, items: {type: object, properties: {group: {type: string}, role: {type: string, enum: [viewer, operator]}}}}
    Notify:
      description: The alert recipients
      content:
        application/json:
          schema:
            type: object
            properties: {mail_server: {type: string}, mail_user: {type: string}, mail_password_set: {type: boolean}, mail_from: {type: string}, mail_to: {type: string}, webhook: {type: string}, syslog: {type: string}}
    Node: {description: The host, content: {application/json: {schema: {$ref: "#/components/schemas/Node"}}}}
    Bridge:
      description: The bridge
      content:
        application/json:
          schema:
            type: object
            properties:
              bridge: {type: string, nullable: true}
              card: {type: string, nullable: true}
              text: {type: string}
    Pool: {description: The pool, content: {application/json: {schema: {$ref: "#/components/schemas/Pool"}}}}
    Pools:
      description: All pools
      content:
        application/json:
          schema:
            type: object
            properties:
              pools: {type: array, items: {$ref: "#/components/schemas/Pool"}}
              stale: {type: boolean}
    Storage: {description: The host's storage, content: {application/json: {schema: {$ref: "#/components/schemas/Storage"}}}}
    Ended: {description: The resource was removed, content: {application/json: {schema: {type: object, properties: {name: {type: string}, state: {type: string, enum: [deleted]}}}}}}
    Emptied: {description: The items were deleted permanently, content: {application/json: {schema: {type: object, properties: {state: {type: string, enum: [emptied]}}}}}}
    Upload: {description: The upload, content: {application/json: {schema: {type: object, properties: {id: {type: integer, format: int64}, node: {type: string}}}}}}
    Received: {description: The receive task, content: {application/json: {schema: {type: object, properties: {id: {type: integer, format: int64}}}}}}
    Disk: {description: The disk, content: {application/json: {schema: {$ref: "#/components/schemas/Disk"}}}}
    Snapshot: {description: The snapshot, content: {application/json: {schema: {$ref: "#/components/schemas/Snapshot"}}}}
    Updates: {description: The update status, content: {application/json: {schema: {$ref: "#/components/schemas/Updates"}}}}
    Site: {description: The remote site, content: {application/json: {schema: {$ref: "#/components/schemas/Site"}}}}
    Standby: {description: The standby VM, content: {application/json: {schema: {$ref: "#/components/schemas/Standby"}}}}
    Import: {description: The import, content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}}
    BackupPolicies:
      description: All backup policies
      content:
        application/json:
          schema:
            type: object
            properties:
              policies: {type: array, items: {$ref: "#/components/schemas/BackupPolicy"}}
              effective:
                type: object
                description: With `vm`, the schedule and retention of that VM
                properties:
                  scheduled: {type: boolean, description: "False if there is no target, or the VM is excluded or cannot be backed up"}
                  minutes: {type: array, items: {type: integer}, description: "Start times, as minutes of the day"}
                  spread: {type: boolean, description: "The time is the cluster's, so the backup starts within five hours of it"}
                  days: {type: integer}
                  weeks: {type: integer}
                  months: {type: integer}
    Backup: {description: The backup, content: {application/json: {schema: {$ref: "#/components/schemas/Backup"}}}}
    Vm: {description: The VM, content: {application/json: {schema: {$ref: "#/components/schemas/Vm"}}}}
    Formed:
      description: This host is now a member
      content:
        application/json:
          schema:
            type: object
            properties:
              name: {type: string}
              host_id: {type: integer, format: int64}
              cluster_id: {type: string}
  schemas:
    VmOption:
      type: object
      properties:
        name: {type: string, description: The field in a specification}
        type: {type: string, enum: [text, flag, number, size]}
        help: {type: string}
        details: {type: string}
        default: {type: string, description: What applies if the field is not set}
        syntax: {type: string, description: "A placeholder in capitals, or alternatives with vertical bars between them"}
        example: {type: string}
        separator: {type: string, description: What separates the items of a list}
        cli: {type: string, description: Its name in `drover vm set`}
        cli_off: {type: string, description: The name that turns a flag off}
        cli_file: {type: boolean, description: The CLI reads the value from a file}
        role: {type: string, enum: [operator, admin], description: The lowest role that can change it}
        by_permission: {type: boolean, description: An operator's permission for the VM is enough}
        live: {type: boolean, description: It changes without a restart}
        generated: {type: boolean, description: "The cluster fills it in, and an empty value leaves it unchanged"}
        vm: {type: boolean, description: It applies to virtual machines}
        container: {type: boolean, description: It applies to containers}
    BinItem:
      type: object
      properties:
        id: {type: integer, format: int64}
        kind: {type: string, enum: [vm, disk, image]}
        name: {type: string}
        deleted_unix_ms: {type: integer, format: int64}
        goes_unix_ms: {type: integer, format: int64, description: "Time of permanent deletion, which comes earlier if the space is needed"}
        held: {type: boolean, description: "The item comes from a cluster restore and is never deleted automatically, so `goes_unix_ms` does not apply"}
        size_bytes: {type: integer, format: int64, description: Size of the disks or the image}
        used_bytes: {type: integer, format: int64, description: "Space used on all hosts together; 0 if unknown"}
        disks: {type: array, items: {type: string}, description: Disks that were deleted with the VM}
        pools: {type: array, items: {type: string}, description: Pools that hold the disks of the item}
        by: {type: string, nullable: true, description: User or API token that deleted the item}
    Site:
      type: object
      description: A remote site. A disconnected site has only `state`.
      required: [state]
      properties:
        name: {type: string}
        role: {type: string, enum: [first, second], description: "Role of the remote site. `first`: it is the primary site, and this cluster connects to it and replicates from it"}
        state: {type: string, enum: [answers, silent, never-heard, ending]}
        reason: {type: string, description: Why the site is unreachable}
        reason_kind: {type: string, enum: ["", connection_refused, other], description: "Category of `reason`"}
        heard_unix_ms: {type: integer, format: int64, description: "Time of the last contact; 0 if never"}
        awaited: {type: boolean, description: "All local hosts were powered off, and VMs wait up to 3 minutes for the remote site to connect"}
        addresses: {type: array, items: {type: string}, description: "Addresses of the primary site. On the primary site, empty means its hosts' addresses"}
        port: {type: integer, description: Port on which the primary site's hosts listen}
        every_minutes: {type: integer}
        limit: {type: string, description: "Daytime bandwidth limit per second; empty for no limit"}
        limit_night: {type: string}
        day_begin: {type: integer}
        day_end: {type: integer}
        networks: {type: array, items: {type: string}, description: "Network mappings, such as 10=110"}
        take_new: {type: boolean}
        moves: {type: boolean}
        carried_folder: {type: string}
        encrypted: {type: boolean, description: All storage in this cluster is encrypted}
    Standby:
      type: object
      description: A VM that is replicated between two sites. A deleted standby has only `state`.
      required: [state]
      properties:
        name: {type: string}
        site: {type: string, description: The remote site}
        key: {type: string, description: "Identifier that is the same at both sites, regardless of the VM's name"}
        here: {type: boolean, description: "This site is the VM's active site, and the standby is at the remote site"}
        vm: {type: string, nullable: true, description: "The local VM that corresponds, or corresponded, to the standby"}
        state:
          type: string
          enum: [current, first-copy, late, moving, taken, twice, nowhere, gone, removing]
          description: >-
            `taken`: failed over to this site, and the remote site does not know yet. `twice`: started at both sites
            (split brain). `nowhere`: active at neither site. `gone`: no longer replicated by the remote site
        move: {type: string, enum: ["", copying, stopping, given], description: "Current step of the switchover; empty if there is none"}
        runs_there: {type: boolean, description: "The VM is running at the remote site, according to that site's last report"}
        starts_there: {type: boolean, description: "The VM should run at the remote site but does not yet. `reason` reports a failed start"}
        fresh_unix_ms: {type: integer, format: int64, description: "Time up to which the standby is in sync with the VM; 0 if it has no data"}
        newest_unix_ms: {type: integer, format: int64, description: "Time of the latest local recovery point; 0 if there is none"}
        oldest_unix_ms: {type: integer, format: int64}
        version_count: {type: integer}
        held: {type: integer, description: Recovery points held after suspected ransomware}
        asked: {type: boolean, description: A recovery point was requested and has not arrived yet}
        sending: {type: boolean, description: A recovery point is being transferred}
        permille: {type: integer, description: Progress of the transfer}
        reason_kind: {type: string, enum: ["", interrupted, other], description: "Category of `reason`. `interrupted`: the transfer resumes automatically"}
        tracking_problem: {type: string, description: "Why changed-block tracking keeps falling back to thin snapshots; empty if it does not"}
        node: {type: string, nullable: true, description: Local host that stores the recovery points}
        reason: {type: string, description: Why replication is not progressing}
        start_order: {type: integer, description: "Start order in the latest recovery point; 0 for none"}
        test:
          type: object
          nullable: true
          description: The last boot test
          properties:
            state: {type: string, enum: [running, done, failed]}
            begun_unix_ms: {type: integer, format: int64}
            took_ms: {type: integer}
            reason: {type: string}
        versions:
          type: array
          description: Recovery points, oldest first; omitted in `GET /standby`
          items:
            type: object
            properties:
              id: {type: string}
              unix_ms: {type: integer, format: int64}
              received: {type: boolean, description: False for a snapshot that was taken at this site}
              held: {type: boolean}
              stopped: {type: boolean, description: The VM was stopped at the time}
              changed_bytes: {type: integer, format: int64}
              sent_bytes: {type: integer, format: int64, description: Bytes sent over the WAN link}
    PastStats:
      type: object
      required: [name, step_ms, until_unix_ms, cpu_percent, memory_bytes]
      properties:
        name: {type: string}
        step_ms: {type: integer}
        until_unix_ms: {type: integer, format: int64}
        cpu_percent: {type: array, items: {type: number, nullable: true}}
        memory_bytes: {type: array, items: {type: integer, format: int64, nullable: true}}
        disk_read_bytes_per_second: {type: array, items: {type: integer, format: int64, nullable: true}}
        disk_written_bytes_per_second: {type: array, items: {type: integer, format: int64, nullable: true}}
        received_bytes_per_second: {type: array, items: {type: integer, format: int64, nullable: true}}
        sent_bytes_per_second: {type: array, items: {type: integer, format: int64, nullable: true}}
        cpu_wait_percent: {type: array, description: "Time spent waiting for a host CPU", items: {type: number, nullable: true}}
        disk_iops: {type: array, description: "Reads and writes per second", items: {type: number, nullable: true}}
        disk_latency_median_us: {type: array, description: "Of a VM", items: {type: integer, format: int64, nullable: true}}
        disk_latency_p99_us: {type: array, description: "Of a VM", items: {type: integer, format: int64, nullable: true}}
        disk_errors_per_minute: {type: array, description: "Of a VM", items: {type: number, nullable: true}}
        dropped_packets_per_minute: {type: array, description: "In both directions", items: {type: number, nullable: true}}
        drive_latency_us: {type: array, description: "The mean latency of a host's slowest drive", items: {type: integer, format: int64, nullable: true}}
        drive_busy_percent: {type: array, description: "Of a host's busiest drive", items: {type: integer, format: int64, nullable: true}}
        nic_errors_per_minute: {type: array, description: "Of a host", items: {type: number, nullable: true}}
    Name: {type: string, pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"}
    Size: {type: string, pattern: "^[0-9]+[KMGT](i|iB)?$", example: 512M}
    SizeInput: {type: string, example: 1.5G, description: "A number with a unit; see [sizes](reference/settings.md#size-and-time-formats)"}
    Error:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message]
          properties:
            code:
              type: string
              enum: [bad_input, bad_token, not_found, not_a_member, bad_method, conflict, exists, no_capacity, no_cluster, too_large, internal, no_leader, leader_lost, timeout, login, role, origin, too_fast]
            reason: {type: string, example: vm_not_found, description: "Stable identifier of the [specific cause](reference/api-errors.md); absent only in responses from older releases"}
            field: {type: string, example: "nics[1].vlan", description: "The invalid field or query parameter, if any"}
            message: {type: string, description: One-line message for users. Its wording may change}
            arguments: {type: object, additionalProperties: {type: string}, description: "Values that the message names, such as `vm`, `host`, `disk` and `limit`. Absent if there are none, or if you may not see them"}
    Cluster:
      type: object
      properties:
        formed: {type: boolean, description: "False if the host belongs to no cluster; it then reports only its version"}
        cluster_id: {type: string}
        node: {type: string, nullable: true, description: The responding host}
        notice: {type: string, description: Configuration or network problem that only the responding host knows about}
        leader: {type: string, nullable: true, description: "The leader; null if none is known"}
        term: {type: integer, format: int64}
        applied_index: {type: integer, format: int64}
        lease_ms: {type: integer}
        voters: {type: integer}
        drill: {type: string, nullable: true, example: "If n1 died now, all VMs would be back after 9 s", description: "Failover time measured by [drills](how-to/updates.md#failover-drill); null if no drill has run or the cluster cannot tolerate a host failure now"}
        not_drilled: {type: array, items: {type: string}, description: Hosts that no drill has measured}
        selftest:
          type: object
          description: Summary of `GET /cluster/selftest`
          properties:
            state: {type: string, enum: [none, running, passed, failed, incomplete, cancelled], description: "`incomplete`: no check failed, but at least one could not run"}
            available: {type: boolean, description: False until all hosts run a release that has the self-test}
            unverified: {type: array, items: {type: string}, description: Hosts on which the self-test has not passed}
        updating: {type: boolean, description: A rolling update is in progress}
        update: {type: string, nullable: true, description: "Progress of the update or release upgrade, or a note that the last update was cancelled. A failed update appears in `warnings`"}
        update_times: {type: object, nullable: true, description: "The update schedule, as in `times` of `GET /updates`"}
        cut: {type: string, nullable: true, description: "Probable causes of failed links between hosts; see `GET /cluster/links`"}
        without_vote: {type: array, items: {type: string}, description: Hosts that were shut down and regain their vote when they return}
        voters_up: {type: integer}
        failures_tolerated: {type: integer, description: Number of hosts that can fail now without loss of quorum}
        ha:
          type: object
          properties:
            on: {type: boolean, description: Every running HA VM would fail over after the loss of any one host}
            why: {type: string, description: Why HA is inactive}
            why_kind: {type: string, enum: ["", quorum, fencing, placement], description: "Category of `why`"}
            losses_survived: {type: integer, description: "Number of simultaneous failures of arbitrary hosts that HA covers. At most three are simulated, and fewer with many VMs on many hosts"}
            limit: {type: string, description: "What would happen after one more host failure, such as a VM for which no host has capacity"}
            state: {type: string, enum: [active, inactive, failing_over], description: "HA as it is in effect. `inactive`: at least one HA VM would not fail over, or a host cannot be fenced"}
            summary: {type: string, description: "The reason for `state` in a few words"}
            fencing_ms: {type: integer, nullable: true, description: "Time from the failure of the slowest host to the restart of its VMs, without the guests' boot and the run time of a fence agent; null if no host can be fenced"}
            nodes:
              type: array
              description: For each host, the VMs that should run on it, and how many of them would not fail over
              items: {type: object, properties: {node: {type: string}, vms: {type: integer}, vms_unprotected: {type: integer}}}
            not_for:
              type: array
              description: Hosts whose VMs would not fail over, and individual VMs that would not
              items: {type: object, properties: {host: {type: string}, vm: {type: string}, why: {type: string}}}
        vms: {type: integer}
        vms_running: {type: integer}
        vms_unavailable: {type: integer, description: VMs that should run but are unavailable}
        vms_stopped: {type: integer}
        voters_reachable: {type: integer, description: "Voters that the responding host can connect to, itself included; also known without quorum"}
        incidents:
          type: array
          description: What is down or at risk, worst first. A host without quorum also answers
          items: {$ref: "#/components/schemas/Incident"}
        incidents_partial: {type: boolean, description: "Present while a host of an older release leads: crashed, frozen and stalled guests raise no incident"}
        backups_go: {type: boolean, description: A backup target is configured}
        version: {type: string}
        settings: {$ref: "#/components/schemas/Settings"}
        warnings: {type: array, items: {type: string}, description: "Active alerts, as text"}
        alerts:
          type: array
          description: The same alerts in structured form. Later releases may add areas and kinds
          items:
            type: object
            required: [area, kind, node, summary, text]
            properties:
              area: {type: string, enum: [auth, backup, clock, cpu, health, host, import, network, notify, placement, standby, storage, update, vm]}
              kind:
                type: string
                enum: [affinity_broken, backup_late, backup_limit, backup_state_failed, bridge_missing, certificate_expiring, certificate_renewal_failed, clock_wrong, cpu_blocks_migration, cpu_unsupported, guest_driver_faulty, guest_hung, hardware_failing,
                       host_overloaded, host_stalled, import_stalled, migration_failing, mtu_mismatch, network_unreachable,
                       pool_full, pool_nearly_full, pool_unavailable, pool_unreachable, uplink_down, encryption_failed, notify_failed, offsite_late, ransomware_suspected, replicas_differ,
                       site_awaited, split_brain, standby_late, standby_not_running, standby_start_failed, standby_test_failed, storage_failed,
                       storage_filling, storage_full, storage_locked, token_expiring, update_checks_failing, update_held, update_stopped, ups_battery_worn, ups_fault, ups_unreachable]
              node: {type: string, nullable: true, description: The affected host}
              vm: {type: string, nullable: true, description: The affected VM}
              summary: {type: string, description: "`text` without the command-line advice"}
              text: {type: string}
        cpu_model: {type: string, enum: [host, x86-64-v2, x86-64-v3, x86-64-v4], description: "CPU model of new VMs: `host`, except on mixed hardware before cluster level 3, where it is the highest baseline that all hosts support"}
        replication_encryption:
          type: object
          properties:
            state: {type: string, enum: ["off", starting, "on"], description: "With `on`, no host replicates without encryption"}
            waiting_for: {type: array, items: {type: string}, description: "Hosts that have not switched yet"}
        cpu_hidden: {type: string, description: "CPU features hidden from VMs without a CPU model because a host with the same CPU vendor lacks them; empty if none"}
        silent:
          type: array
          description: Hosts that the responding host cannot reach, with the last address tried, the duration and the error
          items: {type: object, properties: {node: {type: string}, address: {type: string}, seconds: {type: integer, format: int64}, error: {type: string}, refuses: {type: boolean, description: The host refuses connections}}}
        paths:
          type: array
          description: Pairs of hosts that cannot reach each other on one cluster network and use the other one
          items:
            type: object
            properties:
              nodes: {type: array, items: {type: string}}
              addresses: {type: array, items: {type: string}, description: "Addresses of the two hosts on the failed network, in the same order"}
              by: {type: string, description: Address of the second host that is used instead}
              since_unix_ms: {type: integer, format: int64}
              seconds: {type: integer, format: int64}
        stale: {type: boolean, description: "There is no leader, and this is the host's last known state"}
    Incident:
      type: object
      required: [kind, severity, title]
      properties:
        kind:
          type: string
          description: Later releases may add kinds
          enum: [quorum_lost, power_failure, host_down, vms_unavailable, blocks_lost, uplink_down, cluster_shutdown, host_failing, replicas_degraded, ha_inactive, backup_failed,
                 host_maintenance]
        severity: {type: string, enum: [critical, warning], description: "`critical`: service is affected. `warning`: it is at risk"}
        node: {type: string, nullable: true, description: The affected host}
        vms: {type: array, items: {type: string}, description: The first six unavailable VMs}
        vm_count: {type: integer, description: Number of unavailable VMs}
        since_unix_ms: {type: integer, format: int64, nullable: true}
        remaining_ms: {type: integer, format: int64, nullable: true, description: Expected time until the running step ends}
        title: {type: string, example: "Host n3 is not responding: 2 VMs unavailable"}
        outlook: {type: string, description: How and when the incident ends}
        impact: {type: array, items: {$ref: "#/components/schemas/IncidentLine"}}
        steps: {type: array, items: {$ref: "#/components/schemas/IncidentLine"}, description: "What the cluster does by itself, in order"}
        action: {type: string, description: What an administrator should do}
        command: {type: string, description: The CLI command for that}
    IncidentLine:
      type: object
      properties:
        state: {type: string, enum: [ok, running, waiting, warning, critical]}
        text: {type: string}
    Proof:
      type: object
      nullable: true
      properties:
        kind: {type: string, enum: [power_off, lease_watchdog, operator, host_left, unknown]}
        detail: {type: string}
        silent_ms: {type: integer, format: int64}
        lease_ms: {type: integer}
        watchdog_ms: {type: integer}
        margin_ms: {type: integer}
        judged_by: {type: string, nullable: true}
        term: {type: integer, format: int64}
    Node:
      type: object
      required: [name, id, state]
      properties:
        name: {type: string}
        id: {type: integer, format: int64}
        state: {type: string, enum: [joining, up, suspect, dead, "off", unknown], description: "`suspect`: not responding, but not yet fenced. `off`: shut down. `unknown`: there is no leader"}
        leaving: {type: boolean, description: The host is about to be powered off}
        task: {type: string, nullable: true, description: The ID of its last shutdown or reboot}
        ups_held: {type: boolean, description: "A UPS keeps the host drained. It may be powered on, although its `state` is `off`"}
        drain_problem: {type: string, nullable: true, description: Why its drain has failed or was superseded}
        drain_deadline_unix_ms: {type: integer, format: int64, nullable: true, description: When its drain fails unless it makes progress}
        vote: {type: string, enum: ["yes", leaves, "no"], description: "`leaves`: the host was shut down and is giving up its vote; keep it running until that is complete"}
        leader: {type: boolean}
        witness: {type: boolean}
        draining: {type: boolean}
        address: {type: string}
        address2: {type: string, nullable: true, description: Address on the second cluster network}
        migration_networks:
          type: array
          description: Networks on which the host receives migrations
          items:
            type: object
            properties:
              kind: {type: string, description: "`migration`, `cluster`, `storage`, `second` or `rdma`"}
              address: {type: string}
              mbits: {type: integer, description: "NIC speed; 0 if unknown"}
        api_address: {type: string}
        cpus: {type: integer}
        memory: {type: string}
        memory_bytes: {type: integer, format: int64}
        memory_used_bytes: {type: integer, format: int64, description: Memory allocated to the host's VMs}
        memory_of: {type: array, items: {type: string}, description: VMs that have migrated away and still depend on memory on this host (post-copy)}
        vms: {type: array, items: {type: string}, description: VMs assigned to the host}
        replica_moves: {type: array, items: {$ref: "#/components/schemas/ReplicaMove"}, description: "Of a single host: the moves of its own replicas, and of its VMs' replicas"}
        remaining_replicas:
          type: array
          description: "Of a single host: the replicas that a drain with `replicas` waits for"
          items:
            type: object
            properties:
              disk: {type: string}
              why: {type: string}
              stuck: {type: boolean, description: It will not move without an administrator's help}
        remaining:
          type: array
          description: VMs that keep the drain from completing; only in the response for a single host
          items:
            type: object
            properties:
              vm: {type: string}
              why: {type: string}
              stuck: {type: boolean, description: No other host can take the VM}
        updates:
          type: object
          nullable: true
          description: "[Pending updates](how-to/updates.md#see-pending-updates); null if the host has not checked yet"
          properties:
            checked_unix_ms: {type: integer, format: int64, description: "Time at which the package lists were last refreshed; 0 if never"}
            package_count: {type: integer, description: Includes packages that apt keeps back}
            security_count: {type: integer}
            packages: {type: array, items: {type: string}, description: Name and new version of the first 20 packages}
            reboot: {type: string, description: "Why the host needs a reboot; empty if it does not"}
            problem: {type: string, description: "Why the last check failed; empty if it succeeded"}
        health:
          type: object
          nullable: true
          description: "[Hardware health](how-to/monitoring.md#monitor-hardware-health); null if the host has not reported yet"
          properties:
            ailments:
              type: array
              items:
                type: object
                properties:
                  kind: {type: string, enum: [disk, wear, heat, cable, silence, array, memory, link, clock, filesystem, temperature, fan, power, pressure, deaths, kernel, pool, system]}
                  part: {type: string, description: "Name, serial number and slot of the component"}
                  text: {type: string, description: The fault}
                  advice: {type: string, description: The recommended action}
                  urgent: {type: boolean}
                  since_unix_ms: {type: integer, format: int64}
                  grade: {type: string, enum: [healthy, avoid, evacuate], description: Health grade that this warning leads to}
                  acknowledged: {type: boolean}
            unseen: {type: array, items: {type: string}, description: "Components that cannot be monitored, with the reason"}
            check_pending: {type: boolean, description: "Past errors were cleared, and the host has not reported since"}
        grade:
          type: object
          description: "[Health grade](how-to/high-availability.md#evacuate-failing-hosts-proactive-ha)"
          properties:
            name: {type: string, enum: [healthy, avoid, evacuate]}
            in_force: {type: string, enum: [healthy, avoid, evacuate], description: "The grade in effect, as limited by the cluster settings"}
            reason: {type: string, description: "Reason for the grade; empty for a healthy host"}
            since_unix_ms: {type: integer, format: int64, nullable: true}
            probation_until_unix_ms: {type: integer, format: int64, nullable: true, description: "The host was graded `evacuate`, and placement avoids it until this time"}
            evacuation: {type: string, nullable: true, description: "`waiting`, `running`, `done` or `stuck`; null unless `evacuate` is in force"}
            obstacle: {type: string, description: Why the evacuation is stuck}
            limited_by: {type: string, nullable: true, description: "The setting that limits `in_force`: `balance` or `failing_hosts`"}
        uplinks:
          type: array
          description: "Uplinks of the bridges that VMs use; see [protected networks](how-to/high-availability.md#migrate-vms-when-an-uplink-fails-protected-networks)"
          items:
            type: object
            properties:
              bridge: {type: string}
              port: {type: string}
              state: {type: string, enum: [up, unstable, down]}
        watchdog_ms: {type: integer, description: "Watchdog timeout. 0 means that no watchdog is armed, so the host cannot fence itself and its VMs wait for it to return"}
        silent_ms: {type: integer, format: int64, nullable: true, description: "Time since the leader last heard from the host; null if it has not in this term"}
        proof: {$ref: "#/components/schemas/Proof"}
        version: {type: string}
        stale: {type: boolean}
        power:
          type: object
          nullable: true
          properties:
            agent: {type: string}
            options:
              type: array
              items:
                type: object
                properties:
                  name: {type: string}
                  value: {type: string, nullable: true, description: "Null for a secret value, which is never returned"}
                  secret: {type: boolean}
            proven: {type: boolean, description: The fence agent has passed a test. An untested agent is not used}
            proven_by: {type: string, description: What the test verified}
            busy: {type: boolean, description: A requested operation is in progress}
            text: {type: string, nullable: true, description: "The operation in progress, or why the last one failed"}
    VmSpec:
      type: object
      additionalProperties: false
      required: [memory]
      properties:
        # rows of vm: written by "make openapi" from proto/spec_fields.c
        name: {$ref: "#/components/schemas/Name"}
        memory: {type: string, example: "512M", description: "memory size, such as 512M or 4G. 16M to 16T, a multiple of 4K"}
        cpus: {type: integer, minimum: 1, maximum: 64, x-default: 1, description: "number of vCPUs, 1 to 64"}
        next_memory:
          type: string
          x-default: ""
          example: "4G"
          description: >-
            new memory size, applied at the next start; the VM keeps running. After a failover the VM starts with its
            previous size. Left out: unchanged
        next_cpus:
          type: integer
          minimum: 0
          maximum: 64
          x-default: 0
          description: >-
            new number of vCPUs, applied at the next start; the VM keeps running. 0: unchanged
        kernel:
          type: string
          x-default: ""
          description: >-
            a Linux bzImage, or an ELF file with a PVH entry. Specify either kernel or firmware. Operators can specify
            only cluster images
        initrd: {type: string, x-default: "", description: "initial RAM disk for the kernel. Operators can specify only cluster images"}
        cmdline: {type: string, maxLength: 2047, x-default: "", description: "kernel arguments, such as \"console=ttyS0 root=/dev/vda\""}
        firmware:
          type: string
          x-default: ""
          description: >-
            boot from disk with SeaBIOS (Debian package seabios), OVMF (ovmf), or a firmware image file. Operators can
            specify only bios or uefi
        vars:
          type: string
          description: >-
            file or block device for the UEFI variables, created if missing. Left out: next to the first disk. For
            administrators
        secure_boot:
          type: boolean
          x-default: false
          description: >-
            enable Secure Boot with Microsoft's certificates, for Windows and the major Linux distributions. Requires
            firmware uefi. Suspend BitLocker before you change it
        secure_boot_keys:
          type: string
          enum: ["", "2011", "2023"]
          x-default: ""
          description: >-
            Microsoft's Secure Boot certificates, applied at the next start. The 2023 set includes the 2011 set. Suspend
            BitLocker before you change them: see `drover vm certificates`. Left out: unchanged; a new VM has the 2023
            set
        tpm: {type: boolean, x-default: false, description: "add a TPM 2.0, for Windows 11 and BitLocker. Requires firmware uefi"}
        tpm_id:
          type: string
          example: second
          description: >-
            identity of the TPM. With a new ID, as in a clone, the TPM is empty and BitLocker asks for its recovery key.
            Left out: generated when the VM is created
        uuid:
          type: string
          example: "3d0c1a5e-8f2b-4b6e-9d37-5a1f0c9e2b44"
          description: >-
            SMBIOS UUID, by which the guest and its licenses identify the machine. Requires a firmware. Left out:
            generated when the VM is created or cloned
        smbios:
          type: string
          x-default: ""
          example: "serial=4XK2P93"
          description: >-
            SMBIOS string that licenses may check, such as manufacturer, product, serial or oem. For several strings,
            use one line per string. Requires a firmware and machine version 5. A clone keeps all but the serial numbers
            and asset tags
        cpu_model:
          type: string
          enum: ["", x86-64-v2, x86-64-v3, x86-64-v4, host]
          x-default: ""
          description: >-
            CPU model, for live migration between different hosts. Left out: the features that all hosts with the same
            CPU vendor share when the VM starts
        cpu_weight:
          type: integer
          minimum: 0
          maximum: 10000
          x-default: 0
          description: >-
            relative CPU share on a busy host, 1 to 10000. 0: 100
        cpu_quota:
          type: integer
          minimum: 0
          maximum: 6400
          x-default: 0
          description: >-
            CPU limit, in percent of one host CPU. 0: no limit
        cpu_affinity:
          type: string
          x-default: ""
          example: "0-3,8"
          description: >-
            run only on these host CPUs, such as 0-3,8. For administrators
        start_order:
          type: integer
          minimum: 0
          maximum: 1000
          x-default: 0
          description: >-
            1 to 1000: when many VMs start at once, as after a power failure, the lowest number starts first. Later VMs
            wait until each earlier VM is ready, as shown by its `ready_port`, or else by its guest agent if it has one.
            They wait at most five minutes per start order. 0: after all others
        ha_priority:
          type: integer
          minimum: 0
          maximum: 1000
          x-default: 0
          description: >-
            1 to 1000: when a failover or a drain lacks capacity for all VMs, the lowest number is placed first. 0: its
            start order
        ready_port:
          type: integer
          minimum: 0
          maximum: 65535
          x-default: 0
          description: >-
            TCP port that accepts connections once the VM's service is ready; VMs with a higher start order wait for it.
            0: wait for the guest agent, if there is one
        description:
          type: string
          maxLength: 2047
          x-default: ""
          description: >-
            notes, such as the VM's purpose and owner: one or more lines of text
        tags:
          type: string
          x-default: ""
          example: "web,customer-a"
          description: >-
            tags for filtering: `drover vm list --tag TAG`. Lowercase letters, digits and hyphens. At most 16 tags
        no_backup: {type: boolean, x-default: false, description: "exclude from nightly backups"}
        no_balance:
          type: boolean
          x-default: false
          description: >-
            exclude from load balancing. Drains, evacuations and failovers still apply
        no_snapshots: {type: boolean, x-default: false, description: "exclude from automatic snapshots"}
        no_standby: {type: boolean, x-default: false, description: "exclude from replication to the DR site. For administrators"}
        protected: {type: boolean, x-default: false, description: "prevent deletion of the VM and its disks"}
        machine:
          type: integer
          minimum: 0
          maximum: 5
          x-default: 0
          description: >-
            machine version (the set of virtual devices), from the next start. 0: unchanged, or the newest for a new VM
        huge_pages: {type: boolean, x-default: false, description: "use huge pages that the host has reserved"}
        mergeable: {type: boolean, x-default: false, description: "share identical pages between VMs (KSM); requires raw disks"}
        prealloc: {type: boolean, x-default: false, description: "allocate all memory at start"}
        hyperv: {type: boolean, x-default: false, description: "provide Hyper-V clocks and timers instead of KVM's, for Windows"}
        clock:
          type: string
          enum: ["", utc, local]
          x-default: ""
          description: >-
            initial time of the real-time clock; use local for Windows. If the guest sets the clock, the offset persists
            across shutdowns, failovers and restores. local is the time zone of the host on which the VM first starts.
            Left out: utc
        stop_timeout:
          type: integer
          minimum: 0
          maximum: 86400
          x-default: 0
          description: >-
            time allowed for a graceful shutdown before the VM is powered off. In seconds, up to one day. Windows
            installs updates during shutdown. A guest that does not respond to the power button gets 60 s. 0: 600
        vsock_cid:
          type: integer
          minimum: 0
          maximum: 4294967294
          x-default: 0
          format: int64
          description: >-
            add a vsock device with this CID, 3 or higher. 0: none. For administrators
        on_panic:
          type: string
          enum: ["", stop, reset, pause, ignore]
          x-default: ""
          description: >-
            action after a guest kernel panic. stop: end the VMM; while the desired state is running, the VM restarts
            after 1 s, and the delay doubles up to 32 s if it crashes again soon. reset: reboot immediately. pause: keep
            the VM paused with its memory intact, also across migrations, until it is stopped, or paused and resumed.
            ignore: only log the event vm.panicked. Left out: stop
        watchdog:
          type: string
          enum: ["", default, "on", "off"]
          description: >-
            add a watchdog device, which resets a guest that has armed it and stops feeding it. At most three times an
            hour. on needs machine version 4. A new VM gets `default`: on, unless it is for Windows or has an older
            machine version. Left out: on for a new VM that is not for Windows
        heartbeat:
          type: integer
          minimum: 0
          maximum: 3600
          x-default: 0
          description: >-
            reset the guest after this long without a guest agent reply and without disk or network I/O. In seconds, 30
            to 3600. Needs machine version 4. 0: never
        screen:
          type: string
          enum: ["", "on", "off"]
          description: >-
            a display with keyboard and mouse. Left out: on for a new VM that boots from firmware and has at least 64M
            of memory
        usb:
          type: string
          x-default: ""
          example: "n1:2-1.4"
          description: >-
            pass through a USB device from any host: see `drover usb list`. At most 8. The device stays attached when
            the VM migrates. A VM that was started without USB devices needs a restart for the first one. For
            administrators
        apart_from:
          type: string
          x-default: ""
          description: >-
            run on a different host than these VMs, whenever possible. The rule also applies to the named VMs. A
            violated rule is repaired by live migration, and never keeps a VM from running
        together_with: {type: string, x-default: "", description: "run on the same host as these VMs, whenever possible"}
        hosts: {type: string, x-default: "", description: "run only on these hosts, even if the VM then cannot start"}
        not_hosts: {type: string, x-default: "", description: "never run on these hosts, even if the VM then cannot start"}
        ssh_keys:
          type: string
          x-default: ""
          description: >-
            SSH public key for logging in to a cloud image. For several keys, use one line per key
        user:
          type: string
          x-default: ""
          description: >-
            guest user for whom the SSH keys are installed. Left out: the image's default user
        user_data: {type: string, x-default: "", description: "cloud-init user data. At most 16 KiB"}
        dns: {type: string, x-default: "", example: "10.0.0.1", description: "name servers of a guest with a static IP address"}
        dns_search: {type: string, x-default: "", example: example.org, description: "search domains of a guest with a static IP address"}
        instance_id:
          type: string
          description: >-
            ID by which cloud-init recognizes a guest that it has already configured. Left out: generated when the VM is
            created
        container:
          type: boolean
          x-default: false
          description: >-
            a system container on the host's kernel, instead of a virtual machine. Cannot be changed after creation
        init:
          type: string
          maxLength: 2047
          x-default: ""
          example: "/usr/sbin/dnsmasq -k"
          description: >-
            a container's first process, with its arguments. Quotes and backslashes work as in a shell; nothing is
            expanded. Left out: the command of the OCI image, or /sbin/init
        env:
          type: string
          maxLength: 16383
          x-default: ""
          example: "TZ=Europe/Berlin"
          description: >-
            environment variable of a container's first process. For several variables, use one line per variable
        host_paths:
          type: string
          x-default: ""
          example: "/srv/media:/media:ro"
          description: >-
            mount a directory of the host in a container. At most 16. The directory must exist on every host that may
            run the container. It is not replicated or backed up. For administrators
        devices:
          type: string
          x-default: ""
          example: "/dev/net/tun"
          description: >-
            allow a container to use a character device of the host. At most 16. The device must exist on every host
            that may run the container. For administrators
        no_restart:
          type: boolean
          x-default: false
          description: >-
            never migrate a container, because a migration restarts it. While the container runs, its host cannot be
            drained or updated. Failover is not affected
        ha:
          type: boolean
          x-default: true
          description: >-
            high availability: restart the VM on another host if its host fails. The VM freezes while its host is cut
            off from quorum
        # end of rows
        disks:
          type: array
          maxItems: 16
          items:
            type: object
            additionalProperties: false
            properties:
              # rows of disk: written by "make openapi" from proto/spec_fields.c
              path:
                type: string
                description: >-
                  a file or device with the same path on every host that may run the VM, or nbd://HOST:PORT/NAME. Must
                  not contain commas. Required unless disk, size or image is set. For a CD-ROM drive it can also be an
                  image name, or empty for an empty drive. Operators can specify only images
              disk: {type: string, x-default: "", description: "name of a cluster disk, instead of a path"}
              size:
                type: string
                x-default: ""
                example: "40G"
                description: >-
                  size of a new cluster disk. The disk is named after the VM. Applying the same specification again
                  reuses the disk
              image:
                type: string
                x-default: ""
                description: >-
                  image from which a new disk is created. Also sets the size if none is specified
              copies:
                type: integer
                enum: [0, 1, 2]
                x-default: 0
                description: >-
                  number of replicas of a new disk, each on a different host. 0: two, if two hosts have disk storage
              pool:
                type: string
                x-default: ""
                description: >-
                  storage pool of a new disk. `drover disk move` changes that of an existing one. Left out: the default
                  pool
              readonly: {type: boolean, x-default: false, description: "read-only for the guest"}
              direct: {type: boolean, x-default: false, description: "bypass the host's page cache"}
              cache:
                type: string
                enum: ["", auto, writeback, writethrough]
                x-default: ""
                description: >-
                  with writeback, a replicated disk caches writes until the guest flushes them. Only for a new disk:
                  `drover disk set` changes an existing one. Left out: the cluster setting disk-cache
              format:
                type: string
                enum: ["", auto, raw, qcow2, luks, vmdk, vdi, vhdx]
                description: >-
                  file format. If omitted, it is detected at the first start and then stored. Required if the file name
                  suggests a different format than the content has
              serial:
                type: string
                maxLength: 20
                x-default: ""
                description: >-
                  serial number that the guest sees. Letters, digits, '.', '_' and '-'
              bus:
                type: string
                enum: ["", virtio, scsi, sata]
                x-default: ""
                description: >-
                  scsi is virtio-scsi; use sata for guests without virtio drivers. scsi needs machine version 5. sata
                  cannot be combined with readonly or queues. At most 6 SATA devices, including CD-ROM drives. Left out:
                  virtio
              queues:
                type: integer
                minimum: 0
                maximum: 64
                x-default: 0
                description: >-
                  number of request queues, at most one per vCPU. 0: one per vCPU, up to 8; one before machine version
                  4, and for Windows from version 5
              iops: {type: integer, minimum: 0, x-default: 0, format: int64, description: "limit in requests per second. 0: no limit"}
              bandwidth: {type: string, x-default: "", example: "20M", description: "limit in bytes per second. Left out: no limit"}
              boot:
                type: integer
                minimum: 0
                maximum: 16
                x-default: 0
                description: >-
                  position in the boot order. 0: after devices that have a position, disks before CD-ROM drives
              next_boot:
                type: integer
                minimum: 0
                maximum: 16
                x-default: 0
                description: >-
                  new position in the boot order, applied at the next start. If any disk or NIC sets it, it replaces
                  `boot` in all of them at the next start. 0: none
              key_file: {type: string, x-default: "", description: "file with the passphrase of an encrypted image. For administrators"}
              cdrom:
                type: boolean
                x-default: false
                description: >-
                  a CD-ROM drive with this image. At most 4. Only path, boot and next_boot apply
              answers:
                type: boolean
                x-default: false
                description: >-
                  for an empty CD-ROM drive: an answer disc that points Windows Setup to the virtio drivers. The drive
                  is removed once Windows is installed, that is, when the guest has shut down or its guest agent has
                  replied
              place:
                type: string
                example: "00:05.0"
                description: >-
                  PCI address, 00:01.0 to 00:1e.0. Left out: the current address, or a free one
              sector:
                type: integer
                enum: [0, 512, 4096]
                x-default: 0
                description: >-
                  sector size in bytes that the guest sees. Use 4096 for an image that was partitioned with that sector
                  size. 0: 512 for a new disk
              no_backup:
                type: boolean
                x-default: false
                description: >-
                  exclude from backups. A restore in place leaves the disk attached and unchanged. Any other restore
                  creates it empty
              mount:
                type: string
                x-default: ""
                example: "/srv"
                description: >-
                  where a container mounts the disk. Required for each disk of a container except the first, which is
                  its root file system
              vendor:
                type: string
                maxLength: 8
                x-default: ""
                description: >-
                  vendor name of a SCSI disk. Letters, digits, spaces, '.', '_' and '-'. Left out: DROVER
              product:
                type: string
                maxLength: 16
                x-default: ""
                description: >-
                  product name of a SCSI disk. Letters, digits, spaces, '.', '_' and '-'. Left out: HARDDISK
              wwn:
                type: string
                maxLength: 18
                x-default: ""
                example: "0x5000c50015ea71ac"
                description: >-
                  World Wide Name of a SCSI disk. 0x and 16 hexadecimal digits. Left out: none
              # end of rows
        nics:
          type: array
          maxItems: 8
          items:
            type: object
            additionalProperties: false
            properties:
              # rows of nic: written by "make openapi" from proto/spec_fields.c
              network:
                type: string
                maxLength: 32
                x-default: ""
                example: office
                description: >-
                  named network, instead of bridge and vlan. Operators can specify networks that are open to them. Left
                  out: none
              bridge:
                type: string
                maxLength: 15
                x-default: ""
                description: >-
                  bridge on the host. Left out: the bridge in the host's configuration. For administrators
              mac: {type: string, example: "52:54:00:12:34:56", description: "MAC address. Left out: generated by the cluster"}
              model:
                type: string
                enum: ["", virtio, e1000e]
                x-default: ""
                description: >-
                  use e1000e for guests without virtio drivers. e1000e is slower, and cannot be combined with queues,
                  mtu or vhost. Left out: virtio
              queues:
                type: integer
                minimum: 0
                maximum: 64
                x-default: 0
                description: >-
                  number of queue pairs, at most one per vCPU. 0: one per vCPU, up to 4; before machine version 4, one
              mtu: {type: integer, minimum: 0, maximum: 65535, x-default: 0, description: "1280 to 65535. 0: the MTU of the bridge"}
              bandwidth:
                type: string
                x-default: ""
                example: "20M"
                description: >-
                  limit in bytes per second, in each direction. Left out: no limit
              any_mac:
                type: boolean
                x-default: false
                description: >-
                  allow frames with other source MAC addresses. Needed for bridges and containers in the guest. For
                  administrators
              boot: {type: integer, minimum: 0, maximum: 16, x-default: 0, description: "position in the boot order. 0: none"}
              next_boot:
                type: integer
                minimum: 0
                maximum: 16
                x-default: 0
                description: >-
                  new position in the boot order, applied at the next start. 0: none
              vhost:
                type: string
                enum: ["", auto, "on", "off"]
                x-default: ""
                description: >-
                  process packets in the host kernel with vhost-net. Left out: on where supported
              offload:
                type: string
                enum: ["", "on", "off"]
                x-default: ""
                description: >-
                  use off for pfSense and other FreeBSD routers. With off, the guest computes checksums itself and
                  receives no coalesced packets. Left out: on
              acpi_slot:
                type: integer
                minimum: 0
                maximum: 65535
                x-default: 0
                description: >-
                  slot number N, after which Linux names the NIC ensN. Needs machine version 5. 0: none
              place:
                type: string
                example: "00:05.0"
                description: >-
                  PCI address, 00:01.0 to 00:1e.0. Left out: the current address, or a free one
              vlan:
                type: integer
                minimum: 0
                maximum: 4094
                x-default: 0
                description: >-
                  VLAN ID; its bridge is created on the host that runs the VM. Frames are tagged on the uplinks of the
                  bridge. 0: none. For administrators
              cluster_ports:
                type: boolean
                x-default: false
                description: >-
                  let cluster traffic pass, for a VM that routes between the hosts. For administrators
              ip:
                type: string
                x-default: ""
                example: "10.0.0.20/24"
                description: >-
                  static IPv4 address with its prefix length, or dhcp; set by cloud-init. An address that another VM has
                  on the same network is refused. Left out: DHCP on the first NIC, unless it has ip6
              gateway:
                type: string
                x-default: ""
                example: "10.0.0.1"
                description: >-
                  IPv4 default gateway. On one NIC only. It must be in the subnet of `ip`, unless that is a /32
              ip6:
                type: string
                x-default: ""
                example: "2001:db8::20/64"
                description: >-
                  static IPv6 address with its prefix length; set by cloud-init
              gateway6:
                type: string
                x-default: ""
                example: "fe80::1"
                description: >-
                  IPv6 default gateway. On one NIC only. It must be link-local or in the subnet of `ip6`, unless that is
                  a /128
              # end of rows
        revision: {type: string, pattern: "^([0-9a-f]{16})?$", description: Revision of the specification that the client read. PUT is rejected if the specification has changed since}
        start: {type: boolean, x-default: true, description: "Start the VM; only in requests"}
    LogLine:
      type: object
      properties:
        unix_ms: {type: integer, format: int64, nullable: true, description: "By the host's clock; null if the line has no date"}
        node: {type: string}
        level: {type: string, enum: [error, warning, notice, info, debug]}
        text: {type: string, description: "One line without control characters. Its wording is not a stable interface"}
    NetworkSettings:
      type: object
      additionalProperties: false
      properties:
        name: {type: string, maxLength: 32, example: office}
        bridge: {type: string, description: "Empty for each host's default bridge"}
        vlan: {type: integer, minimum: 0, maximum: 4094, description: "0 for none"}
        description: {type: string, maxLength: 200}
        operators: {type: boolean, description: "Operators may connect VMs to it"}
        check: {type: boolean, description: "Hosts probe it, and refuse migrations that would lose it. True for a new network"}
    Network:
      type: object
      properties:
        name: {type: string, maxLength: 32, example: office}
        bridge: {type: string, description: "Empty for each host's default bridge"}
        vlan: {type: integer, minimum: 0, maximum: 4094, description: "0 for none"}
        description: {type: string, maxLength: 200}
        operators: {type: boolean, description: "Operators may connect VMs to it"}
        check: {type: boolean, description: "Hosts probe it, and refuse migrations that would lose it. True for a new network"}
        vms: {type: array, items: {type: string}, description: "VMs with a NIC on its bridge and VLAN"}
        hosts:
          type: array
          items:
            type: object
            properties:
              node: {type: string}
              state: {type: string, enum: [connected, checking, unchecked, offline, no_bridge, no_uplink, isolated, split]}
              bridge: {type: string}
              uplink: {type: string}
              problem: {type: string, description: "The fault and its remedy, or empty"}
        stale: {type: boolean, description: "Absent in a list"}
    Ups:
      type: object
      properties:
        name: {type: string}
        address: {type: string, description: "`UPS@HOST[:PORT]`"}
        node: {type: string, nullable: true, description: The host to which it is attached; null for a networked UPS}
        feeds: {type: string, description: "Comma-separated hosts that it powers; empty for all"}
        shutdown_runtime_s: {type: integer, description: "On battery, Drover acts at this remaining runtime; 0 for never"}
        shutdown_charge_percent: {type: integer, description: "The same for the charge"}
        shutdown_after_s: {type: integer, description: "The same for the time on battery"}
        resume_after_s: {type: integer, description: Time on mains power before VMs start again}
        state: {type: string, enum: [online, on_battery, low, recovering, unknown], description: "`low`: VMs migrate or shut down. `recovering`: mains power is back, and VMs start soon"}
        status: {type: string, description: "NUT's `ups.status`", example: OL CHRG}
        model: {type: string}
        charge_percent: {type: integer, nullable: true}
        runtime_s: {type: integer, nullable: true}
        load_percent: {type: integer, nullable: true}
        replace_battery: {type: boolean}
        fault: {type: string, description: "Empty if there is none", example: is overloaded}
        problem: {type: string, description: Why no host can read it; empty if one can}
        read_unix_ms: {type: integer, format: int64, description: "Time of the figures, which are recorded every minute, and every 10 s during an outage"}
    Usb:
      type: object
      properties:
        device: {type: string, description: "Host and port, as in a VM's `usb` field", example: "n1:2-1.4"}
        node: {type: string, nullable: true}
        state: {type: string, enum: [free, used, waiting, missing, away], description: "`used`: attached to its VM. `waiting`: its VM is stopped or is about to attach it. `missing`: unplugged. `away`: its host is unreachable"}
        id: {type: string, description: Vendor ID and product ID, example: "0529:0001"}
        name: {type: string, description: Product name that the device reports}
        serial: {type: string}
        kind: {type: string, description: "Device class, such as card reader, storage or printer; empty if unknown"}
        vm: {type: string, nullable: true, description: VM to which the device is assigned}
    PoolSettings:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, maxLength: 16}
        kind: {type: string, enum: [replicated, ceph, nfs], description: "If omitted, it follows from `ceph` and `nfs`"}
        ceph:
          type: object
          additionalProperties: false
          required: [monitors, pool, key]
          properties:
            monitors: {type: string, example: "mon1,mon2:3300", description: "A list, or `mon_host` of ceph.conf"}
            pool: {type: string, description: The RBD pool}
            user: {type: string, description: "By default the user of a keyring with one key, or else `drover`"}
            key: {type: string, description: "The user's key or keyring, which is never returned"}
        nfs:
          type: object
          additionalProperties: false
          required: [server, path]
          properties:
            server: {type: string}
            path: {type: string}
            options: {type: string, description: Mount options, example: "vers=4.1,nconnect=4"}
    PoolChange:
      type: object
      additionalProperties: false
      properties:
        default: {type: boolean}
        ceph: {type: object, additionalProperties: false, properties: {monitors: {type: string}, key: {type: string}}}
    Pool:
      type: object
      required: [name, kind, state]
      properties:
        name: {type: string}
        id: {type: integer, format: int64, description: "0 for the built-in pool, `main`"}
        kind: {type: string, enum: [replicated, ceph, nfs]}
        default: {type: boolean, description: New disks go here unless they name another pool}
        state: {type: string, enum: [ready, empty, testing, full, degraded, unavailable]}
        problem: {type: string}
        size_bytes: {type: integer, format: int64, description: "For a replicated pool, the total of all hosts, like the next two"}
        used_bytes: {type: integer, format: int64}
        given_bytes: {type: integer, format: int64, description: Provisioned size}
        disks: {type: integer, description: Number of disks outside the recycle bin}
        fencing: {type: boolean, description: The storage rejects the writes of a failed host}
        fencing_problem: {type: string}
        hosts:
          type: array
          items:
            type: object
            properties:
              node: {type: string}
              ready: {type: boolean}
              problem: {type: string}
              size_bytes: {type: integer, format: int64}
              used_bytes: {type: integer, format: int64}
              devices: {type: array, items: {type: string}}
        ceph: {type: object, properties: {monitors: {type: string}, pool: {type: string}, user: {type: string}}}
        nfs: {type: object, properties: {server: {type: string}, path: {type: string}, options: {type: string}}}
        stale: {type: boolean}
    StoragePart:
      type: object
      description: A host's part of a named replicated pool. The fields are as in Storage
      properties:
        pool: {type: string}
        node: {type: string}
        address: {type: string}
        devices: {type: array, items: {type: string}}
        size_bytes: {type: integer, format: int64}
        given_bytes: {type: integer, format: int64}
        bin_bytes: {type: integer, format: int64}
        promise_bytes: {type: integer, format: int64}
        full_in_days: {type: integer}
        full_unix_ms: {type: integer, format: int64}
        used_bytes: {type: integer, format: int64}
        metadata_permille: {type: integer}
        sync_write_us: {type: integer}
        seen: {type: boolean}
        emptying: {type: string}
        emptied_percent: {type: integer}
        not_emptied: {type: string}
        encrypted: {type: boolean}
        locked: {type: boolean}
        problem: {type: string}
        problem_kind: {type: string, enum: ["", not_reported, disks_disabled, device_missing, locked, checking, nearly_full, other]}
    Storage:
      type: object
      properties:
        node: {type: string}
        address: {type: string, description: Address for replication traffic}
        devices: {type: array, items: {type: string}}
        size_bytes: {type: integer, format: int64}
        given_bytes: {type: integer, format: int64, description: Provisioned size of all replicas on the host}
        bin_bytes: {type: integer, format: int64, description: "Provisioned size of the replicas in the recycle bin, which are deleted when space is needed"}
        promise_bytes: {type: integer, format: int64, description: Overcommit limit for the total provisioned size}
        full_in_days: {type: integer, description: "Days until the pool is full at last week's growth rate; 0 if not soon"}
        full_unix_ms: {type: integer, format: int64, description: "Estimated time at which the pool is full; 0 if unknown or more than a year away"}
        used_bytes: {type: integer, format: int64}
        metadata_permille: {type: integer}
        sync_write_us: {type: integer, description: "Time of one durable 4 KiB write to the slowest device; 0 if not measured. Above 500, the pool is slow"}
        seen: {type: boolean, description: "The host has reported to the leader, so `used_bytes` and `metadata_permille` are valid"}
        emptying: {type: string, description: Device that is being removed}
        emptied_percent: {type: integer}
        not_emptied: {type: string, description: Why the last device removal failed}
        encrypted: {type: boolean, description: All devices of the pool are encrypted}
        locked: {type: boolean, description: The storage has not been unlocked since the host booted}
        problem: {type: string}
        problem_kind: {type: string, enum: ["", not_reported, disks_disabled, device_missing, locked, checking, nearly_full, other], description: "Category of `problem`"}
        pool: {type: string, description: "The pool that the fields above describe: `main`, unless the request has changed another"}
        pools: {type: array, items: {$ref: "#/components/schemas/StoragePart"}, description: The host's parts of named replicated pools}
    Disk:
      type: object
      required: [name, id, state]
      properties:
        name: {type: string}
        id: {type: integer, format: int64}
        size: {$ref: "#/components/schemas/Size"}
        state: {type: string, enum: [making, importing, restoring, ready, degraded, failed, lost, removing], description: "See [disk states](reference/states.md#disk-states)"}
        replica_move: {$ref: "#/components/schemas/ReplicaMove"}
        container: {type: boolean, description: Only a container can use the disk}
        pool: {type: string}
        cache: {type: string, enum: [writeback, writethrough], description: The configured cache mode}
        cache_active: {type: boolean, nullable: true, description: "The running VM has the cache, whether or not its guest uses it. Null without a report from the VM"}
        cache_possible: {type: boolean, description: "False for container disks and UEFI variable stores, and until an update has enabled write caches"}
        cache_advised: {type: boolean, description: "The disk writes through to slow storage, and `writeback` would be faster"}
        cache_note: {type: string, description: "That advice, or why an older VMM has no cache"}
        make_before_break: {type: boolean, description: "A replica that is moved stays in sync until its successor is nearly complete. False while a host runs an older release, or if the pool that would send the data is nearly full"}
        reason: {type: string, description: Why the disk is not ready}
        vm: {type: string, nullable: true}
        copies_wanted: {type: integer}
        copies:
          type: array
          items:
            type: object
            properties:
              host: {type: string}
              state: {type: string, enum: [making, copying, current, restarted, behind, filling, kept, removing], description: "See [replica states](reference/states.md#replica-states)"}
              half_filled: {type: boolean, description: "A resync is incomplete, so the replica holds a mix of old and new data"}
              kept: {type: boolean, description: "The replica may hold the only good version of a block, and is not removed"}
              why: {type: string}
              why_code: {type: string, description: "Stable code of `why`, such as `replica_new`. Empty for free text, and below cluster level 4"}
              since_unix_ms: {type: integer, format: int64}
              seen: {type: boolean, description: "The host has reported the replica to the leader, so the following fields are valid"}
              behind_bytes: {type: integer, format: int64}
              bytes_per_second: {type: integer, format: int64}
              used_bytes: {type: integer, format: int64}
              text: {type: string}
        lost_range_count: {type: integer, description: Number of lost ranges in the disk and its snapshots}
        lost_blocks:
          type: array
          description: The first 100 lost ranges
          items:
            type: object
            properties:
              offset: {type: integer, format: int64}
              bytes: {type: integer, format: int64}
              snapshot: {type: string, nullable: true, description: Null for the disk itself}
              since_unix_ms: {type: integer, format: int64}
              state: {type: string, enum: [marking, repairing, waiting, lost], description: "See [lost block states](reference/states.md#lost-block-states)"}
              advice: {type: string, description: "What happens next, or the remedy"}
        compared:
          type: object
          description: Comparison of the two replicas
          properties:
            unix_ms: {type: integer, format: int64, description: "Time of the last comparison; 0 if never"}
            differs_bytes: {type: integer, format: int64}
            under_way: {type: boolean}
            percent: {type: integer}
        created_unix_ms: {type: integer, format: int64}
        uid: {type: string, description: Identifier used in the names of the disk's volumes and devices}
        task:
          type: object
          nullable: true
          description: Task for which a host, rather than a VM, has the disk open
          properties:
            kind: {type: string, enum: [import, export, restore, move]}
            host: {type: string, nullable: true}
            permille: {type: integer}
            error: {type: string}
    BackupCopy:
      type: object
      description: An offsite backup target
      properties:
        to: {type: string}
        disk: {type: boolean, description: The target is a removable disk}
        host: {type: string, nullable: true, description: "Host to which the removable disk is connected; null if it is disconnected"}
        whole_unix_ms: {type: integer, format: int64, description: "Time at which the target last held all backups; 0 if never"}
        days: {type: integer, description: Number of days without a complete copy after which the offsite copy is overdue}
        late: {type: boolean, description: The offsite copy is overdue}
        failed_unix_ms: {type: integer, format: int64, description: "Time at which a VM's backups failed to copy; 0 if all were copied"}
        reason: {type: string, description: "Why the copy failed; empty if it succeeded"}
        backups: {type: integer, format: int64, description: Number of this cluster's backups at the target}
        asked_unix_ms: {type: integer, format: int64, description: "Time of the last manual copy request; 0 if there was none"}
        held: {type: boolean, description: "Hosts cannot delete the copies: a test deletion failed, or the disk is disconnected"}
        tried_unix_ms: {type: integer, format: int64, description: "Time of the last test deletion; 0 if there was none"}
        limit_kib: {type: integer, format: int64, description: "Bandwidth limit per second; 0 for no limit"}
        host_key: {type: string, nullable: true, description: The only host key that is accepted from the SFTP server, example: "ssh-ed25519 SHA256:..."}
    Updates:
      type: object
      properties:
        state: {type: string, enum: [none, looking, looked, updating, done, stopped]}
        reason: {type: string, nullable: true, description: Why the update stopped}
        waits_for: {type: string, nullable: true, description: The step in progress}
        begun_unix_ms: {type: integer, format: int64}
        ended_unix_ms: {type: integer, format: int64, description: "End time; 0 while the update runs, or while a host is still installing or rebooting after it stopped"}
        trouble: {type: string, nullable: true, description: "What is delaying the update, such as a failed migration. After a dry run, what would block it"}
        trial_end_unix_ms: {type: integer, format: int64, description: "Time until which a new Drover release runs on one host only; 0 if there is no trial"}
        nodes: {type: array, items: {$ref: "#/components/schemas/UpdateNode"}}
        order: {type: array, items: {type: string}, description: "Hosts that are waiting, in update order"}
        stays: {type: array, items: {type: string}, description: "After a dry run: VMs that cannot migrate off a host that would reboot, each with the reason"}
        security: {type: boolean, description: "This and the following options are as in `POST /updates`"}
        two_hosts: {type: boolean}
        stop_vms: {type: boolean}
        no_drill: {type: boolean}
        try_days: {type: integer}
        debian: {type: integer}
        command: {type: string, example: drover cluster update --security, description: Command line with these options}
        left:
          type: object
          nullable: true
          description: >-
            The last update, if it is incomplete, with the options that resume it. A dry run does not replace it, and
            `POST /updates` does not inherit its options
          properties:
            reason: {type: string}
            unix_ms: {type: integer, format: int64, description: "Time at which the update stopped; 0 while a host is still installing or rebooting"}
            by_hand: {type: boolean, description: A user cancelled the update}
            command: {type: string}
            security: {type: boolean}
            two_hosts: {type: boolean}
            stop_vms: {type: boolean}
            no_drill: {type: boolean}
            try_days: {type: integer}
            debian: {type: integer}
        drill: {type: string, nullable: true, description: "As in `GET /cluster`"}
        not_drilled: {type: array, items: {type: string}, description: "As in `GET /cluster`"}
        features_enabled: {type: boolean, description: All features of the responding host's release are enabled}
        drills:
          type: array
          description: The last 64 drills (hard resets of drained hosts), oldest first
          items:
            type: object
            properties:
              node: {$ref: "#/components/schemas/Name"}
              unix_ms: {type: integer, format: int64}
              took_ms: {type: integer, format: int64, nullable: true, description: "Time until the test VM ran on another host; null if it never did"}
        times:
          type: object
          nullable: true
          description: Schedule of automatic updates; absent if there is none
          properties:
            every: {type: string, example: saturday 02:00}
            next_unix_ms: {type: integer, format: int64, description: "0 while an unfinished trial suspends the schedule"}
            next: {type: string, example: Sat 2027-01-02 02:00 CET, description: "The next run in the leader's time zone, in which the schedule is evaluated"}
            command: {type: string}
            security: {type: boolean}
            two_hosts: {type: boolean}
            stop_vms: {type: boolean}
            no_drill: {type: boolean}
            try_days: {type: integer}
            debian: {type: integer}
    Task:
      type: object
      required: [id, kind, title, state]
      properties:
        id: {type: string, example: backup-4181, description: Stable from start to finish}
        kind: {type: string, enum: [migration, drain, backup, restore, import, resync, update, move, shutdown, restart, host_shutdown, cluster_shutdown, batch, recovery, disk_move]}
        title: {type: string, example: Back up web}
        state: {type: string, enum: [waiting, running, cancelling, completed, failed, cancelled]}
        target: {type: string, nullable: true, description: "Name of the VM, host or disk; null for the whole cluster"}
        vm: {type: string, nullable: true}
        host: {type: string, nullable: true, description: "Host that is drained, or that receives the VM or the replica"}
        disk: {type: string, nullable: true}
        user: {type: string, nullable: true, description: "Who started the task; null for the cluster itself"}
        started_unix_ms: {type: integer, format: int64, nullable: true}
        ended_unix_ms: {type: integer, format: int64, nullable: true, description: Null while the task is active}
        phase: {type: string, nullable: true, description: "Of an active shutdown, restart, recovery or batch: prepare, migrate, shutdown, power_off, act or start"}
        deadline_unix_ms: {type: integer, format: int64, nullable: true, description: "When that phase escalates or fails, or a drain without progress fails"}
        duration_ms: {type: integer, format: int64, nullable: true}
        percent: {type: integer, minimum: 0, maximum: 100, nullable: true, description: "Null if unknown, as the next two"}
        remaining_ms: {type: integer, format: int64, nullable: true}
        bytes_per_second: {type: integer, format: int64, nullable: true}
        detail: {type: string, description: "The current step, or why the task failed"}
        cancellable: {type: boolean, description: The client can cancel the task now}
        cancel_refusal: {type: string, nullable: true, description: Why it cannot}
        refused:
          type: array
          description: "Of a restore, failover or switchover of several VMs, and not in lists: the first 500 VMs that were refused"
          items: {type: object, properties: {index: {type: integer, description: "Position in the request, from 0"}, vm: {type: string}, reason: {type: string}}}
        stale: {type: boolean, description: "The responding host is not the leader, so the data may be out of date"}
    UpdateNode:
      type: object
      properties:
        node: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [looks, waits, empties, installs, installed, reboots, returns, done, stopped]}
        since_unix_ms: {type: integer, format: int64}
        package_count: {type: integer, description: Number of packages to install}
        packages: {type: array, items: {type: string}, description: Names and versions of the first 100 packages}
        reboot: {type: string, nullable: true, description: "Why a reboot is required; null if it is not"}
        may_drill: {type: boolean, description: The reboot may be replaced with a hard reset (drill)}
        kept_back: {type: boolean, description: "apt keeps back some packages, which a note lists"}
        notes: {type: array, items: {type: string}, description: Notes on the host's update}
    Import:
      type: object
      properties:
        vm: {$ref: "#/components/schemas/Name"}
        from: {type: string}
        id: {type: string, description: The VM's ID at the source}
        state: {type: string, enum: [copying, copied, stopping, last-copy, fitting, here, returning, undone, failed, over], description: "See [import states](reference/states.md#import-states)"}
        working: {type: boolean, description: A host is working on the import}
        node: {type: string, nullable: true, description: Host that works on the import}
        permille: {type: integer, description: Progress of the current step}
        left_ms: {type: integer, format: int64, description: "Estimated time left in the current step; 0 if not yet known"}
        reason: {type: string, nullable: true, description: Why the last attempt failed}
        retry: {type: string, nullable: true, enum: [finish, undo], description: Request that retries the failed step}
        begin_unix_ms: {type: integer, format: int64, description: Start time of the initial copy}
        finish_unix_ms: {type: integer, format: int64, description: "Time of the cutover; 0 if none is scheduled"}
        copied_unix_ms: {type: integer, format: int64, description: "Point in time that the last copy represents; 0 if there is no copy"}
        off_unix_ms: {type: integer, format: int64, description: "Time at which the source VM was powered off; 0 if it was not"}
        ended_unix_ms: {type: integer, format: int64, description: Time at which the cutover or rollback completed}
        again_unix_ms: {type: integer, format: int64, description: Earliest time at which a failed step is retried}
        notes: {type: array, items: {type: string}, description: Notes on the import}
    ImportMachine:
      type: object
      properties:
        id: {type: string}
        name: {type: string}
        spec: {type: object, description: "VM specification as in `POST /vms`, without disks. A container's has `container` and its disks: upload its archive, set it as the first disk's `image`, and use `POST /vms`"}
        running: {type: boolean}
        system: {type: string}
        snapshots: {type: integer}
        two_steps: {type: boolean, description: An initial copy can be made while the VM is running}
        disks:
          type: array
          items:
            type: object
            properties:
              place: {type: integer}
              name: {type: string}
              size_bytes: {type: integer, format: int64}
              data_bytes: {type: integer, format: int64, description: Allocated bytes}
              comes: {type: boolean}
              options: {type: object, description: "Disk options that keep the source's hardware, for `POST /imports`"}
        problems:
          type: array
          items:
            type: object
            properties:
              text: {type: string}
              do: {type: string, description: What to do before the import}
              stops: {type: boolean, description: The problem blocks the import}
    BackupSearch:
      type: object
      nullable: true
      description: Search for another cluster's backups; null if there is none or it succeeded
      properties:
        to: {type: string}
        reason: {type: string, nullable: true, description: "Why no backups were found; null while the search runs"}
    BackupPolicy:
      type: object
      description: Has either `vm` or `tag`. The cluster's setting applies in place of an omitted value.
      properties:
        vm: {type: string}
        tag: {type: string}
        minute: {type: integer, minimum: 0, maximum: 1439, description: Minute of the day at which backups start}
        days: {type: integer, minimum: 1, maximum: 366, description: Daily backups to keep}
        weeks: {type: integer, minimum: 1, maximum: 260, description: Weekly backups to keep}
        months: {type: integer, minimum: 1, maximum: 240, description: Monthly backups to keep}
        vm_count: {type: integer, description: "Number of VMs that it covers; ignored in a request"}
    BackupLostRange:
      type: object
      properties:
        disk: {type: integer, description: "Position among the VM's disks, from 1; 0 for the UEFI variables"}
        offset: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
    ExcludedDisk:
      type: object
      description: A disk of the VM that the backup does not contain
      properties:
        name: {type: string, description: Name or path at the time of the backup}
        size_bytes: {type: integer, format: int64, description: "Size of the empty disk that replaces it; 0 if unknown, and then a restore omits the disk"}
        attached: {type: boolean, description: "The VM has this disk or its replacement, which a restore in place leaves unchanged"}
    Backup:
      type: object
      required: [id, vm, state]
      properties:
        id: {type: integer, format: int64}
        vm: {type: string, description: Name of the VM at the time of the backup}
        vm_id: {type: integer, format: int64, description: "ID of the VM; 0 if the VM belonged to another cluster"}
        vm_deleted: {type: boolean, description: The VM was deleted. A current VM of the same name is a different VM}
        removed_unix_ms: {type: integer, format: int64, description: "Time at which a user deleted the backup, which is removed a week later; 1 for immediate removal; 0 if it is not deleted"}
        state: {type: string, enum: [waiting, running, done, failed]}
        cancelled: {type: boolean, description: The state is `failed` because a user cancelled the backup}
        reason: {type: string, description: Why the backup failed or is stalled}
        unix_ms: {type: integer, format: int64, description: Recovery point of the backup}
        ended_unix_ms: {type: integer, format: int64, description: "End time; 0 if the backup has not ended"}
        host: {type: string, nullable: true, description: Host that runs or ran the backup}
        folder: {type: string}
        percent: {type: integer}
        bytes: {type: integer, format: int64, description: Total size of the disks}
        read_bytes: {type: integer, format: int64, description: Bytes read from the disks}
        added_bytes: {type: integer, format: int64, description: Bytes added to the repository}
        excluded_disks: {type: array, items: {$ref: "#/components/schemas/ExcludedDisk"}}
        excluded_since: {type: array, items: {type: string}, description: "Disks that were excluded after the backup, which a restore in place also leaves unchanged"}
        lost_bytes: {type: integer, format: int64, description: Bytes that the disks had lost when they were backed up}
        lost_blocks: {type: array, items: {$ref: "#/components/schemas/BackupLostRange"}, description: The first 100 lost ranges}
        proof:
          type: object
          nullable: true
          description: The last restore test; null if there was none
          properties:
            state: {type: string, enum: [running, done, failed]}
            reason: {type: string, description: Why the test VM did not boot}
            unix_ms: {type: integer, format: int64}
            took_ms: {type: integer, format: int64, description: Time until the test VM's NIC sent a packet}
            store_checked: {type: boolean, description: Part of the repository was also read and verified}
    Snapshot:
      type: object
      required: [name, id, state]
      properties:
        name: {type: string}
        id: {type: integer, format: int64}
        uid: {type: string, description: Identifier used in the names of the snapshot's volumes}
        state: {type: string, enum: [taking, taken, failed, removing]}
        reason: {type: string, description: Why the snapshot failed}
        asked_unix_ms: {type: integer, format: int64}
        taken_unix_ms: {type: integer, format: int64, description: "Time of the snapshot; 0 if it has not been taken yet"}
        size: {$ref: "#/components/schemas/Size"}
        disks: {type: array, items: {type: string}}
        hosts: {type: array, items: {type: string}, description: Hosts that hold an identical copy of the snapshot}
        frozen: {type: boolean, description: The guest agent froze the file systems for the snapshot}
        before_rollback: {type: boolean, description: The cluster took it to save the data that a rollback replaced}
        tracked: {type: boolean, description: "A recovery point that was built from changed-block tracking, on the VM's host only"}
        automatic: {type: boolean, description: The snapshot was created by the schedule and expires automatically}
        present: {type: boolean, description: "The stopped VM's disks still match this snapshot, so it is kept"}
    Image:
      type: object
      required: [name, id]
      properties:
        name: {type: string}
        id: {type: integer, format: int64}
        format: {type: string, enum: [iso, kernel, archive, tar, raw, qcow2, vmdk, vpc, vhdx, vdi]}
        bytes: {type: integer, format: int64}
        disk_bytes: {type: integer, format: int64, description: "Virtual size of the disk in the image; 0 if it is not a disk image"}
        sha256: {type: string}
        hosts: {type: array, items: {type: string}, description: Hosts that store the image}
        passing: {type: boolean, description: The image is temporary and serves only one new disk}
        origin: {type: string, description: "Fingerprint of the source files, as given by the uploader"}
        label: {type: string, description: "Volume label of an ISO; empty if unknown"}
        warning: {type: string, description: "A known fault of the virtio-win drivers on this ISO; otherwise absent"}
        created_unix_ms: {type: integer, format: int64}
    Download:
      type: object
      required: [id, name, node, state, bytes, size_bytes, checked]
      properties:
        id: {type: integer, format: int64}
        name: {type: string}
        node: {type: string, nullable: true, description: Host that runs the download}
        state: {type: string, enum: [running, checking, done, failed]}
        bytes: {type: integer, format: int64, description: Bytes received}
        size_bytes: {type: integer, format: int64, description: "Total size; 0 if the server does not report it"}
        checked: {type: boolean, description: A checksum is known for the file}
        error: {type: string, description: "Why the download failed; empty if it has not"}
    Figures:
      type: object
      nullable: true
      properties:
        total_ms: {type: integer, format: int64}
        downtime_ms: {type: number}
        predicted_downtime_ms: {type: number}
        bytes_sent: {type: integer, format: int64}
        pages_sent: {type: integer, format: int64}
        pages_zero: {type: integer, format: int64}
        postcopy_pages: {type: integer, format: int64, description: "Pages sent after the guest resumed on the target; 0 until all have arrived"}
        rounds: {type: integer}
        max_downtime_ms: {type: integer, nullable: true, description: "The downtime limit. This and the next five fields are null for containers, with VMMs of 0.2.0, and until an upgrade from it is finished"}
        max_throttle_percent: {type: integer, nullable: true, description: The highest vCPU throttling}
        throttled_ms: {type: integer, format: int64, nullable: true}
        streams: {type: integer, nullable: true}
        average_bytes_per_second: {type: integer, format: int64, nullable: true, description: Throughput of the pre-copy rounds}
        frames:
          type: object
          nullable: true
          description: Network frames that reached the source after the guest had stopped there
          properties:
            forwarded: {type: integer, format: int64}
            dropped: {type: integer, format: int64}
            ongoing: {type: boolean, description: The counts are not final}
        transport: {type: string, enum: [tcp, rdma], description: "`rdma` is unencrypted"}
        encryption:
          type: object
          description: >-
            Component that encrypted each host's end of the connections (TLS 1.3). `unknown`: an agent or VMM is of an
            older release, or an upgrade is unfinished
          properties:
            source: {type: string, enum: [vmm, kernel, relay, none, unknown]}
            target: {type: string, enum: [vmm, kernel, relay, none, unknown]}
        notice: {type: string, description: How the migration deviated from the request}
        network: {type: string, enum: [cluster, migration, storage, second, rdma, unknown], description: "The [network](how-to/live-migration.md#use-a-dedicated-migration-network-vmotion-network) that carried the migration"}
        network_address: {type: string, description: "The target's IP address on that network; empty if it is unknown"}
    Settings:
      type: object
      additionalProperties: false
      properties:
        allow_unencrypted_rdma: {type: boolean, description: "Allow live migration over RDMA, which is unencrypted. Applies to VMs that are started or migrated afterwards. This and the next two settings are false by default"}
        encrypt_replication: {type: boolean, description: "Encrypt replication traffic with IPsec; `replication_encryption` of the cluster shows the progress"}
        second_factor: {type: boolean, description: Require two-factor authentication for all users}
        strict: {type: boolean, description: "Admission control: a VM starts only if it and all other VMs have the capacity to fail over after the loss of any one host (otherwise 409 `no_capacity`)"}
        heal_minutes: {type: integer, minimum: 1, maximum: 10080, description: "Time that a host must be offline before its replicas are rebuilt on other hosts; 5 by default, or 30 while a host runs an older release"}
        fill_mib_per_second: {type: integer, minimum: 0, maximum: 1024, description: "Bandwidth limit for all resyncs of a host; 0 to use the bandwidth that guests leave free"}
        disk_promise_percent: {type: integer, minimum: 100, maximum: 1000, description: "Overcommit limit: total provisioned disk size as a percentage of a host's storage; 150 by default"}
        disk_cache: {type: string, enum: [auto, writeback, writethrough], description: "Cache mode of new disks. The default, `auto`, is `writeback` if the pool of a replica is slow"}
        snapshots: {type: string, enum: [hourly, nightly, "off"], description: "Schedule of automatic VM snapshots; `nightly` by default"}
        backup_minute: {type: integer, minimum: 0, maximum: 1439, description: "Minute of the day at which the five-hour backup window opens; 0 (midnight) by default"}
        backup_days: {type: integer, minimum: 1, maximum: 366, description: "Retention: number of daily backups to keep for each VM; 7 by default"}
        backup_weeks: {type: integer, minimum: 1, maximum: 260, description: "Retention: number of weekly backups; 4 by default"}
        import_copies: {type: integer, minimum: 1, maximum: 16, description: "Maximum number of VMs that are imported concurrently; 2 by default"}
        balance: {type: string, readOnly: true, enum: [auto, suggest, "on", "off"], description: "The load balancing mode. Read-only: change it with `PUT /cluster/balance`"}
        failing_hosts: {type: string, enum: [evacuate, avoid, warn], description: "How the cluster responds to [failing hosts](how-to/high-availability.md#evacuate-failing-hosts-proactive-ha); `evacuate` by default"}
        migration_downtime_ms: {type: integer, minimum: 1, maximum: 60000, description: "Default downtime limit of all migrations; 300 by default"}
        migration_transport: {type: string, enum: [tcp, auto], description: "Default transport of all migrations; `tcp` by default"}
        migration_postcopy: {type: string, enum: [never, auto], description: "Default post-copy mode, except for VMs that leave a host that is failing or shutting down; `never` by default"}
        backup_months: {type: integer, minimum: 1, maximum: 240, description: "Retention: number of monthly backups; 12 by default"}
    Balance:
      type: object
      required: [mode, now, nodes, next, waits]
      properties:
        mode: {type: string, enum: [auto, suggest, "on", "off"]}
        now: {type: boolean, description: A manual rebalance is in progress}
        violated_rules: {type: integer, description: "Number of violated affinity rules. Unless the mode is `off`, VMs migrate to satisfy them"}
        nodes:
          type: array
          items:
            type: object
            required: [node, new, room_percent, memory_percent, cpu_percent]
            properties:
              node: {type: string}
              new: {type: boolean, description: The host has joined recently and has not received its share of the load yet}
              room_percent: {type: integer, description: Provisioned disk size as a percentage of the host's storage}
              memory_percent: {type: integer, description: Memory allocated to VMs}
              cpu_percent: {type: integer, description: Average CPU usage of the host's VMs over the last day}
              cpu_busy_percent: {type: integer, nullable: true, description: Current CPU usage of the whole host}
              memory_spare_bytes: {type: integer, format: int64, description: "Memory for new VMs, after the host's reserve and each VM's overhead"}
              pressure_percent:
                type: object
                nullable: true
                description: "The share of the time in which its VMs wait (PSI); null: the host reports none"
                required: [cpu, memory, io]
                properties:
                  cpu: {type: integer}
                  memory: {type: integer}
                  io: {type: integer}
              overloaded: {type: string, nullable: true, description: "The resource for which its VMs have waited for minutes: `cpu`, `memory` or `io`"}
              stuck: {type: boolean, description: "The host is overloaded, and no permitted migration would help"}
        relief:
          type: array
          description: The migrations that would relieve overloaded hosts now. The first one is also `next`
          items:
            type: object
            required: [vm, from, to, resource]
            properties:
              vm: {type: string}
              from: {type: string}
              to: {type: string}
              resource: {type: string, enum: [cpu, memory, io]}
        next:
          type: object
          nullable: true
          description: The most useful next step; null if there is none
          required: [what, vm, from, to]
          properties:
            what: {type: string, enum: [vm, copies], description: Whether the VM migrates or the replicas of its disks move}
            vm: {type: string}
            from: {type: string}
            to: {type: string}
        waits: {type: string, nullable: true, description: Why load balancing is waiting}
    Selftest:
      type: object
      required: [state, available, unverified, id, begun_unix_ms, ended_unix_ms, activity, reason, cpus, memory_bytes, checks]
      properties:
        state: {type: string, enum: [none, running, passed, failed, incomplete, cancelled], description: "`incomplete`: no check failed, but at least one could not run"}
        available: {type: boolean, description: False until all hosts run a release that has the self-test}
        unverified: {type: array, items: {type: string}, description: Hosts on which the self-test has not passed}
        id: {type: integer, format: int64, description: "Number that increases with each run; 0 if there was no run"}
        begun_unix_ms: {type: integer, format: int64}
        ended_unix_ms: {type: integer, format: int64, description: "End time; 0 while the self-test runs"}
        activity: {type: string, nullable: true, example: booting the guest}
        reason: {type: string, nullable: true, description: Why the run ended before its VM was removed}
        cpus: {type: integer, description: Number of vCPUs of each test VM}
        memory_bytes: {type: integer, format: int64, description: Memory of each test VM}
        checks:
          type: array
          description: The checks. Migration checks are added once a test VM has booted on every host
          items:
            type: object
            required: [kind, node, target, result, reason, kernel, duration_ms, downtime_us, bytes_per_second]
            properties:
              kind: {type: string, enum: [boot, migration, disk], description: "`disk`: a live migration with a replicated disk"}
              node: {type: string, nullable: true, description: "The host, or the source host of a migration"}
              target: {type: string, nullable: true}
              result: {type: string, enum: [pending, running, passed, failed, skipped, untested], description: "`skipped`: the check does not apply to this cluster. `untested`: the check could not run"}
              reason: {type: string, nullable: true, description: Why the check did not pass}
              reason_code: {type: string, description: "Stable code of `reason`, such as `selftest_one_host`. Empty for free text, and below cluster level 4"}
              kernel: {type: string, nullable: true, description: Kernel release that the guest booted}
              duration_ms: {type: integer, format: int64, nullable: true}
              downtime_us: {type: integer, format: int64, nullable: true, description: Downtime of the guest}
              bytes_per_second: {type: integer, format: int64, nullable: true, description: "Bytes sent, divided by the duration of the migration"}
    ReplicaMove:
      type: object
      nullable: true
      description: A replica move that is under way
      properties:
        name: {type: string, description: "The VM, or a disk that has none"}
        from: {type: string, nullable: true}
        to: {type: string, nullable: true}
        phase: {type: string, enum: [copying, switching]}
        bytes_done: {type: integer, format: int64}
        bytes_total: {type: integer, format: int64, description: 0 until the transfer has started}
        progress_percent: {type: integer}
        bytes_per_second: {type: integer, format: int64}
        remaining_ms: {type: integer, format: int64, nullable: true}
        problem: {type: string, nullable: true, description: "Why the move waits, or why its last attempt failed"}
    Migration:
      type: object
      nullable: true
      properties:
        source: {type: string, nullable: true}
        target: {type: string, nullable: true}
        epoch: {type: integer, format: int64, description: "Epoch of the VM on the target host, and of the event that reports the end of the migration"}
        phase: {type: string, enum: [moving_replicas, preparing, copying, handover, postcopy, finishing], description: "During `moving_replicas`, the progress is that of the replica move"}
        cancel_wanted: {type: boolean}
        round: {type: integer}
        bytes_total: {type: integer, format: int64}
        bytes_remaining: {type: integer, format: int64}
        progress_percent: {type: integer, description: "Share of the memory that has been transferred. Dirty pages that are sent again fill the range from 90 to 99"}
        remaining_ms: {type: integer, format: int64, nullable: true, description: "Estimated time left of the memory copy; null if not yet known"}
        bytes_per_second: {type: integer, format: int64}
        dirty_bytes_per_second: {type: integer, format: int64}
        elapsed_ms: {type: integer, format: int64}
        max_downtime_ms: {type: integer, description: The downtime limit}
        failed_address: {type: string, description: "If the migration has started over on another network: the address of the target that failed"}
        deadline_s: {type: integer}
        begun_unix_ms: {type: integer, format: int64}
        predict_only: {type: boolean}
        streams: {type: integer}
        throttle_percent: {type: integer, description: Share of time for which vCPUs with a high dirty rate are throttled}
        predicted_downtime_ms: {type: number, description: "Predicted downtime; 0 if not yet known"}
        predicted_total_ms: {type: integer, format: int64, description: "Predicted total duration; 0 if not yet known"}
        transport: {type: string, enum: [tcp, rdma]}
        notice: {type: string, description: How the migration deviates from the request}
    Vm:
      type: object
      required: [name, id, state, reason, wanted, host, epoch, since_ms, spec, migration, memory_wanted, failures, applied_index, stale]
      properties:
        name: {type: string}
        id: {type: integer, format: int64}
        state: {type: string, enum: [running, starting, paused, frozen, migrating, stopping, stopped, failed, unowned, unknown], description: "See [VM states](reference/states.md#vm-states)"}
        reason: {type: string, description: One line on why the VM is not in its desired state}
        fills_disk: {type: boolean, description: A disk is being filled from an image or a backup}
        task: {type: string, nullable: true, description: The ID of its last shutdown or restart}
        reason_kind: {type: string, enum: ["", memory, no_host, disk, devices_pending, guest_panic, guest_hung, host_unreachable, lease_lost, no_leader, import, standby, other], description: "Category of `reason`"}
        wanted: {type: string, enum: [running, paused, stopped]}
        host_warning: {type: string, description: "The VM's host is failing, or has lost an uplink that the VM uses. Absent otherwise, and in lists"}
        rule_warnings: {type: array, items: {type: string}, description: "Rules of the VM that are violated, and VMs, hosts or bridges that it names but that do not exist. Absent if there are none, and in lists"}
        host: {type: string, nullable: true, description: "Host that owns the VM and may run it; null if there is none"}
        epoch: {type: integer, format: int64, description: Number that increases with each change of owner}
        since_ms: {type: integer, format: int64, nullable: true, description: "Uptime of the VMM process; null if unknown"}
        started_unix_ms: {type: integer, format: int64, nullable: true, description: "Start time of the VM, preserved across migrations; null if it is not running or was started by an older release"}
        spec: {$ref: "#/components/schemas/VmSpec"}
        migration: {$ref: "#/components/schemas/Migration"}
        postcopy:
          type: object
          nullable: true
          description: Memory that is still on the source host after a post-copy handover
          properties:
            source: {type: string, nullable: true}
            lost: {type: boolean, description: "The source host, or the memory on it, is permanently lost"}
            interrupted: {type: boolean, description: The connection is down and is being re-established}
            bytes_remaining: {type: integer, format: int64}
        last_migration: {$ref: "#/components/schemas/Figures"}
        replica_move: {$ref: "#/components/schemas/ReplicaMove"}
        memory_wanted: {$ref: "#/components/schemas/Size"}
        guest_memory:
          type: object
          description: Memory statistics from the guest's balloon driver
          nullable: true
          properties:
            actual_bytes: {type: integer, format: int64}
            reported_bytes: {type: integer, format: int64}
            stats_age_ms: {type: integer, format: int64}
            total_bytes: {type: integer, format: int64}
            free_bytes: {type: integer, format: int64}
            available_bytes: {type: integer, format: int64}
            cache_bytes: {type: integer, format: int64}
        guest_panicked: {type: boolean, description: "The guest kernel has panicked, and the VM has not been reset since"}
        panics: {type: integer, format: int64, description: "Number of reported guest panics, counting at most one per minute"}
        guest_hung: {type: boolean, description: "The guest is hung, and is not reset because it was already reset three times within an hour"}
        hang_detection:
          type: object
          description: "Whether a hung guest would be reset. `waiting`: the guest has not started the watchdog or its agent. `unknown`: the VM is not running, or its guest has hung"
          properties:
            watchdog: {type: string, enum: ["off", unknown, waiting, armed]}
            heartbeat: {type: string, enum: ["off", unknown, waiting, armed]}
        disk_pools: {type: array, items: {type: object, properties: {disk: {type: string}, pool: {type: string}}}, description: Absent while the cluster has only one pool}
        pool_warning: {type: string, description: The protection that the VM lacks because of a pool}
        hang_resets: {type: integer, format: int64, description: Number of resets by the watchdog or the heartbeat}
        failures:
          type: array
          description: >-
            Hosts that failed to start or receive the VM. Other hosts are tried first. An entry is cleared when the VM
            runs on that host, is changed, or is started again
          items:
            type: object
            properties:
              host: {type: string}
              reason: {type: string}
              count: {type: integer, format: int64}
              unix_ms: {type: integer, format: int64, description: Time of the last failure}
        addresses: {type: array, items: {type: string}, description: "IP addresses of the guest, learned from ARP and neighbor discovery, most recent first"}
        usb: {type: string, description: USB devices in the specification that are attached to the guest}
        vmm_outdated: {type: boolean, description: "The host was updated, but the VM still runs the old drover-vmm until its next migration or start"}
        unavailable: {type: boolean, description: "The VM should run, but its host has failed, it cannot start, or it is frozen, crashed or waiting for storage"}
        ha:
          type: object
          description: "HA as it is in effect; `spec.ha` is the setting"
          properties:
            state: {type: string, enum: ["off", enabled, active, inactive], description: "`enabled`: the VM is stopped, or has no host"}
            reason: {type: string, description: "Why HA is inactive, or what a failover has to wait for"}
            reason_kind: {type: string, enum: ["", quorum, fencing, local_disk, replica, placement, late_writes, bridge, file, device, site]}
        machine: {type: integer, description: "The machine version that the VM runs with, or would start with; 0 for a container"}
        needs_restart_to_migrate: {type: boolean, description: The VM has more than 8 vCPUs and runs an older drover-vmm that would crash during a migration}
        pending_limits:
          type: array
          items: {type: string, enum: [cpu, disk, nic]}
          description: Changed limits that the running VMM cannot apply, usually because it is of an older release. A restart or migration applies them
        agent_answers: {type: boolean, description: "qemu-guest-agent in the guest has responded"}
        guest_system: {type: string, description: "Operating system that the guest agent reports; empty if unknown"}
        cpu_model: {type: string, enum: [host, x86-64-v2, x86-64-v3, x86-64-v4], description: "CPU model of the VM, from `spec` or chosen by the cluster"}
        cpu_hidden: {type: string, description: "CPU features of the current host that were hidden from the guest at its cold start; empty if none"}
        proof_index: {type: integer, format: int64, description: "Index of the `host.dead` event that released the VM from its previous host"}
        applied_index: {type: integer, format: int64, description: "Log index that the responding host had applied, for use with `GET /events`"}
        stale: {type: boolean}
    Who:
      type: object
      properties:
        name: {type: string}
        role: {type: string, enum: [viewer, operator, admin, none]}
        rights: {type: array, items: {type: object, properties: {tag: {type: string}, vm_id: {type: integer, format: int64}, role: {type: string, enum: [viewer, operator]}}}, description: "The caller's permissions, granted directly or through groups; absent if there are none, and in the response to a sign-in"}
        until_unix_ms: {type: integer, format: int64, description: Expiry time of the session}
        second_factor: {type: boolean, description: "In the response to a sign-in: repeat the request with a code. Otherwise: whether the user has two-factor authentication"}
        directory: {type: boolean, description: The directory service verifies this user's password}
        set_second_factor: {type: boolean, description: "Two-factor authentication is required: enable it, then sign in again"}
        choose_password: {type: boolean, description: "The password was a one-time password: set a new one, then sign in again"}
        node: {type: string, nullable: true, description: The responding host}
        unix_ms: {type: integer, format: int64, description: Current time on that host}
    SecondFactor:
      type: object
      properties:
        name: {type: string}
        second_factor: {type: boolean}
        spare_codes: {type: array, items: {type: string}}
        applied_index: {type: integer, format: int64}
    Acme:
      type: object
      properties:
        enabled: {type: boolean}
        busy: {type: boolean, description: A certificate is being requested}
        names: {type: string}
        email: {type: string}
        provider: {type: string}
        server: {type: string, description: "Empty for Let's Encrypt"}
        renew_unix_ms: {type: integer, format: int64, description: "Time from which the certificate is renewed; 0 if ACME is off"}
        request_error: {type: string, description: "Why the last request failed; empty if it succeeded"}
        renewal_error: {type: string, description: "Why the last request with the stored settings failed; empty if it succeeded"}
    Web:
      type: object
      properties:
        url: {type: string, description: "URL of the web UI; empty if this host does not serve it"}
        sha256: {type: string, description: "Fingerprint of the certificate, as browsers show it"}
        open: {type: boolean}
        own: {type: boolean, description: The certificate is a custom certificate}
        until_unix_ms: {type: integer, format: int64, description: "Expiry time of the certificate; 0 if it never expires"}
    User:
      type: object
      properties:
        name: {type: string}
        role: {type: string, enum: [viewer, operator, admin, none]}
        groups: {type: array, items: {type: string}}
        directory: {type: boolean, description: The directory service verifies this user's password and determines the role and groups}
        once: {type: boolean, description: The password is a one-time password}
        once_until_unix_ms: {type: integer, format: int64, description: "Expiry time of the one-time password; 0 if there is none"}
        set_unix_ms: {type: integer, format: int64}
        second_factor: {type: boolean}
        password: {type: string, description: "One-time password; only in the response that generated it"}
        applied_index: {type: integer, format: int64}
    Right:
      type: object
      description: A permission. It has exactly one of `person`, `group` and `token`.
      properties:
        tag: {type: string, description: Empty for a permission on one VM}
        vm: {type: string, description: "Current name of the VM; only for a permission on one VM, like the next two"}
        vm_id: {type: integer, format: int64}
        vm_deleted: {type: boolean, description: The VM is in the recycle bin}
        role: {type: string, enum: [viewer, operator, none]}
        person: {type: string}
        group: {type: string, description: Group name in lowercase}
        token: {type: string}
        vms: {type: array, items: {type: string}, description: "VMs that the permission covers; only in the response to a change"}
    AuditEntry:
      type: object
      properties:
        index: {type: integer, format: int64, nullable: true, description: "Log index; null for failed logins and denied requests, which are not replicated"}
        unix_ms: {type: integer, format: int64}
        last_unix_ms: {type: integer, format: int64, description: Time of the last of `count` attempts}
        count: {type: integer, format: int64}
        user: {type: string, nullable: true, description: "User, API token, `token:NAME` (a token with a user's name), `local:ACCOUNT` or `host:NAME`; null if the user is unknown, or there are several"}
        source: {type: string, nullable: true, description: "The client's IP address, or the host on which a local command ran"}
        action: {type: string, nullable: true, example: vm.delete, description: "For an event without a recorded request, the event's kind"}
        object: {type: string, nullable: true, example: vm/web}
        result: {type: string, enum: [success, failed, denied, unknown], description: "`unknown`: the client left during the operation"}
        text: {type: string}
        fields: {type: array, items: {type: string}, description: The fields of a VM's specification that the request has set or changed}
    AccessToken:
      type: object
      properties:
        name: {type: string}
        role: {type: string, enum: [viewer, operator, admin, none]}
        expires_unix_ms: {type: integer, format: int64}
        created_unix_ms: {type: integer, format: int64}
        token: {type: string, description: "The secret; only in the response that created the token"}
    Event:
      type: object
      required: [index, unix_ms, kind, text]
      properties:
        index: {type: integer, format: int64}
        unix_ms: {type: integer, format: int64}
        kind: {type: string}
        text: {type: string}
        node: {type: string, nullable: true, description: "Host name; null if the event has no host or the host was removed, in which case its ID remains"}
        vm: {type: string, nullable: true}
        node_id: {type: integer, format: int64}
        vm_id: {type: integer, format: int64}
        epoch: {type: integer, format: int64}
        by: {type: string, nullable: true, description: "User, API token or system account (`local:ACCOUNT`) that requested the change"}
        proof: {$ref: "#/components/schemas/Proof"}
        message: {type: string, nullable: true, description: "Stable identifier of the message in `text`, such as VM_STARTED; null for events from before cluster level 3"}
        arguments: {type: object, additionalProperties: true, description: "Values that appear in `text`, such as vm, host and reason. A reason that is not free text also has a stable reason_code. Empty, zero and false values are omitted. `migration.done` always has source and target, and `vm.wanted` has action"}
        prediction: {type: string, description: "Result of a `predict_only` migration; only in its `migration.aborted` event"}
