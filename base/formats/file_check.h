/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the leader asks a host whether it can open files. The body of an ApiForward has an entry on each line: one of the
 * letters below, and a path. The host passes the entries to `drover-vmm check-files`, because a file server may hang.
 * An answer with FILE_CHECK_HTTP_UNUSABLE has the body "PATH: CAUSE", or none if the host cannot tell. A restart goes
 * ahead if the VM's own host cannot tell, but counts on another host only after the status 200.
 */
#ifndef DROVER_BASE_FORMATS_FILE_CHECK_H
#define DROVER_BASE_FORMATS_FILE_CHECK_H

#define FILE_CHECK_VERB          "check-files" /* also the request's path, which no client can send */
#define FILE_CHECK_EXIT_UNUSABLE 3
#define FILE_CHECK_HTTP_UNUSABLE 424u

#define FILE_CHECK_EXISTS 'e'
#define FILE_CHECK_READ   'r'
#define FILE_CHECK_WRITE  'w'

#endif
