#!/bin/bash
# record-source.sh SOURCE PACKAGE FOLDER [RELEASE] adds a test from testdata/recorders to a package of a release, and lets it
# write into a folder. SOURCE has the release's code and its name. With RELEASE, the test is that of an earlier release. It
# needs go, ip, and Linux' namespaces.
set -euo pipefail
source=$(realpath "${1:?name the source of the release}")
package=${2:?name a package, such as pkg/recover}
mkdir -p "${3:?name a folder}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

recorder=$(realpath -e "$(dirname "$0")/testdata/recorders/${4:-$(basename "$source")}/$(basename "$package").go.txt")
echo "{\"Replace\": {\"$source/$package/recorder_test.go\": \"$recorder\"}}" >"$work/overlay.json"
go -C "$source" test -c -vet=off -overlay "$work/overlay.json" -o "$work/record" "./$package"
cd "$3"
# Some files have a fixed path, so the recorder gets an empty /var/lib of its own. Its network has only loopback.
unshare --map-root-user --mount --net sh -c \
	'mount -t tmpfs none /var/lib && ip link set lo up && TMPDIR=/var/lib exec "$0" -test.run "^TestRecord$" -test.timeout 5m' "$work/record"
