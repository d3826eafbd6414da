#!/bin/bash
# record-archives.sh PROGRAM FOLDER lets a release write small archives into a new folder, and notes beside them what
# etcdctl saw at each revision. It needs etcd, etcdctl and jq on the PATH, and the ports 23790 and 23800.
. "$(dirname "$0")/recording.sh"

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
"$program" tail --archive plain --since 1 -o json >changes.jsonl
for archive in plain encrypted signed fork; do
	"$program" backups --archive $archive -o json >$archive.json
done
