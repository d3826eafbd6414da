#!/bin/bash
# guest.sh runs in the virtual machine of vm.sh, which is switched off when it ends. Its arguments are the parts to run:
#
#   cluster  the test cluster works on cgroup v2, and recover works there without systemd
#   node     the machine itself becomes a control plane node
#   unit     after node: recover runs as a unit of systemd
#   service  after node: etcd becomes a service, which recover stops and starts on a whole system
set -euo pipefail
export HOME=/root KUBECTL_ETCD_CACHE=/cache KUBECTL_ETCD_HELPERS=/usr/local/bin
kubernetes=$(echo /cache/bin/k8s-*)
PATH=$PATH:$kubernetes
cd /root

say() { echo "--- $*"; }

# within SECONDS COMMAND… repeats a command until it succeeds.
within() {
	local end=$((SECONDS + $1))
	shift
	until "$@" >/tmp/last 2>&1; do
		if ((SECONDS > end)); then
			echo "error: still fails: $*" && cat /tmp/last
			ps -e -o etime,time,comm --sort -time | sed 8q
			return 1
		fi
		sleep 5
	done
}

# goes_back takes a backup, changes the cluster, and recovers the backup.
goes_back() {
	kubectl create configmap before
	within 300 kubectl etcd backup -f snapshot.db --yes --timeout 60s
	kubectl delete configmap before
	kubectl create configmap after
	kubectl etcd recover snapshot.db --yes --give-up-after 20m
	kubectl get configmap before
	test -z "$(kubectl get configmap after --ignore-not-found)"
	rm snapshot.db
}

cluster() {
	say "the test cluster starts"
	testcluster up --nodes 1
	local certs group=/sys/fs/cgroup/kubectl-etcd-dev-node0
	certs=$(testcluster certs)
	KUBECONFIG=$(testcluster kubeconfig)
	export KUBECONFIG ETCDCTL_CACERT=$certs/ca.crt ETCDCTL_CERT=$certs/client.crt ETCDCTL_KEY=$certs/client.key
	within 300 kubectl etcd status --timeout 60s

	say "a node freezes and thaws"
	testcluster freeze node0
	within 60 grep -x 'frozen 1' $group/cgroup.events
	testcluster thaw node0
	within 60 grep -x 'frozen 0' $group/cgroup.events

	say "recover outlives its pod without systemd"
	goes_back

	say "the test cluster leaves nothing behind"
	testcluster down
	test ! -e $group
	test -z "$(ps -e -o comm= | grep -xE 'etcd|kubelet|containerd')"
}

# node makes this machine the node that kubeadm has created for the test cluster.
node() {
	say "kubelet and containerd run as units"
	local debian
	debian=$(echo /cache/bin/debian-*)
	hostname node0
	ip address add 10.250.0.1/32 dev lo
	ip link add eth0 type veth peer name other
	ip address add 10.250.0.10/24 dev eth0
	ip link set other up
	ip link set eth0 up
	ip route add default dev eth0
	cp --archive /cache/baked/1-*/node0/{etc/kubernetes,var/lib} --target-directory /tmp
	mv /tmp/kubernetes /etc
	mv /tmp/lib/* /var/lib
	cp --archive --link /cache/containerd/*/ /var/lib/containerd
	cp --archive --link "$debian"/usr/bin/c* "$debian"/usr/sbin/runc /usr/local/bin
	sed -i 's/^cgroupDriver: .*/cgroupDriver: systemd/' /var/lib/kubelet/config.yaml
	# Emulation on a slow machine can't keep up with the test cluster's short timings, the probes' limits, or an election.
	sed -i '/^crashLoopBackOff:/,+1d; /^syncFrequency:/d; /^fileCheckFrequency:/d' /var/lib/kubelet/config.yaml
	sed -i '/--request-timeout=/d; s/periodSeconds: 1$/&0/; s/failureThreshold: 8$/&0/; s/--leader-elect=true/--leader-elect=false/' /etc/kubernetes/manifests/*.yaml
	mkdir -p /etc/containerd /etc/cni/net.d
	echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}' \
		>/etc/cni/net.d/10-pods.conflist
	cat >/etc/containerd/config.toml <<-CONFIG
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "registry.k8s.io/pause:$(basename /cache/bin/pause-* | cut -d- -f2)"
		  disable_apparmor = true
		  cni.bin_dir = "$debian/usr/lib/cni"
		  containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", options = {SystemdCgroup = true}}
	CONFIG
	systemd-run --unit containerd --service-type notify -p Delegate=yes -p KillMode=process -p TimeoutStartSec=5m containerd
	systemd-run --unit kubelet -p Restart=always "$kubernetes/kubelet" --node-ip 10.250.0.10 \
		--kubeconfig /etc/kubernetes/kubelet.conf --config /var/lib/kubelet/config.yaml
	local pki=/etc/kubernetes/pki/etcd
	export KUBECONFIG=/etc/kubernetes/admin.conf ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/healthcheck-client.crt ETCDCTL_KEY=$pki/healthcheck-client.key
	within 900 kubectl get --raw /readyz
	within 600 kubectl exec -n kube-system etcd-node0 -- etcdctl version
	within 600 kubectl wait --for=condition=Ready pods --all -n kube-system
}

unit() {
	say "recover runs as a unit"
	goes_back
	journalctl --no-pager _PID=1 | grep 'Started .*kubectl etcd recover'
	within 300 sh -c '! systemctl list-units --all | grep "kubectl etcd recover"'
}

# service moves etcd out of its pod. The test cluster has the real systemd too, but without D-Bus, Debian's own units and
# the kubelet's cgroup driver for it.
service() {
	say "etcd runs as a service"
	mv /etc/kubernetes/manifests/etcd.yaml /root
	within 600 sh -c '! pgrep -x etcd'
	sed -n 's/^ *- --//p' etcd.yaml |
		awk -F= '{name = toupper($1); gsub("-", "_", name); print "ETCD_" name substr($0, length($1) + 1)}' >/etc/etcd.env
	printf '%s\n' '[Service]' Type=notify EnvironmentFile=/etc/etcd.env "ExecStart=$kubernetes/etcd" Restart=always TimeoutStartSec=5m \
		'[Install]' WantedBy=multi-user.target >/etc/systemd/system/etcd.service
	systemctl enable --now etcd
	unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
	within 900 kubectl get --raw /readyz
	within 600 sh -c 'kubectl get pods -n kube-system -o name >/tmp/pods && ! grep etcd-node0 /tmp/pods'
	within 300 kubectl etcd status --on-node --timeout 60s
	within 600 kubectl etcd status --yes --timeout 60s

	say "recover stops and starts the service, and leaves its unit as it was"
	local before
	before=$(systemctl show --value --property InvocationID etcd)
	kubectl delete configmap before --ignore-not-found
	goes_back
	systemctl is-active etcd
	test "$(systemctl show --value --property InvocationID etcd)" != "$before"
	test -z "$(systemctl show --value --property DropInPaths etcd)"
}

test "$(stat --file-system --format %T /sys/fs/cgroup)" = cgroup2fs
systemctl start basic.target dbus.service
modprobe --all overlay bridge veth
echo "127.0.0.1 localhost" >/etc/hosts # an installer writes it, debootstrap does not, and containerd copies it into each pod
say "$(uname -sr), $(systemctl --version | sed -n 1p), cgroup v2"
for part in "$@"; do
	"$part"
done
echo "guest.sh: passed in $SECONDS s"
