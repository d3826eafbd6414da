#!/bin/bash
# index.sh MANIFEST commits a release's manifest to the krew index, which is the repository in the current folder.
# An index has one version of a plugin, so a release candidate or a fix for an older release changes nothing.
set -euo pipefail
manifest=$1 listed=plugins/etcd.yaml

version_of() { awk '$1 == "version:" { print $2; exit }' "$1"; }
version=$(version_of "$manifest")
if [[ $version != v[0-9]* ]]; then
	echo "index: $manifest has no version; pass a release's krew-manifest.yaml" >&2
	exit 2
fi
if [[ $version == *-* ]]; then
	echo "index: not changed, because $version is a release candidate"
	exit
fi
if [[ -e $listed ]] && printf '%s\n' "$version" "$(version_of $listed)" | sort --version-sort --check=quiet; then
	echo "index: not changed, because it has $(version_of $listed)"
	exit
fi

cp "$manifest" $listed # krew's search skips links
cp "$manifest" krew-manifest.yaml
git add $listed krew-manifest.yaml
git commit --quiet -m "krew: list $version" -- $listed krew-manifest.yaml
