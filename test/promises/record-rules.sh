#!/bin/bash
# record-rules.sh PROGRAM FOLDER lets a release write an archive with a record and an inventory into a new folder.
# It needs etcd, etcdctl and jq on the PATH, and the ports 23790 and 23800.
. "$(dirname "$0")/recording.sh"

old=$("$program" keygen -f "$work/old-key.txt" -o 'jsonpath={.recipient}')
recipient=$("$program" keygen -f archive-key.txt -o 'jsonpath={.recipient}')
"$program" keygen --signing -f "$work/sign-key" -o 'jsonpath={.writer}' >writer.pub
backup() {
	"$program" backup --endpoints $ETCDCTL_ENDPOINTS --archive recorded --archive-name test --scratch-dir "$work" \
		--sign-key "$work/sign-key" --recipient "$recipient" "$@"
}

start "$work/data"
etcdctl put /registry/namespaces/kube-system \
	'{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":"00000000-0000-4000-8000-000000000001"}}'
backup --recipient "$old" --keep-monthly 12
configmap settings 1
backup --drop-recipient "$old" --keep-within 48h
"$program" backups --archive recorded -o json | jq '.items[0].record' >record.json
