#!/bin/sh
# Starts the command in its arguments, so that it outlives the SSH session or the pod that runs this. $0 describes it.

as_unit() {
	systemd-run --quiet --collect --description="$0" "$@"
}

# If the kernel kills a child for lack of memory, systemd would stop the command too. Before version 243 it
# doesn't do that, and rejects the setting.
if [ -d /run/systemd/system ] && { as_unit --property=OOMPolicy=continue "$@" || as_unit "$@"; }; then
	exit
fi

# All processes in a pod's control groups end with the pod, so move to those of process 1. 0 means the writer.
while IFS=: read -r _ controllers path; do
	for hierarchy in "${controllers#name=}" "${controllers:-unified}"; do
		if [ -e "/sys/fs/cgroup/$hierarchy$path/cgroup.procs" ]; then
			echo 0 >"/sys/fs/cgroup/$hierarchy$path/cgroup.procs"
		fi
	done
done </proc/1/cgroup
setsid "$@" </dev/null >/dev/null 2>&1 &
