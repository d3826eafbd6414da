#!/bin/bash
# cluster.sh shows the main job on a real Kubernetes control plane that it starts
# itself, and removes everything at the end. Called by `make demo-cluster`.
set -euo pipefail
cd "$(dirname "$0")/../.."
bin=$PWD/bin
name=demo
work=$(mktemp -d)
bold='' plain=''
if test -t 1 && test -z "${NO_COLOR:-}"; then
  bold=$'\033[1m' plain=$'\033[0m'
fi

finish() {
  code=$?
  cd "$bin/.."
  say "Clean up"
  "$bin/testcluster" down --cluster "$name"
  rm -rf "$work"
  exit "$code"
}
say() { printf '\n%s# %s%s\n' "$bold" "$*" "$plain"; }
# Prints a command as it is typed, then runs it.
run() {
  printf '\n$ %s\n' "$*"
  eval "$*"
}
# Slows down the network between two nodes. The first call builds a program from this module.
line() { (cd "$bin/.." && bin/testcluster line "$@" --cluster "$name"); }
trap finish EXIT
trap 'exit 130' INT TERM

say "Start a real control plane: kubeadm, three nodes ($(date -u +%T))"
"$bin/testcluster" up --cluster "$name" --nodes 3
PATH=$bin:$("$bin/testcluster" programs):$PATH
KUBECONFIG=$("$bin/testcluster" kubeconfig --cluster "$name")
certs=$("$bin/testcluster" certs --cluster "$name")
export KUBECONFIG
cd "$work"
ln -s "$certs" certs

say "Check etcd ($(date -u +%T))"
run kubectl etcd status

say "Delete a namespace by mistake"
run kubectl create namespace shop
run kubectl create secret generic password -n shop --from-literal=password=demo
uid=$(kubectl get secret password -n shop -o 'jsonpath={.metadata.uid}')
run kubectl delete namespace shop

say "Bring it back, without a backup"
run kubectl etcd undelete namespace/shop --yes --wait 0
run kubectl get secrets -n shop
test "$(kubectl get secret password -n shop -o 'jsonpath={.metadata.uid}')" = "$uid"

say "Overwrite a setting by mistake, and undo that action"
run kubectl create configmap settings -n shop --from-literal=color=green
run kubectl patch configmap settings -n shop -p "'{\"data\":{\"color\":\"red\"}}'"
run kubectl etcd history -n shop
run kubectl etcd undo "$(kubectl etcd history -n shop -o 'jsonpath={.actions[0].id}')" --yes
test "$(kubectl get configmap settings -n shop -o 'jsonpath={.data.color}')" = green

say "Move node2 away by 120 ms, and ask which timeouts fit"
line node0 node2 --rtt 120ms
line node1 node2 --rtt 120ms
run kubectl etcd tune --suggest --relay | tee advice
grep -Eq 'heartbeat-interval[^0-9]+100[^0-9]+1[2-9][0-9]\b' advice
line node0 node2
line node1 node2

say "Back up continuously, into a folder that all nodes share"
run kubectl etcd agent install "$work/archive" --yes

say "Take a snapshot"
run kubectl create configmap precious --from-literal=worth=everything
run export ETCDCTL_CACERT=certs/ca.crt ETCDCTL_CERT=certs/client.crt ETCDCTL_KEY=certs/client.key
run kubectl etcd backup -f snapshot.db

say "Make more mistakes"
run kubectl delete configmap precious
run kubectl create configmap mistake

say "Take the whole cluster back to the snapshot"
run kubectl etcd recover snapshot.db --yes

say "The mistakes are undone ($(date -u +%T))"
run kubectl get configmaps
kubectl get configmap precious >/dev/null
if kubectl get configmap mistake >/dev/null 2>&1; then
  echo "error: the mistake is still there" >&2
  exit 1
fi

say "The continuous backup has gone on by itself"
for _ in $(seq 30); do
  kubectl etcd agent status >/dev/null 2>&1 && break
  sleep 2
done
run kubectl etcd agent status
run kubectl etcd status
