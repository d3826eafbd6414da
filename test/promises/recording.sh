#!/bin/bash
# recording.sh has what the scripts share that let a release write archives. Their arguments are PROGRAM and FOLDER.
set -euo pipefail
program=$(realpath "${1:?name the program of the release}")
mkdir "${2:?name a new folder}"
cd "$2"
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
export KUBECONFIG=$work/none ETCDCTL_ENDPOINTS=http://127.0.0.1:23790
peer=http://127.0.0.1:23800

await() {
	for _ in $(seq 300); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.2
	done
	echo "gave up waiting for: $*" >&2
	return 1
}

start() {
	etcd --name node0 --data-dir "$1" --log-level fatal --initial-cluster node0=$peer \
		--listen-peer-urls $peer --initial-advertise-peer-urls $peer \
		--listen-client-urls $ETCDCTL_ENDPOINTS --advertise-client-urls $ETCDCTL_ENDPOINTS &
	etcd=$!
	await etcdctl endpoint health
}

stop() {
	kill "$@"
	wait "$@" || true
}

revision() { etcdctl get x -w json | jq .header.revision; }

# follow ARCHIVE FLAGS starts a continuous backup, and waits for its base.
follow() {
	"$program" backup --follow --flush 1s --keep-all -o json --endpoints $ETCDCTL_ENDPOINTS --archive-name test \
		--archive "$@" >"$work/$1.log" &
	writers+=($!)
	await grep -q '"event":"base"' "$work/$1.log"
}

# stored ARCHIVE... waits until these have etcd's last revision.
stored() {
	for archive; do await grep -q "\"event\":\"segment\".*\"last\":$(revision)," "$work/$archive.log"; done
}

# states FIRST prints a line with all keys for each revision from FIRST on. jq would round the IDs of leases.
states() {
	for r in $(seq "$1" "$(revision)"); do
		etcdctl get "" --from-key --rev "$r" -w json | sed -E 's/"lease":([0-9]+)/"lease":"\1"/g' | jq -c "{revision: $r, kvs}"
	done
}

configmap() {
	etcdctl put "/registry/configmaps/shop/$1" \
		"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"$1\",\"namespace\":\"shop\"},\"data\":{\"v\":\"$2\"}}"
}
