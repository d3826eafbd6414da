version: "2"
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errcheck
    - errorlint
    - forbidigo
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unparam
    - unused
  settings:
    forbidigo:
      forbid:
        - pattern: ^fmt\.Print.*$
          msg: only render prints, and to the streams it was given
        - pattern: ^os\.Exit$
          msg: only main ends the process
        - pattern: ^init$
    govet:
      settings:
        printf:
          funcs: [github.com/kubectl-etcd/kubectl-etcd/pkg/command.Textf] # and what calls it
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: [disableChecksOnVariables, disableChecksOnConstants]
        - name: package-comments
        - name: context-as-argument
        - name: error-strings
        - name: error-naming
        - name: receiver-naming
        - name: unexported-return
    # Who may import whom: design table "packages". Each rule names what a package
    # must NOT import of the heavy or layered things.
    depguard:
      rules:
        engines-know-no-cli:
          files: ["**/pkg/**", "**/internal/**", "!**/pkg/cmd/**", "!**/internal/cli/**", "!**/test/**"]
          deny:
            - pkg: github.com/spf13/cobra
              desc: flags are parsed below internal/cli
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/cmd
              desc: nothing goes back up the chain
            - pkg: github.com/kubectl-etcd/kubectl-etcd/internal/cli
              desc: nothing goes back up the chain
        commands-share-through-cli:
          list-mode: lax
          files: ["**/internal/cli/**", "!**/internal/cli/agentcmd/**", "!**/internal/cli/clitest/**", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/internal/cli/
              desc: what two groups of commands need belongs in cli, views or an engine
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/internal/cli/views
        agent-is-backup-in-a-pod:
          list-mode: lax
          files: ["**/internal/cli/agentcmd/**", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/internal/cli/
              desc: what two groups of commands need belongs in cli, views or an engine
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/internal/cli/views
            - github.com/kubectl-etcd/kubectl-etcd/internal/cli/backupcmd
        only-cmd-connects:
          files: ["**/pkg/**", "**/internal/**", "!**/pkg/cmd/**", "!**/internal/cli/**", "!**/internal/facts/**", "!**/pkg/connect/**", "!**/test/**"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/connect
              desc: engines get open members, and look for none
        connect-only-connects:
          list-mode: lax # what is not denied may be imported
          files: ["**/pkg/connect/**", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg
              desc: what is done with a member is not connect's
            - pkg: github.com/spf13/pflag
              desc: flags are parsed below internal/cli
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command
            - github.com/kubectl-etcd/kubectl-etcd/pkg/discover
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd
            - github.com/kubectl-etcd/kubectl-etcd/pkg/relay
            - github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot
            - github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel
        only-render-styles:
          files: ["**/pkg/**", "**/internal/**", "!**/pkg/cmd/**", "!**/internal/cli/**", "!**/pkg/render/**", "!**/test/**"]
          deny:
            - pkg: github.com/charmbracelet/lipgloss
              desc: styling is render's
            - pkg: github.com/cheggaaa/pb/v3
              desc: progress is render's
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/render
              desc: engines return values
        only-restore-has-the-server:
          files: ["**/pkg/**", "**/internal/**", "!$test", "!**/pkg/restore/**", "!**/pkg/etcd/etcdtest/**"]
          deny:
            - pkg: go.etcd.io/etcd/server/v3
              desc: in shipped code only restore may import the server
            - pkg: go.etcd.io/etcd/etcdutl/v3
              desc: in shipped code only restore may import etcdutl
            - pkg: go.etcd.io/bbolt
              desc: restore writes databases; snapshot reads them, without bbolt
        etcd-knows-no-kubernetes:
          files: ["**/pkg/etcd/**", "**/pkg/capture/**", "**/pkg/store/**", "**/pkg/backup/**", "**/pkg/restore/**", "**/pkg/snapshot/**", "**/pkg/render/**", "**/pkg/health/**", "**/pkg/maintain/**", "**/internal/top/**", "!$test"]
          deny:
            - pkg: k8s.io/client-go
              desc: Kubernetes ends at connect
            - pkg: k8s.io/api/ # with the slash: k8s.io/apimachinery is render's, for -o
              desc: Kubernetes ends at connect
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel
              desc: etcd takes a Dial func
        only-health-knows-pods: # its checks judge discover's Pod and APIServer, which are plain data
          files: ["**/pkg/etcd/**", "**/pkg/capture/**", "**/pkg/store/**", "**/pkg/backup/**", "**/pkg/restore/**", "**/pkg/render/**", "**/pkg/maintain/**", "**/internal/top/**", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/discover
              desc: etcd takes a Dial func
        durable-knows-only-files:
          list-mode: lax
          files: ["**/pkg/durable/**", "!$test"]
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/internal/base/partial
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd
              desc: durable makes files for anybody
            - pkg: go.etcd.io
              desc: durable knows files, not what is in them
            - pkg: k8s.io
              desc: durable knows files, not what is in them
        snapshot-reads-alone: # so that every package may use it
          list-mode: strict
          files: ["**/pkg/snapshot/**", "!$test"]
          allow:
            - $gostd
            - go.etcd.io/etcd/api/v3
            - golang.org/x/sync/errgroup
            - google.golang.org/protobuf
            - github.com/kubectl-etcd/kubectl-etcd/internal/base/pipeline
            - github.com/kubectl-etcd/kubectl-etcd/internal/base/warning
            - github.com/kubectl-etcd/kubectl-etcd/internal/restore/overlay
            - github.com/kubectl-etcd/kubectl-etcd/internal/restore/pages
            - github.com/kubectl-etcd/kubectl-etcd/pkg/durable
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd
            - github.com/kubectl-etcd/kubectl-etcd/pkg/segment
            - github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile
        below-snapshot: # what they import, every user of snapshot imports
          list-mode: strict
          files: ["**/internal/base/partial/**", "**/internal/base/pipeline/**", "**/internal/restore/overlay/**", "**/internal/restore/pages/**", "**/pkg/tmpfile/**", "!$test"]
          allow:
            - $gostd
            - golang.org/x/sync/errgroup
            - golang.org/x/sys
            - github.com/klauspost/compress/s2
            - github.com/kubectl-etcd/kubectl-etcd/internal/base/partial
            - github.com/kubectl-etcd/kubectl-etcd/internal/base/pipeline
            - github.com/kubectl-etcd/kubectl-etcd/pkg/durable
            - github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile
        segment-is-pure:
          list-mode: strict
          files: ["**/pkg/segment/**", "!$test"]
          allow:
            - $gostd
            - github.com/klauspost/compress/zstd
        gcs-is-a-driver: # of a bucket; what is in it store knows
          list-mode: strict
          files: ["**/pkg/store/gcs/**", "!$test"]
          allow:
            - $gostd
            - cloud.google.com/go/auth
            - github.com/googleapis/gax-go/v2$
            - gocloud.dev/blob$
            - gocloud.dev/blob/driver$
            - gocloud.dev/gcerrors
            - google.golang.org/api/googleapi$
            - google.golang.org/api/option$
            - google.golang.org/api/storage/v1$
        only-our-gcs: # Google's full client is too large for a release: pkg/store/gcs has the numbers
          files: ["**"]
          deny:
            - pkg: gocloud.dev/blob/gcsblob
              desc: gs:// is pkg/store/gcs's
            - pkg: cloud.google.com/go/storage
              desc: gs:// is pkg/store/gcs's
        only-groups-that-are-asked: # the whole clientset is 9 MB of the binary
          files: ["**/pkg/**", "**/internal/**", "!$test", "!**/test/**"]
          deny:
            - pkg: k8s.io/client-go/kubernetes$
              desc: take the group's client, k8s.io/client-go/kubernetes/typed/…
        registry-is-pure:
          list-mode: strict
          files: ["**/pkg/registry/**", "!$test"]
          allow:
            - $gostd
            - golang.org/x/crypto/nacl/secretbox
            - google.golang.org/protobuf/encoding/protowire
            - k8s.io/apimachinery
            - k8s.io/client-go/kubernetes/scheme
            - github.com/kubectl-etcd/kubectl-etcd/internal/base/safeyaml
        tune-is-pure: # the measuring is given to it as funcs; advice comes of what they say alone
          list-mode: strict
          files: ["**/pkg/tune/**", "!$test"]
          allow:
            - $gostd
            - github.com/kubectl-etcd/kubectl-etcd/internal/etcd/quota
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd
        kubernetes-knows-no-etcd:
          files: ["**/pkg/discover/**", "**/pkg/tunnel/**", "**/pkg/relay/**", "!$test"]
          deny:
            - pkg: go.etcd.io/etcd
              desc: discover, tunnel and relay know pods, not etcd
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/etcd
              desc: discover, tunnel and relay know pods, not etcd
  exclusions:
    rules:
      - path: _test\.go
        linters: [unparam, bodyclose]
      - path: (_test|etcdtest/.*)\.go
        linters: [errcheck]
        source: \bClose\(\)
      - path: (/main|/main_test|/harness_test|/script_test|/release_test)\.go
        linters: [forbidigo]
        text: only main ends the process
formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/kubectl-etcd/kubectl-etcd]
