#!/bin/bash
# record-agent.sh PROGRAM FOLDER lets a release's agent write a signed and indexed archive into a new folder. It keeps the
# agent's notes while it writes, and after it has stopped. It needs etcd, etcdctl, curl and jq on the PATH, and the ports
# 23790, 23800 and 23810.
. "$(dirname "$0")/recording.sh"

recipient=$("$program" keygen -f archive-key.txt -o 'jsonpath={.recipient}')
"$program" keygen --signing -f "$work/sign-key" -o 'jsonpath={.writer}' >writer.pub

start "$work/data"
etcdctl put /registry/namespaces/kube-system \
	'{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":"00000000-0000-4000-8000-000000000001"}}'
configmap settings 1
KUBECTL_ETCD_AGENT_POD=agent-0 KUBECTL_ETCD_AGENT_NODE=node0 \
	"$program" agent run --agent-port 23810 --flush 1s --keep-all -o json \
	--endpoints $ETCDCTL_ENDPOINTS --archive-name test --archive indexed --recipient "$recipient" \
	--sign-key "$work/sign-key" >"$work/indexed.log" &
agent=$!
await grep -q '"event":"base"' "$work/indexed.log"
# Each change gets a segment of its own, so the index can rule some out.
for change in "settings 2" "prices 1" "settings 3" "prices 2"; do
	configmap $change
	stored indexed
done
states 3 >states.jsonl

curl -fsS -X POST http://127.0.0.1:23810/prove
await grep -rq '"passed"' indexed/test/main/agents
mkdir -p writing/test/main
cp -r indexed/test/main/agents writing/test/main
stop $agent

"$program" verify --deep --archive indexed --identity archive-key.txt --trusted-writer writer.pub
"$program" backups --archive indexed -o json >indexed.json
