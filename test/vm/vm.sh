#!/bin/bash
# vm.sh boots this machine's release of Debian, with systemd and cgroup v2, in qemu, and runs guest.sh there.
# The virtual machine has no network. Called by `make test-vm`.
#
# Arguments: the parts of guest.sh to run; by default all.
set -euo pipefail
cd "$(dirname "$0")/../.."
cache=${KUBECTL_ETCD_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kubectl-etcd}
# shellcheck source=/dev/null
. /etc/os-release

if [ "$ID $(uname -m) $(id -u)" != "debian x86_64 0" ]; then
	echo "error: run this as root on Debian for amd64" >&2
	exit 1
fi
if ! command -v qemu-system-x86_64 debootstrap mke2fs | sed -n 3p | grep -q .; then
	apt-get update
	apt-get install --yes --no-install-recommends qemu-system-x86 debootstrap e2fsprogs
fi

system=$cache/vm/$VERSION_CODENAME
if [ ! -d "$system" ]; then
	echo "installing Debian $VERSION_CODENAME for the virtual machine (once)"
	rm -rf "$system.building"
	mkdir -p "$system.building"
	debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,udev,kmod,linux-image-cloud-amd64,iproute2,procps,openssh-client \
		"$VERSION_CODENAME" "$system.building" >/dev/null
	mv "$system.building" "$system"
fi
# Emulation is slow, so everything is built out here.
bin/testcluster prepare --nodes 1

work=$(mktemp -d "$cache/vm/run-XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
root=$work/root
cp --archive --link "$system" "$root"
mkdir "$root/cache"
(cd "$cache" && cp --archive --link --parents bin/k8s-* bin/debian-* bin/pause-* containerd/* baked/1-* "$root/cache")
cp bin/testcluster bin/kubectl-etcd test/vm/guest.sh "$root/usr/local/bin"
CGO_ENABLED=0 go build -o "$root/usr/local/bin" ./test/cluster/cmd/apibalancer
ln -s /bin/false "$root/usr/local/bin/gcc" # a cluster asks for it, but pause is compiled already
mke2fs -q -t ext4 -d "$root" "$work/disk" 8G

timeout --foreground 120m qemu-system-x86_64 -accel tcg,thread=multi,tb-size=1024 -cpu max -smp 2 -m 6G \
	-nic none -display none -monitor none -serial stdio -no-reboot \
	-drive "file=$work/disk,format=raw,if=virtio,cache=unsafe" \
	-kernel "$(echo "$system"/boot/vmlinuz-*)" -initrd "$(echo "$system"/boot/initrd.img-*)" \
	-append "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off systemd.run=\"/usr/local/bin/guest.sh ${*:-cluster node unit service}\"" \
	</dev/null | tee "$work/console"
grep -q 'guest.sh: passed' "$work/console"
