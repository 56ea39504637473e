# SPDX-License-Identifier: Apache-2.0
"""The documentation that all modules share."""


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  url:
    description:
      - URLs of one or more hosts, such as C(https://10.0.0.1:7443). The first host that accepts a connection is used.
      - Defaults to the environment variable C(DROVER_URL). Without a URL, the module must run as root on a host of the cluster.
    type: list
    elements: str
  token:
    description: API token from C(drover token add), required with I(url). Defaults to the environment variable C(DROVER_TOKEN).
    type: str
  ca_path:
    description:
      - CA certificate that signed the hosts' certificates, usually a copy of the cluster's C(ca.pem).
      - Defaults to the environment variable C(DROVER_CA), and otherwise to the CAs that the system trusts.
    type: path
  socket:
    description: Socket of droverd, used without I(url). Defaults to the environment variable C(DROVER_SOCKET).
    type: path
    default: /run/drover/api.sock
  timeout:
    description: Seconds to wait until the cluster has completed the change. After a timeout, the cluster keeps working on it.
    type: int
    default: 900
attributes:
  check_mode:
    description: Reports changes without making them. An object that an earlier task would create causes only a warning.
    support: full
  diff_mode:
    description: Shows the changed values, but no secrets.
    support: full
author: Drover
"""
