#!/bin/bash
# record-archives.sh PROGRAM FOLDER lets a release write small archives into a new folder, and notes beside them what
# etcdctl saw at each revision. It needs etcd, etcdctl and jq on the PATH, and the ports 23790 and 23800.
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

recipient=$("$program" keygen -f archive-key.txt -o 'jsonpath={.recipient}')
"$program" keygen --signing -f "$work/sign-key" -o 'jsonpath={.writer}' >writer.pub

start "$work/first"
etcdctl put /registry/namespaces/kube-system \
	'{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":"00000000-0000-4000-8000-000000000001"}}'
configmap settings 1
configmap settings 2
stop $etcd
cp -r "$work/first" "$work/second"
start "$work/first"
writers=()
follow plain --no-encryption
follow encrypted --recipient "$recipient"
follow signed --recipient "$recipient" --sign-key "$work/sign-key"
follow fork --recipient "$recipient"
configmap prices 1
etcdctl put /registry/events/shop/started event --lease "$(etcdctl lease grant 3600 | cut -d' ' -f2)"
printf '\0\377\r\n' | etcdctl put $'binary\377'
stored plain encrypted signed fork
printf '\nput a 1\nput empty ""\ndel /registry/configmaps/shop/prices\n\n\n' | etcdctl txn
configmap settings 3
etcdctl del a
stored plain encrypted signed fork
states 2 >states.jsonl
# After a compaction, the writers store etcd's hash. They ignore one that comes before their first check.
sleep 35
etcdctl compact "$(revision)" --physical
for archive in plain encrypted signed fork; do await grep -q '"event":"attested"' "$work/$archive.log"; done
configmap settings 4
stored plain encrypted signed fork
stop "${writers[@]}"
states "$(revision)" >>states.jsonl
stop $etcd

# The cluster goes back to the copy of its data, and uses the same revisions for other changes.
start "$work/second"
configmap settings forked
writers=()
follow fork --recipient "$recipient"
configmap other 1
etcdctl del /registry/configmaps/shop/settings
stored fork
stop "${writers[@]}"
states 5 >states-after-fork.jsonl

"$program" verify --archive signed --identity archive-key.txt --trusted-writer writer.pub --deep
"$program" tail --archive plain --from 1 -o json >changes.jsonl
for archive in plain encrypted signed fork; do
	"$program" backups --archive $archive -o json >$archive.json
done
