#!/bin/bash
# chart.sh VERSION IMAGE FOLDER packages the Helm chart into FOLDER, with IMAGE as its default, and prints the
# file's path. With the same SOURCE_DATE_EPOCH, the file is the same.
set -euo pipefail
version=$1 image=$2 folder=$(realpath -m "$3")
cd "$(dirname "$0")/../.."

helm=$PWD/bin/tools/helm
CGO_ENABLED=0 go -C test/cluster/tools/helm build -trimpath -o "$helm" helm.sh/helm/v4/cmd/helm

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -r charts/kubectl-etcd-agent "$copy/chart"
sed -i "s|^  kubectl-etcd.dev/image: \"\"\$|  kubectl-etcd.dev/image: \"$image\"|" "$copy/chart/Chart.yaml"
grep -qF "$image" "$copy/chart/Chart.yaml"
"$helm" package "$copy/chart" --version "${version#v}" --app-version "$version" --destination "$folder" >&2
echo "$folder/kubectl-etcd-agent-${version#v}.tgz"
