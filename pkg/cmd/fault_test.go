package cmd

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/archive/protection"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/dial"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/input"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/safeyaml"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/wait"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster/recording"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/split"
	"github.com/kubectl-etcd/kubectl-etcd/internal/maintain/lock"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/native"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/unpack"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/checks"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/machines"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/planning"
	"github.com/kubectl-etcd/kubectl-etcd/internal/top"
	"github.com/kubectl-etcd/kubectl-etcd/internal/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/internal/undelete/accident"
	"github.com/kubectl-etcd/kubectl-etcd/internal/undelete/bringback"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// sentinels are all errors of ours that a user may see, by package and name.
var sentinels = map[string]error{
	"backup.ErrQuota": backup.ErrQuota, "backup.ErrStalled": backup.ErrStalled, "backup.ErrNoMember": backup.ErrNoMember, "backup.ErrWrite": backup.ErrWrite,
	"backup.ErrBaseNeeded": backup.ErrBaseNeeded, "backup.ErrSpoolFull": backup.ErrSpoolFull,
	"backup.ErrAuthority": backup.ErrAuthority, "split.ErrApart": split.ErrApart,
	"capture.ErrFork": capture.ErrFork, "capture.ErrCompacted": capture.ErrCompacted, "capture.ErrFarBehind": capture.ErrFarBehind,
	"capture.ErrEventsWithheld": capture.ErrEventsWithheld, "capture.ErrDisagree": capture.ErrDisagree,
	"connect.ErrSearch": connect.ErrSearch, "connect.ErrNeedsCertificate": connect.ErrNeedsCertificate, "connect.ErrNodeCertificates": connect.ErrNodeCertificates,
	"connect.ErrNeedsRoot": connect.ErrNeedsRoot, "connect.ErrNodeFiles": connect.ErrNodeFiles, "connect.ErrHelperImage": connect.ErrHelperImage,
	"connect.ErrNeedsPods": connect.ErrNeedsPods, "connect.ErrPodless": connect.ErrPodless,
	"discover.ErrNoCredentials": discover.ErrNoCredentials,
	"etcd.ErrNoPage":            etcd.ErrNoPage, "etcd.ErrIncomplete": etcd.ErrIncomplete, "etcd.ErrHashMismatch": etcd.ErrHashMismatch,
	"etcd.ErrServerName": etcd.ErrServerName, "etcd.ErrUntrusted": etcd.ErrUntrusted, "etcd.ErrExpired": etcd.ErrExpired,
	"etcd.ErrClientCert": etcd.ErrClientCert, "etcd.ErrPermission": etcd.ErrPermission, "etcd.ErrLogin": etcd.ErrLogin,
	"maintain.ErrUnready": maintain.ErrUnready, "maintain.ErrFull": maintain.ErrFull, "maintain.ErrLocked": maintain.ErrLocked, "maintain.ErrNoClock": maintain.ErrNoClock, "maintain.ErrNoMember": maintain.ErrNoMember,
	"past.ErrForgotten": past.ErrForgotten, "past.ErrTooMany": past.ErrTooMany, "past.ErrNotDeleted": past.ErrNotDeleted, "past.ErrNoClock": past.ErrNoClock, "past.ErrNoPrefix": past.ErrNoPrefix,
	"undelete.ErrTerminating": undelete.ErrTerminating, "undelete.ErrOtherCluster": undelete.ErrOtherCluster, "undelete.ErrGone": undelete.ErrGone, "undelete.ErrCollector": undelete.ErrCollector,
	"recover.ErrUnsupported": recover.ErrUnsupported, "recover.ErrOther": recover.ErrOther, "recover.ErrQuorum": recover.ErrQuorum,
	"recover.ErrRefused": recover.ErrRefused, "recover.ErrReturned": recover.ErrReturned, "recover.ErrLate": recover.ErrLate, "recover.ErrUndone": recover.ErrUndone,
	"recover.ErrPartial": recover.ErrPartial, "remote.ErrNoData": remote.ErrNoData, "checks.ErrNoData": checks.ErrNoData,
	"recover.ErrNoOldData": recover.ErrNoOldData, "remote.ErrCorrupt": remote.ErrCorrupt, "remote.ErrNodes": remote.ErrNodes, "remote.ErrUnknown": remote.ErrUnknown,
	"registry.ErrEncrypted": registry.ErrEncrypted, "registry.ErrDamaged": registry.ErrDamaged,
	"registry.ErrUnknownFormat": registry.ErrUnknownFormat,
	"registry.ErrNoKeys":        registry.ErrNoKeys, "etcd.ErrTooLarge": etcd.ErrTooLarge,
	"relay.ErrForeign": relay.ErrForeign, "relay.ErrTarget": relay.ErrTarget, "relay.ErrMember": relay.ErrMember,
	"relay.ErrNotStarted": relay.ErrNotStarted, "relay.ErrClosed": relay.ErrClosed, "relay.ErrLate": relay.ErrLate,
	"restore.ErrExists":   restore.ErrExists,
	"restore.ErrNoMember": restore.ErrNoMember, "restore.ErrMembers": restore.ErrMembers, "restore.ErrNoSpace": restore.ErrNoSpace,
	"restore.ErrHash": restore.ErrHash, "restore.ErrRunning": restore.ErrRunning, "restore.ErrNoLog": restore.ErrNoLog,
	"restore.ErrGap": restore.ErrGap, "restore.ErrFork": restore.ErrFork, "restore.ErrNotCaptured": restore.ErrNotCaptured, "restore.ErrClocks": restore.ErrClocks,
	"segment.ErrDamaged": segment.ErrDamaged, "segment.ErrVersion": segment.ErrVersion, "segment.ErrTooLarge": segment.ErrTooLarge, "segment.ErrTimeBack": segment.ErrTimeBack,
	"snapshot.ErrNotSnapshot": snapshot.ErrNotSnapshot, "snapshot.ErrNoChecksum": snapshot.ErrNoChecksum, "snapshot.ErrDamaged": snapshot.ErrDamaged, "snapshot.ErrOutside": snapshot.ErrOutside,
	"store.ErrDamaged": store.ErrDamaged, "store.ErrExists": store.ErrExists, "store.ErrNotFound": store.ErrNotFound, "store.ErrSealed": store.ErrSealed,
	"store.ErrOtherCluster": store.ErrOtherCluster, "store.ErrLocation": store.ErrLocation, "store.ErrKeys": store.ErrKeys,
	"store.ErrOrigin": store.ErrOrigin, "store.ErrGap": store.ErrGap, "store.ErrNoBase": store.ErrNoBase,
	"store.ErrUnreachable": store.ErrUnreachable, "store.ErrUnavailable": store.ErrUnavailable, "store.ErrNotStore": store.ErrNotStore, "store.ErrNoBucket": store.ErrNoBucket,
	"store.ErrRegion": store.ErrRegion, "store.ErrPathStyle": store.ErrPathStyle, "store.ErrPlainHTTP": store.ErrPlainHTTP, "store.ErrUnknownCA": store.ErrUnknownCA,
	"store.ErrServerName": store.ErrServerName, "store.ErrExpired": store.ErrExpired, "store.ErrCA": store.ErrCA, "store.ErrClock": store.ErrClock,
	"store.ErrDenied": store.ErrDenied, "store.ErrWrongKeys": store.ErrWrongKeys, "store.ErrNoKeys": store.ErrNoKeys, "store.ErrNoStaticKeys": store.ErrNoStaticKeys,
	"agent.ErrHelm": agent.ErrHelm, "agent.ErrNoNode": agent.ErrNoNode, "agent.ErrExpiringKeys": agent.ErrExpiringKeys,
	"agent.ErrFolderNode": agent.ErrFolderNode, "agent.ErrNotStarted": agent.ErrNotStarted, "agent.ErrNotReadBack": agent.ErrNotReadBack,
	"recover.ErrAlone": recover.ErrAlone, "recover.ErrNotAllBack": recover.ErrNotAllBack, "recover.ErrKubelet": recover.ErrKubelet, "recover.ErrNotReady": recover.ErrNotReady,
	"remote.ErrNotLost": remote.ErrNotLost, "maintain.ErrSameName": maintain.ErrSameName, "maintain.ErrNoList": maintain.ErrNoList,
	"registry.ErrKMS": registry.ErrKMS, "snapshot.ErrGzip": snapshot.ErrGzip, "restore.ErrNoScratchSpace": restore.ErrNoScratchSpace, "restore.ErrAfterLatest": restore.ErrAfterLatest,
	"store.ErrIdentity": store.ErrIdentity, "store.ErrTrustedWriter": store.ErrTrustedWriter, "store.ErrSigner": store.ErrSigner,
	"source.ErrNoTimes": source.ErrNoTimes, "source.ErrNoChanges": source.ErrNoChanges, "source.ErrNoScratch": source.ErrNoScratch,
	"source.ErrSigned": source.ErrSigned, "protection.ErrNotSigning": protection.ErrNotSigning,
	"protection.ErrNotEncrypting": protection.ErrNotEncrypting,
	"source.ErrNoSigner":          source.ErrNoSigner, "source.ErrNoLocation": source.ErrNoLocation, "planning.ErrGivenUp": planning.ErrGivenUp,
	"wait.ErrSilent": wait.ErrSilent, "nodeprogram.ErrBuild": nodeprogram.ErrBuild, "nodeprogram.ErrDynamic": nodeprogram.ErrDynamic,
	"cli.ErrLive": cli.ErrLive, "cli.ErrNoVoter": cli.ErrNoVoter, "cli.ErrCancelled": cli.ErrCancelled,
	"native.ErrElsewhere": native.ErrElsewhere, "native.ErrOtherDistro": native.ErrOtherDistro,
	"dial.ErrOwnMachine": dial.ErrOwnMachine, "dial.ErrPagesElsewhere": dial.ErrPagesElsewhere,
	"unpack.ErrTooLarge": unpack.ErrTooLarge, "unpack.ErrEncrypted": unpack.ErrEncrypted, "restore.ErrDatabase": restore.ErrDatabase,
	"unpack.ErrLineEnds": unpack.ErrLineEnds, "unpack.ErrRecoded": unpack.ErrRecoded,
	"etcd.ErrProxy": etcd.ErrProxy, "etcd.ErrOutvoted": etcd.ErrOutvoted, "bringback.ErrMayBeCopy": bringback.ErrMayBeCopy,
	"input.ErrTooLarge": input.ErrTooLarge, "etcd.ErrNeedsTLS": etcd.ErrNeedsTLS, "etcd.ErrNoTLS": etcd.ErrNoTLS,
	"accident.ErrTooMuch":   accident.ErrTooMuch,
	"recover.ErrOnlyMember": recover.ErrOnlyMember,
	"rollout.ErrSingle":     rollout.ErrSingle, "rollout.ErrNoSpare": rollout.ErrNoSpare, "rollout.ErrUnhealthy": rollout.ErrUnhealthy, "rollout.ErrValue": rollout.ErrValue,
	"rollout.ErrNoWrite": rollout.ErrNoWrite, "rollout.ErrNodes": rollout.ErrNodes, "rollout.ErrManifest": rollout.ErrManifest, "rollout.ErrRolledBack": rollout.ErrRolledBack, "rollout.ErrUnreached": rollout.ErrUnreached,
	"lock.ErrHeld": lock.ErrHeld, "lock.ErrLost": lock.ErrLost, "safeyaml.ErrAliases": safeyaml.ErrAliases,
	"top.ErrSlow":     top.ErrSlow,
	"past.ErrSilent":  past.ErrSilent,
	"tune.ErrNoStart": tune.ErrNoStart, "hashes.ErrUnconfirmed": hashes.ErrUnconfirmed,
	"tunnel.ErrForbidden": tunnel.ErrForbidden, "tunnel.ErrKubelet": tunnel.ErrKubelet, "tunnel.ErrRefused": tunnel.ErrRefused,
	"recording.ErrNotRecording": recording.ErrNotRecording, "recording.ErrDamaged": recording.ErrDamaged, "recording.ErrNewer": recording.ErrNewer,
	"recording.ErrTooLarge": recording.ErrTooLarge, "dial.ErrSlowCtl": dial.ErrSlowCtl, "machines.ErrEncrypted": machines.ErrEncrypted,
	"tunnel.ErrDropped": tunnel.ErrDropped, "tunnel.ErrUnreachable": tunnel.ErrUnreachable,
}

// within lists the sentinels that another package of ours always turns into something else: into
// a note, a row, or an error of its own.
var within = map[string]bool{
	"capture.ErrFork": true, "capture.ErrCompacted": true, "capture.ErrFarBehind": true, // a base is taken
	"etcd.ErrNoPage": true, "tune.ErrNoStart": true, // reported as not measured
	"dial.ErrOwnMachine": true, "dial.ErrPagesElsewhere": true, "dial.ErrSlowCtl": true, // so are these
	"relay.ErrTarget": true, "relay.ErrClosed": true, // internal to the two ends of a relay
	"planning.ErrGivenUp": true,                                // recover adds its own hint
	"source.ErrNoSigner":  true,                                // so does index
	"native.ErrElsewhere": true, "native.ErrOtherDistro": true, // each caller has its own hint
	"top.ErrSlow":           true, // and top
	"relay.ErrLate":         true, // the reason in an ErrNotStarted
	"snapshot.ErrOutside":   true, // looked for elsewhere
	"etcd.ErrTooLarge":      true, // a smaller transaction
	"segment.ErrTimeBack":   true, // another segment is begun
	"undelete.ErrCollector": true, // a note
	"machines.ErrEncrypted": true, // a warning
	"cli.ErrCancelled":      true, // the user's own answer needs no hint

	"bringback.ErrMayBeCopy": true, "hashes.ErrUnconfirmed": true, // undelete and revert add their own hints

	// health --replay adds its own hints.
	"recording.ErrNotRecording": true, "recording.ErrDamaged": true, "recording.ErrNewer": true, "recording.ErrTooLarge": true,
}

// Whatever goes wrong, a hint gives the next step.
func TestEverySentinelHasAHint(t *testing.T) {
	t.Parallel()
	declared := map[string]bool{}
	for _, file := range goFiles(t) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range errorsNew(parsed) {
			declared[parsed.Name.Name+"."+name] = true
		}
	}
	for name := range declared {
		if sentinels[name] == nil {
			t.Errorf("%s is declared, and not among the sentinels of this test", name)
		}
	}
	for name, err := range sentinels {
		if !declared[name] && name != "maintain.ErrLocked" { // it is lock.ErrHeld
			t.Errorf("%s is declared nowhere", name)
		}
		s, _, _ := clitest.NewSession(nil)
		f := s.Explain(fmt.Errorf("do it: %w", err), "kubectl etcd x")
		if len(f.Hints) == 0 && !within[name] {
			t.Errorf("%s (%v) has no hint", name, err)
		}
		for _, hint := range f.Hints {
			if strings.TrimSpace(hint) == "" {
				t.Errorf("%s has an empty hint", name)
			}
		}
	}
}

// A privileged pod is no relay, so --helper can't replace it.
func TestHintForAPrivilegedPod(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	hints := strings.Join(s.Explain(relay.ErrNoShell, "kubectl etcd tune").Hints, "\n")
	if !strings.Contains(hints, "--helper-image IMAGE") || strings.Contains(hints, "--relay") {
		t.Errorf("the hints are %q", hints)
	}
}

// goFiles are the sources of the product, without tests and their helpers.
func goFiles(t *testing.T) (files []string) {
	t.Helper()
	for _, dir := range []string{"..", "../../internal"} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "clitest" {
				return fs.SkipDir
			}
			if err == nil && !d.IsDir() && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				files = append(files, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// errorsNew are the exported variables of a file that errors.New or fmt.Errorf makes.
func errorsNew(file *ast.File) (names []string) {
	for _, declaration := range file.Decls {
		group, ok := declaration.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range group.Specs {
			value, ok := spec.(*ast.ValueSpec)
			if !ok || len(value.Values) != 1 || !value.Names[0].IsExported() {
				continue
			}
			if call, ok := value.Values[0].(*ast.CallExpr); ok {
				if f := types.ExprString(call.Fun); f == "errors.New" || f == "fmt.Errorf" {
					names = append(names, value.Names[0].Name)
				}
			}
		}
	}
	return names
}
