#!/bin/bash
# pack.sh OS ARCH PROGRAM FOLDER compresses a build for Linux into FOLDER, with the name and in the form in which the
# program looks for it beside itself, and sends it to a node. It ignores other builds.
set -euo pipefail
if [[ $1 == linux ]]; then
	mkdir -p "$4"
	gzip -n <"$3" >"$4/linux-$2-kubectl-etcd.gz"
fi
