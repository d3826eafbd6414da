//go:build linux

package lab

import "github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"

// serviceScript is the systemctl of a node with a service. It is a script because recover calls it many times a second. As
// with Type=notify, start waits until the service is ready or has failed. Without a quorum, that is for ever.
const serviceScript = `#!/bin/sh
verb= unit= block=yes
for arg; do
	case $arg in
	--no-block) block= ;;
	-*) ;;
	*) if [ -z "$verb" ]; then verb=$arg; else unit=${arg%.service}; fi ;;
	esac
done
switch=` + judge.ActiveUnits + `/$unit file=` + units + `/$unit.service

look() {
	Wanted=false Ready=false MainPID=0 Invocation= Failures=0
	[ -e "` + states + `/$unit" ] && . "` + states + `/$unit"
	if [ -e "$switch" ]; then
		if $Ready; then state=active; else state=activating; fi
	elif $Wanted || [ "$MainPID" != 0 ]; then state=deactivating
	else state=inactive; fi
}
start() {
	failures=$Failures
	: >"$switch"
	while look; [ "$block" ] && [ $state = activating ]; do
		[ "$Failures" = "$failures" ] || { echo "Job for $unit.service failed because the control process exited with error code." >&2; exit 1; }
		sleep 0.2
	done
}
stop() {
	rm -f "$switch"
	while look; [ "$1" ] && [ $state = deactivating ]; do sleep 0.1; done
}

look
[ -e "$file" ] && load=loaded || load=not-found
case $verb/$unit/$load in
daemon-reload/* | reset-failed/*) ;;
*start/kubelet/* | status/kubelet/* | is-active/kubelet/*) [ -e ` + kubeletConfigFile + ` ] ;;
show/*) printf '%s\n' LoadState=$load ActiveState=$state MainPID=$MainPID InvocationID=$Invocation User=root ;;
is-active/* | status/*) echo $state; [ $state = active ] || exit 3 ;;
*/not-found) echo "Unit $unit.service not found." >&2; exit 5 ;;
start/*) start ;;
stop/*) stop $block ;;
restart/*) stop wait; start ;;
cat/*) cat "$file" ;;
*) echo "the lab's systemctl has no verb $verb" >&2; exit 1 ;;
esac
`

// systemdRunScript starts a command that outlives its caller.
const systemdRunScript = `#!/bin/sh
while case $1 in -*) true ;; *) false ;; esac; do shift; done
setsid "$@" </dev/null >/dev/null 2>&1 &
`
