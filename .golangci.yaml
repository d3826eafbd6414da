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
    # Who may import whom: the layers of docs/architecture.md from the bottom, and then the heavy libraries.
    depguard:
      rules:
        ground:
          list-mode: lax
          files:
            - "**/pkg/command/*.go"
            - "**/pkg/command/hint/*.go"
            - "**/pkg/command/rerun/*.go"
            - "**/pkg/deadline/*.go"
            - "**/pkg/distro/*.go"
            - "**/pkg/durable/*.go"
            - "**/pkg/errno/*.go"
            - "**/pkg/input/*.go"
            - "**/pkg/logs/*.go"
            - "**/pkg/parallel/*.go"
            - "**/pkg/yamltext/*.go"
            - "**/pkg/warning/*.go"
            - "**/pkg/render/*.go"
            - "!$test"
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/
              desc: imports only go down the layers of docs/architecture.md
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/deadline$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/distro$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/durable$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/errno$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/input$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/logs$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/parallel$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/yamltext$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/warning$
        data:
          list-mode: lax
          files:
            - "**/pkg/etcd/*.go"
            - "**/pkg/etcd/hashes/*.go"
            - "**/pkg/etcd/lock/*.go"
            - "**/pkg/registry/*.go"
            - "**/pkg/segment/*.go"
            - "**/pkg/snapshot/*.go"
            - "**/pkg/store/*.go"
            - "!$test"
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/
              desc: imports only go down the layers of docs/architecture.md
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/deadline$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/distro$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/durable$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/errno$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/input$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/logs$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/parallel$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/yamltext$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/registry$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/segment$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/store$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/warning$
        machines:
          list-mode: lax
          files: ["**/pkg/discover/*.go", "**/pkg/node/*.go", "**/pkg/node/files/*.go", "**/pkg/relay/*.go", "**/pkg/tunnel/*.go", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/
              desc: imports only go down the layers of docs/architecture.md
            - pkg: go.etcd.io/etcd
              desc: they know pods and nodes, not etcd's API
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/deadline$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/discover$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/distro$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/durable$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/errno$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/input$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/node$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/node/files$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/logs$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/parallel$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/yamltext$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/registry$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/relay$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/store$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/warning$
        features:
          list-mode: lax
          files: ["**/pkg/**", "!**/pkg/cmd/**", "!**/pkg/connect/**", "!**/pkg/health/collect/**", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/connect
              desc: engines get open members, and look for none
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect
              desc: engines get what was observed
        only-recover-recovers:
          list-mode: lax
          files: ["**/pkg/maintain/replace/*.go", "**/pkg/node/check/*.go", "**/pkg/tune/rollout/*.go", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/recover
              desc: what they need to know of a node is in node/check
        connect-only-connects:
          list-mode: lax
          files: ["**/pkg/connect/*.go", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/
              desc: what is done with a member is not connect's
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/advice$ # for the words of a hint
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/deadline$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/discover$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/distro$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/durable$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/errno$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/input$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/node$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/node/check$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/node/files$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/parallel$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/yamltext$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/registry$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/relay$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/segment$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/store$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/warning$
        engines-know-no-commands:
          list-mode: lax
          files: ["**/pkg/**", "!**/pkg/cmd/**", "!**/pkg/render/**"]
          deny:
            - pkg: github.com/spf13/cobra
              desc: flags are parsed below pkg/cmd
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/cmd
              desc: nothing goes back up
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/render
              desc: engines return values
            - pkg: github.com/charmbracelet/lipgloss
              desc: styling is render's
            - pkg: github.com/cheggaaa/pb/v3
              desc: progress is render's
        commands-share-through-cli:
          list-mode: lax
          files:
            - "**/pkg/cmd/backup/*.go"
            - "**/pkg/cmd/cli/*.go"
            - "**/pkg/cmd/inspect/*.go"
            - "**/pkg/cmd/maintain/*.go"
            - "**/pkg/cmd/past/*.go"
            - "**/pkg/cmd/restore/*.go"
            - "!$test"
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/cmd
              desc: what two groups of commands need belongs in cli or an engine
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli$
        agent-is-backup-in-a-pod:
          list-mode: lax
          files: ["**/pkg/cmd/agent/*.go", "!$test"]
          deny:
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/cmd
              desc: what two groups of commands need belongs in cli or an engine
          allow:
            - github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli$
        only-restore-has-the-server:
          list-mode: lax
          files: ["**/pkg/**", "!$test", "!**/pkg/restore/**", "!**/pkg/etcd/etcdtest/**"]
          deny:
            - pkg: go.etcd.io/etcd/server/v3
              desc: in shipped code only restore may import the server
            - pkg: go.etcd.io/etcd/etcdutl/v3
              desc: in shipped code only restore may import etcdutl
            - pkg: go.etcd.io/bbolt
              desc: restore writes databases; snapshot reads them, without bbolt
        no-calls-to-kubernetes:
          list-mode: lax
          files:
            - "**/pkg/backup/*.go"
            - "**/pkg/health/*.go"
            - "**/pkg/health/evidence/*.go"
            - "**/pkg/maintain/*.go"
            - "**/pkg/render/*.go"
            - "**/pkg/restore/*.go"
            - "**/pkg/snapshot/*.go"
            - "**/pkg/store/*.go"
            - "**/pkg/top/*.go"
            - "**/pkg/tune/*.go"
            - "!$test"
          deny:
            - pkg: k8s.io/client-go
              desc: Kubernetes ends at connect
            - pkg: github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel
              desc: etcd takes a Dial func
        durable-knows-only-files:
          list-mode: strict
          files: ["**/pkg/durable/*.go", "!$test"]
          allow:
            - $gostd
            - golang.org/x/sync/errgroup
            - golang.org/x/sys
        segment-is-pure:
          list-mode: strict
          files: ["**/pkg/segment/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/klauspost/compress/zstd
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint$
        tune-is-pure: # the measuring is given to it as funcs
          list-mode: strict
          files: ["**/pkg/tune/*.go", "!$test"]
          allow:
            - $gostd
            - github.com/kubectl-etcd/kubectl-etcd/pkg/etcd$
            - github.com/kubectl-etcd/kubectl-etcd/pkg/deadline$ # for the words of durations
        only-groups-that-are-asked: # the whole clientset is 9 MB of the binary
          files: ["**/pkg/**", "!$test", "!**/test/**"]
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
            - github.com/kubectl-etcd/kubectl-etcd/pkg/command # with hint and rerun
            - github.com/kubectl-etcd/kubectl-etcd/pkg/input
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
