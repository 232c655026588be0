#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# isolate.sh PROGRAM [ARGUMENT...]: runs a test binary with its own processes, mounts and workspaces.
# A new embedded store records the IPs of every network namespace that it finds in /proc. Without this
# script it would also record the pods of a package that is tested at the same time.
set -euo pipefail
workspaces=/run/allod-test # fixture.WorkspaceRoot

if [ $$ != 1 ]; then
  exec unshare --mount --pid --fork --kill-child --mount-proc "$0" "$@"
fi
# The machine may have the namespaces of another suite, or of a run that was killed. The new workspaces would hide
# their mounts, and Allod refuses to guess about a hidden namespace. Some may just be removed, so a failure is no fault.
umount --all --lazy --types nsfs || :
mkdir -p $workspaces
mount -t tmpfs workspaces $workspaces
# The shell stays process 1, so that it reaps the processes whose parent a test has killed.
"$@"
exit
