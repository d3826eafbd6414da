package cmd

import (
	"fmt"
	"go/ast"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// sentinels are all errors of ours that a user may see, by package and name.
var sentinels = map[string]error{
	"backup.ErrQuota": backup.ErrQuota, "backup.ErrStalled": backup.ErrStalled, "backup.ErrNoMember": backup.ErrNoMember, "backup.ErrWrite": backup.ErrWrite,
	"backup.ErrBaseNeeded": backup.ErrBaseNeeded, "backup.ErrSpoolFull": backup.ErrSpoolFull,
	"backup.ErrAuthority": backup.ErrAuthority, "etcd.ErrApart": etcd.ErrApart,
	"backup.ErrFork": backup.ErrFork, "backup.ErrCompacted": backup.ErrCompacted, "backup.ErrFarBehind": backup.ErrFarBehind,
	"backup.ErrEventsWithheld": backup.ErrEventsWithheld, "backup.ErrDisagree": backup.ErrDisagree,
	"connect.ErrSearch": connect.ErrSearch, "connect.ErrNeedsCertificate": connect.ErrNeedsCertificate, "connect.ErrNodeCertificates": connect.ErrNodeCertificates,
	"connect.ErrNeedsRoot": connect.ErrNeedsRoot, "connect.ErrNodeFiles": connect.ErrNodeFiles, "connect.ErrHelperImage": connect.ErrHelperImage,
	"connect.ErrNeedsPods": connect.ErrNeedsPods, "connect.ErrPodless": connect.ErrPodless,
	"discover.ErrNoCredentials": discover.ErrNoCredentials,
	"etcd.ErrNoPage":            etcd.ErrNoPage, "etcd.ErrIncomplete": etcd.ErrIncomplete, "etcd.ErrHashMismatch": etcd.ErrHashMismatch,
	"etcd.ErrServerName": etcd.ErrServerName, "etcd.ErrUntrusted": etcd.ErrUntrusted, "etcd.ErrExpired": etcd.ErrExpired,
	"etcd.ErrClientCert": etcd.ErrClientCert, "etcd.ErrPermission": etcd.ErrPermission, "etcd.ErrLogin": etcd.ErrLogin,
	"maintain.ErrUnready": maintain.ErrUnready, "maintain.ErrFull": maintain.ErrFull, "maintain.ErrLocked": maintain.ErrLocked, "maintain.ErrNoClock": maintain.ErrNoClock, "maintain.ErrNoMember": maintain.ErrNoMember,
	"past.ErrForgotten": past.ErrForgotten, "past.ErrTooMany": past.ErrTooMany, "past.ErrNotDeleted": past.ErrNotDeleted, "past.ErrNoClock": past.ErrNoClock, "past.ErrNoPrefix": past.ErrNoPrefix,
	"planner.ErrTerminating": planner.ErrTerminating, "planner.ErrOtherCluster": planner.ErrOtherCluster, "writer.ErrGone": writer.ErrGone,
	"writer.ErrCollector":  writer.ErrCollector,
	"check.ErrUnsupported": nodecheck.ErrUnsupported, "recover.ErrOther": recover.ErrOther, "recover.ErrQuorum": recover.ErrQuorum,
	"check.ErrRefused": nodecheck.ErrRefused, "agent.ErrDeployment": agent.ErrDeployment, "input.ErrNotText": input.ErrNotText,
	"recover.ErrReturned": recover.ErrReturned, "recover.ErrLate": recover.ErrLate, "recover.ErrUndone": recover.ErrUndone,
	"recover.ErrPartial": recover.ErrPartial, "recover.ErrNoData": recover.ErrNoData, "check.ErrNoData": nodecheck.ErrNoData,
	"recover.ErrNoOldData": recover.ErrNoOldData, "recover.ErrCorrupt": recover.ErrCorrupt, "recover.ErrNodes": recover.ErrNodes, "recover.ErrUnknown": recover.ErrUnknown,
	"registry.ErrEncrypted": registry.ErrEncrypted, "registry.ErrDamaged": registry.ErrDamaged,
	"registry.ErrUnknownFormat": registry.ErrUnknownFormat,
	"registry.ErrNoKeys":        registry.ErrNoKeys, "etcd.ErrTooLarge": etcd.ErrTooLarge,
	"relay.ErrForeign": relay.ErrForeign, "relay.ErrTarget": relay.ErrTarget, "relay.ErrMember": relay.ErrMember,
	"relay.ErrNotStarted": relay.ErrNotStarted, "relay.ErrClosed": relay.ErrClosed, "relay.ErrLate": relay.ErrLate,
	"restore.ErrExists":   restore.ErrExists,
	"restore.ErrNoMember": restore.ErrNoMember, "restore.ErrMembers": restore.ErrMembers, "restore.ErrNoSpace": restore.ErrNoSpace,
	"restore.ErrHash": restore.ErrHash, "restore.ErrRunning": restore.ErrRunning, "restore.ErrNoLog": restore.ErrNoLog,
	"restore.ErrGap": restore.ErrGap, "archive.ErrFork": archive.ErrFork, "restore.ErrNotCaptured": restore.ErrNotCaptured, "archive.ErrClocks": archive.ErrClocks,
	"segment.ErrDamaged": segment.ErrDamaged, "segment.ErrVersion": segment.ErrVersion, "segment.ErrTooLarge": segment.ErrTooLarge, "segment.ErrTimeBack": segment.ErrTimeBack,
	"snapshot.ErrNotSnapshot": snapshot.ErrNotSnapshot, "snapshot.ErrNoChecksum": snapshot.ErrNoChecksum, "snapshot.ErrDamaged": snapshot.ErrDamaged, "snapshot.ErrOutside": snapshot.ErrOutside,
	"store.ErrDamaged": store.ErrDamaged, "store.ErrExists": store.ErrExists, "store.ErrNotFound": store.ErrNotFound, "store.ErrSealed": store.ErrSealed,
	"store.ErrRecording": store.ErrRecording, "apiserver.ErrOtherHistory": apiserver.ErrOtherHistory,
	"store.ErrOtherCluster": store.ErrOtherCluster, "store.ErrLocation": store.ErrLocation, "store.ErrKeys": store.ErrKeys,
	"store.ErrOrigin": store.ErrOrigin, "store.ErrGap": store.ErrGap, "store.ErrNoBase": store.ErrNoBase,
	"store.ErrUnreachable": store.ErrUnreachable, "store.ErrUnavailable": store.ErrUnavailable, "store.ErrNotStore": store.ErrNotStore, "store.ErrNoBucket": store.ErrNoBucket,
	"store.ErrRegion": store.ErrRegion, "store.ErrPathStyle": store.ErrPathStyle, "store.ErrPlainHTTP": store.ErrPlainHTTP, "store.ErrUnknownCA": store.ErrUnknownCA,
	"store.ErrServerName": store.ErrServerName, "store.ErrExpired": store.ErrExpired, "store.ErrCA": store.ErrCA, "store.ErrClock": store.ErrClock,
	"store.ErrNoServerName": store.ErrNoServerName,
	"store.ErrDenied":       store.ErrDenied, "store.ErrWrongKeys": store.ErrWrongKeys, "store.ErrNoKeys": store.ErrNoKeys,
	"store.ErrNoStaticKeys": store.ErrNoStaticKeys,
	"agent.ErrHelm":         agent.ErrHelm, "agent.ErrNoNode": agent.ErrNoNode, "agent.ErrExpiringKeys": agent.ErrExpiringKeys,
	"agent.ErrOtherNamespace": agent.ErrOtherNamespace, "agent.ErrNotPulled": agent.ErrNotPulled, "agent.ErrWaiting": agent.ErrWaiting,
	"agent.ErrFolderNode": agent.ErrFolderNode, "agent.ErrNotStarted": agent.ErrNotStarted, "agent.ErrNotReadBack": agent.ErrNotReadBack,
	"recover.ErrAlone": recover.ErrAlone, "recover.ErrNotAllBack": recover.ErrNotAllBack, "recover.ErrKubelet": recover.ErrKubelet, "recover.ErrNotReady": recover.ErrNotReady,
	"recover.ErrNotLost": recover.ErrNotLost, "maintain.ErrSameName": maintain.ErrSameName, "maintain.ErrNoList": maintain.ErrNoList,
	"registry.ErrKMS": registry.ErrKMS, "snapshot.ErrGzip": snapshot.ErrGzip, "restore.ErrNoScratchSpace": restore.ErrNoScratchSpace,
	"archive.ErrAfterLatest": archive.ErrAfterLatest,
	"store.ErrIdentity":      store.ErrIdentity, "store.ErrTrustedWriter": store.ErrTrustedWriter, "store.ErrSigner": store.ErrSigner,
	"source.ErrNoTimes": source.ErrNoTimes, "source.ErrNoChanges": source.ErrNoChanges, "source.ErrNoScratch": source.ErrNoScratch,
	"source.ErrSigned": source.ErrSigned, "store.ErrNotSigning": store.ErrNotSigning,
	"store.ErrNotEncrypting": store.ErrNotEncrypting,
	"source.ErrNoSigner":     source.ErrNoSigner, "source.ErrNoLocation": source.ErrNoLocation, "recover.ErrGivenUp": recover.ErrGivenUp,
	"files.ErrOldDenied": nodefiles.ErrOldDenied,
	"deadline.ErrSilent": deadline.ErrSilent, "node.ErrBuild": node.ErrBuild, "node.ErrDynamic": node.ErrDynamic,
	"cli.ErrLive": cli.ErrLive, "cli.ErrNoVoter": cli.ErrNoVoter, "cli.ErrCancelled": cli.ErrCancelled,
	"source.ErrElsewhere": source.ErrElsewhere, "source.ErrOtherDistro": source.ErrOtherDistro,
	"deadline.ErrOwnMachine": deadline.ErrOwnMachine, "deadline.ErrPagesElsewhere": deadline.ErrPagesElsewhere,
	"snapshot.ErrTooLarge": snapshot.ErrTooLarge, "snapshot.ErrEncrypted": snapshot.ErrEncrypted, "restore.ErrDatabase": restore.ErrDatabase,
	"snapshot.ErrLineEnds": snapshot.ErrLineEnds, "snapshot.ErrRecoded": snapshot.ErrRecoded,
	"etcd.ErrProxy": etcd.ErrProxy, "etcd.ErrOutvoted": etcd.ErrOutvoted, "writer.ErrMayBeCopy": writer.ErrMayBeCopy,
	"input.ErrTooLarge": input.ErrTooLarge, "etcd.ErrNeedsTLS": etcd.ErrNeedsTLS, "etcd.ErrNoTLS": etcd.ErrNoTLS,
	"history.ErrTooManyChanges": history.ErrTooManyChanges,
	"history.ErrNoAction":       history.ErrNoAction,
	"history.ErrTooMuch":        history.ErrTooMuch,
	"recover.ErrOnlyMember":     recover.ErrOnlyMember,
	"rollout.ErrSingle":         rollout.ErrSingle, "rollout.ErrNoSpare": rollout.ErrNoSpare, "rollout.ErrUnhealthy": rollout.ErrUnhealthy,
	"rollout.ErrValue":   rollout.ErrValue,
	"rollout.ErrNoWrite": rollout.ErrNoWrite, "rollout.ErrNodes": rollout.ErrNodes, "rollout.ErrManifest": rollout.ErrManifest, "rollout.ErrRolledBack": rollout.ErrRolledBack, "rollout.ErrUnreached": rollout.ErrUnreached,
	"lock.ErrHeld": lock.ErrHeld, "lock.ErrLost": lock.ErrLost, "input.ErrAliases": input.ErrAliases,
	"top.ErrSlow":    top.ErrSlow,
	"etcd.ErrSilent": etcd.ErrSilent, "etcd.ErrLargeHistory": etcd.ErrLargeHistory, "etcd.ErrFewWrites": etcd.ErrFewWrites,
	"tune.ErrNoStart": tune.ErrNoStart, "hashes.ErrUnconfirmed": hashes.ErrUnconfirmed,
	"tunnel.ErrForbidden": tunnel.ErrForbidden, "tunnel.ErrKubelet": tunnel.ErrKubelet, "tunnel.ErrRefused": tunnel.ErrRefused,
	"health.ErrNotRecording": health.ErrNotRecording, "health.ErrDamagedRecording": health.ErrDamagedRecording,
	"health.ErrNewerRecording": health.ErrNewerRecording,
	"health.ErrLargeRecording": health.ErrLargeRecording, "deadline.ErrSlowCtl": deadline.ErrSlowCtl, "recover.ErrEncryptedNodes": recover.ErrEncryptedNodes,
	"tunnel.ErrDropped": tunnel.ErrDropped, "tunnel.ErrUnreachable": tunnel.ErrUnreachable,
}

// within lists the sentinels that another package of ours always turns into something else: into
// a note, a row, or an error of its own.
var within = map[string]bool{
	"backup.ErrFork": true, "backup.ErrCompacted": true, "backup.ErrFarBehind": true, // a base is taken
	"apiserver.ErrOtherHistory": true,                          // likewise
	"etcd.ErrNoPage":            true, "tune.ErrNoStart": true, // reported as not measured
	"deadline.ErrOwnMachine": true, "deadline.ErrPagesElsewhere": true, "deadline.ErrSlowCtl": true, // so are these
	"relay.ErrTarget": true, "relay.ErrClosed": true, // internal to the two ends of a relay
	"recover.ErrGivenUp":  true,                                // recover adds its own hint
	"source.ErrNoSigner":  true,                                // so does index
	"source.ErrElsewhere": true, "source.ErrOtherDistro": true, // each caller has its own hint
	"top.ErrSlow":               true, // and top
	"files.ErrOldDenied":        true, // the reason why a set of node files is passed over
	"relay.ErrLate":             true, // the reason in an ErrNotStarted
	"snapshot.ErrOutside":       true, // looked for elsewhere
	"etcd.ErrTooLarge":          true, // a smaller transaction
	"etcd.ErrLargeHistory":      true, // a snapshot is read
	"etcd.ErrFewWrites":         true, // the versions are read one by one
	"segment.ErrTimeBack":       true, // another segment is begun
	"writer.ErrCollector":       true, // a note
	"recover.ErrEncryptedNodes": true, // a warning
	"cli.ErrCancelled":          true, // the user's own answer needs no hint

	"writer.ErrMayBeCopy": true, "hashes.ErrUnconfirmed": true, // undelete and revert add their own hints

	"agent.ErrDeployment": true, // agent adds the steps that remove it
	"agent.ErrWaiting":    true, // uninstall adds its own hints

	// health --replay adds its own hints.
	"health.ErrNotRecording": true, "health.ErrDamagedRecording": true, "health.ErrNewerRecording": true, "health.ErrLargeRecording": true,
}

// Whatever goes wrong, a hint gives the next step.
func TestEverySentinelHasAHint(t *testing.T) {
	t.Parallel()
	declared := map[string]bool{}
	for _, file := range goFiles(t) {
		parsed := parseFile(t, file)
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

// A node sends no way out with it.
func TestNoEtcdOnANodeHasAHint(t *testing.T) {
	t.Parallel()
	s, _, _ := clitest.NewSession(nil)
	var none node.Sentinels
	f := s.Explain(none.Unpack(none.Pack(&discover.NotFoundError{Reason: "it is a worker"})), "kubectl etcd recover")
	if f.Code != cli.ExitNotFound || len(f.Hints) != 1 || !strings.HasSuffix(f.Hints[0], "status --on-node") {
		t.Errorf("exit code %d, with the hints %q", f.Code, f.Hints)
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
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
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
	return files
}

// errorsNew are the exported variables of a file that errors.New, fmt.Errorf or package hint makes.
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
				if slices.Contains([]string{"errors.New", "fmt.Errorf", "hint.New", "hint.Wrap"}, types.ExprString(call.Fun)) {
					names = append(names, value.Names[0].Name)
				}
			}
		}
	}
	return names
}
