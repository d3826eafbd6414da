#!/bin/bash
# record-rollouts.sh SOURCE FOLDER lets the code of 55795600, in the folder SOURCE, do three restarts of tune --apply with
# a simulated etcd, and copies the state that it leaves on a node into a new folder. It needs go, and Linux' namespaces.
set -euo pipefail
source=$(realpath "${1:?name the source of the release}")
mkdir "${2:?name a new folder}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

recorder=$(realpath "$(dirname "$0")/testdata/record_rollouts.go.txt")
echo "{\"Replace\": {\"$source/internal/rollout/record_test.go\": \"$recorder\"}}" >"$work/overlay.json"
go -C "$source" test -c -overlay "$work/overlay.json" -o "$work/record" ./internal/rollout
cd "$2"
# The state has a fixed path, so the recorder gets an empty /var/lib of its own.
unshare --map-root-user --mount --net sh -c 'mount -t tmpfs none /var/lib && exec "$0" -test.run TestRecord' "$work/record"
