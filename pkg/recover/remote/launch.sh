#!/bin/sh
# Runs the job in this folder, so that it outlives the SSH session or the pod that started it.
cd "$(dirname "$0")" || exit

if [ "$1" = detached ]; then
	# The program exits with 0 once it has saved its result. Otherwise it was killed, and goes on where it was.
	for _ in $(seq 20); do
		../kubectl-etcd recover serve '{"Op":"work"}' >/dev/null 2>stderr && exit
		sleep 1
	done
	echo "{\"Error\":\"the program keeps failing on $(uname -n): see $PWD/stderr there\"}" >result
	exit
fi

as_unit() {
	systemd-run --quiet --collect --description="kubectl etcd recover" "$@" /bin/sh "$0" detached
}

# If the kernel kills the program for lack of memory, systemd would stop the loop above too. Before version 243 it
# doesn't do that, and rejects the setting.
if [ -d /run/systemd/system ] && { as_unit --property=OOMPolicy=continue || as_unit; }; then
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
setsid /bin/sh "$0" detached </dev/null >/dev/null 2>&1 &
