# What a release consists of; make release runs it, without network and publishing nothing.
# VERSION, RELAY_IMAGE, IMAGE_TAR, CHART, COMMIT_TIME and COMMIT_DATE come from test/release/release.sh.
version: 2
project_name: kubectl-etcd

builds:
  - main: ./cmd/kubectl-etcd
    binary: kubectl-etcd
    env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags: ["-s -w -X github.com/kubectl-etcd/kubectl-etcd/pkg/cmd.version={{ .Env.VERSION }} -X github.com/kubectl-etcd/kubectl-etcd/pkg/cmd.relayImage={{ .Env.RELAY_IMAGE }}"]
    goos: [linux, darwin, windows]
    goarch: [amd64, arm64]
    mod_timestamp: "{{ .Env.COMMIT_TIME }}" # the same commit gives the same bytes

archives:
  - name_template: "{{ .ProjectName }}_{{ .Env.VERSION }}_{{ .Os }}_{{ .Arch }}"
    format_overrides:
      - goos: windows
        formats: [zip]
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .Env.COMMIT_DATE }}"}
    files: # krew wants the licence in it
      - {src: LICENSE, info: {owner: root, group: root, mode: 0644, mtime: "{{ .Env.COMMIT_DATE }}"}}

sboms:
  - artifacts: binary
    documents: ["{{ .ProjectName }}_{{ .Env.VERSION }}_{{ .Os }}_{{ .Arch }}.cdx.json"]
    cmd: cyclonedx-gomod # first on PATH, as test/release/sbom pins it
    args: [bin, -json, -noserial, -notimestamp, -output, "$document", "$artifact"]

checksum:
  name_template: checksums.txt
  extra_files:
    - {glob: "{{ .Env.IMAGE_TAR }}"}
    - {glob: "{{ .Env.CHART }}"}

snapshot:
  version_template: '{{ trimprefix .Env.VERSION "v" }}'

krews:
  - name: etcd
    url_template: "https://github.com/kubectl-etcd/kubectl-etcd/releases/download/{{ .Env.VERSION }}/{{ .ArtifactName }}"
    homepage: https://github.com/kubectl-etcd/kubectl-etcd
    short_description: Look after the etcd behind a control plane
    description: |
      Finds the etcd members of a control plane through the kubeconfig, reaches them
      by port-forward, and says how they are: members, quorum, space, latency. It
      measures round trips and disks and suggests the timeouts, backs up every
      change, encrypted, into a folder or an object store, restores any captured
      moment and proves the result, and keeps space and members in order. With no
      API server left it works on a control plane node by itself.
    caveats: |
      Managed clouds (EKS, GKE, AKS and others) hide their etcd: there is nothing
      to reach there. Reading etcd's data needs a client certificate of etcd, or the
      right to run a short-lived pod on a control plane node.
      Completion: kubectl etcd completion install

changelog: {disable: true}
release: {disable: true}
