package cmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/internal/nodeprogram"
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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// fault is an error as the user sees it.
type fault struct {
	message string
	hints   []string // with the flags for the same cluster and archive
	code    int
}

// Commands that more than one hint names.
var (
	onNodeHint    = command.Textf("log in to a control plane node, and run there as root: %s", command.New(command.Nothing, "status", "--on-node"))
	seeStatus     = command.New(command.Cluster, "status")
	seeRevision   = command.New(command.Cluster, "status", "-o", "wide")
	seeMembers    = command.New(command.Cluster, "member", "list")
	seeBackups    = command.New(command.Archive, "backups")
	seeSnapshots  = command.New(command.Nothing, "restore") // lists the snapshots in this folder
	createKey     = command.New(command.Nothing, "keygen", "-f", "archive-key.txt")
	takeBase      = command.New(command.Cluster|command.Archive, "backup", "--recipient", "KEY")
	endpointsHint = command.Textf("or connect to etcd directly: %s", command.New(command.Nothing,
		"status", "--endpoints", "https://HOST:2379", "--cacert", "ca.crt", "--cert", "client.crt", "--key", "client.key"))
)

// Variations of the user's command line that several hints share.
var (
	sameAgain    = command.Again()
	useHelper    = command.Again("--helper").Without("--relay", "--relay-image")
	fromMember   = command.Again("--from", "MEMBER")
	useOwnFiles  = command.Again("--cacert", "FILE", "--cert", "FILE", "--key", "FILE").Without("--cert-secret")
	otherDir     = command.Again("--out-dir", "DIR").Without("--data-dir")
	throughAPI   = command.Again("--through-api")
	toRevision   = command.Again("--to-revision", "REVISION").Without("--latest", "--to-time")
	notSaved     = command.Textf("nothing was saved; run this again: %s; if it fails again, choose another member: %s", sameAgain, fromMember)
	kubeadmFiles = command.Textf("on a kubeadm control plane node: %s", command.Again("--cacert", "/etc/kubernetes/pki/etcd/ca.crt",
		"--cert", "/etc/kubernetes/pki/etcd/healthcheck-client.crt", "--key", "/etc/kubernetes/pki/etcd/healthcheck-client.key").Without("--cert-secret"))
	certFilesHint = command.Textf("use matching files for --cacert, --cert and --key; %s", kubeadmFiles)
)

// explain returns the message, the hints and the exit code of an error. path is the command that ran.
func (s *session) explain(err error, path string) fault {
	err = withSourceHint(err)
	f := fault{message: err.Error(), code: exitError}
	var (
		exit     exitWith
		usage    *usageError
		hinted   *hintedError
		notFound *discover.NotFoundError
		several  *connect.SeveralError
		unknown  *connect.UnknownError
		stopped  *maintain.StoppedError
		hints    []command.Text
	)
	switch {
	case errors.As(err, &exit):
		return fault{code: int(exit)}
	case readerGone(err):
		return fault{code: exitError}
	case errors.As(err, &usage): // it has its own hints
		f.code = exitUsage
	case errors.As(err, &several), errors.As(err, &unknown):
		f.code, hints = exitUsage, texts("for help: %s --help", path)
	case errors.As(err, &notFound):
		f.code, hints = exitNotFound, []command.Text{notFound.Instead}
	case errors.As(err, &stopped) && !stopped.Next.IsZero():
		hints = []command.Text{stopped.Next}
	case errors.Is(err, tunnel.ErrUnreachable):
		f.code, hints = exitUnreachable, []command.Text{onNodeHint, endpointsHint}
		f.message = requestURL.ReplaceAllString(f.message, ": ")
	case storeHints(err) != nil:
		hints = storeHints(err)
		if errors.Is(err, store.ErrLocation) {
			f.code = exitUsage
		}
	case errors.Is(err, store.ErrOrigin):
		f.code, hints = exitDamaged, texts("nothing was restored. Print the public key of your signing key: ssh-keygen -y -f SIGN-KEY; then pass it: %s", command.Again("--trusted-writer", "KEY"))
	case errors.Is(err, store.ErrDamaged), errors.Is(err, segment.ErrDamaged), errors.Is(err, restore.ErrHash), errors.Is(err, restore.ErrFork), errors.Is(err, restore.ErrGap):
		f.code, hints = exitDamaged, texts("nothing was restored; restore an earlier time from this list: %s", seeBackups)
	case errors.Is(err, store.ErrGap):
		f.code, hints = exitDamaged, texts("choose a time from this list: %s", seeBackups)
	case errors.Is(err, store.ErrLocation):
		f.code, hints = exitUsage, texts("use a folder, s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX for another S3 server, gs://BUCKET/PREFIX or azblob://CONTAINER/PREFIX: %s", command.Again("--archive", "LOCATION"))
	case errors.Is(err, snapshot.ErrDamaged):
		f.code, hints = exitDamaged, texts("restore another snapshot; list those in this folder: %s", seeSnapshots)
	case errors.Is(err, recover.ErrRefused):
		f.code, hints = exitGivenUp, texts("remove the cause, then run this again: %s", sameAgain)
	case errors.Is(err, recover.ErrReturned):
		f.code, hints = exitGivenUp, texts("Kubernetes has its old data. See how far this node came: %s", command.New(command.Nothing, "recover", "status", "--on-node"))
	case apierrors.IsForbidden(err):
		hints = texts("ask your administrator for this permission; check it with: %s", canIFromMessage(err.Error()))
		if errors.Is(err, connect.ErrSearch) {
			hints = append(hints, command.Textf("if you already have it, etcd is probably down, and the API server refuses everyone; %s", onNodeHint))
		}
	case apierrors.IsUnauthorized(err):
		hints = texts("log in to the cluster again; to check that it worked: kubectl auth whoami")
	case errors.Is(err, backup.ErrWrite) && errors.Is(err, fs.ErrExist): // restore has no --overwrite
		hints = texts("choose another file, or replace this one: %s", command.Again("--overwrite"))
	case errors.Is(err, backup.ErrNoMember):
		hints = append(plainHints(err), command.Textf("find the cause: %s", seeStatus),
			command.Textf("or log in to a control plane node, and back up from there, as root: %s", command.New(command.Nothing, "backup", "--on-node", "-f", "snapshot.db")))
	default:
		hints = plainHints(err)
	}
	switch {
	case hints != nil:
	case errors.Is(err, fs.ErrNotExist):
		hints = []command.Text{missingHint(err, path)}
	case errors.Is(err, backup.ErrWrite):
		hints = texts("nothing was saved; write to another folder or disk: %s", command.New(command.Cluster, "backup", "-f", "FILE"))
	}
	if next := connectHints(err); next != nil {
		hints = next
	}
	hints = append(hints, thenHints(err, path, s.hintFlags)...)
	if next := causeHints(err); next != nil {
		hints = next
	}
	if errors.As(err, &hinted) {
		hints = hinted.hints
	}
	for _, hint := range hints {
		f.hints = append(f.hints, hint.With(s.hintFlags).String())
	}
	f.hints = append(f.hints, explainPlaceholders(f.hints, s.hintFlags)...)
	return f
}

// causeHints returns the hints for causes that share their sentinel with others.
func causeHints(err error) []command.Text {
	is := func(sentinel error, words string) bool {
		return errors.Is(err, sentinel) && strings.Contains(err.Error(), words)
	}
	switch {
	case errors.As(err, new(*apierrors.StatusError)) && strings.Contains(err.Error(), "database space exceeded"):
		return texts("etcd is full, so Kubernetes can't create anything; %s", defragOnNode)
	case is(store.ErrKeys, ": identity "):
		return texts("a new key can't open an existing archive; pass its own private key file: %s", command.Again("--identity", "FILE"))
	case is(recover.ErrReturned, "--give-up-after"):
		return texts("check that all nodes run, then allow more time: %s", command.Again("--give-up-after", "1h"))
	case is(remote.ErrNodes, "named as lost"):
		return texts("to keep that node, run this: %s; to give it up, switch it off first", command.Again().Without("--lost"))
	case is(maintain.ErrNoMember, "list is unknown"):
		return texts("see which members are down: %s", seeStatus)
	case is(maintain.ErrNoMember, "use an ID"):
		return texts("see which ID is the right one, and write it instead of the name: %s", seeMembers)
	case is(store.ErrKeys, ": trusted writer "):
		return []command.Text{signPublicHint}
	case is(store.ErrKeys, ": writer's key "):
		return []command.Text{signerHint}
	case is(registry.ErrNoKeys, "KMS plugin"):
		return texts("only the API server can decrypt these objects; run this without the file: %s", command.Again().Without("--encryption-config"))
	case is(recover.ErrRefused, "no other node has connected"):
		return texts("open that port between the control plane nodes, then run this on each of them: %s", sameAgain)
	case is(recover.ErrRefused, "start its kubelet"):
		return texts("on that node: systemctl start kubelet; then run this again: %s", sameAgain)
	case is(recover.ErrRefused, "not all nodes could go back"):
		return texts("start all control plane nodes, then run this again: %s", sameAgain)
	case is(store.ErrNoBase, ": use --latest"):
		return texts("restore the newest state: %s", command.Again("--latest").Without("--to-time"))
	case !errors.Is(err, recover.ErrRefused) && (is(restore.ErrNoSpace, "base of revision") || is(restore.ErrNoSpace, "of the changes")):
		return texts("put the temporary files on a disk with more space: %s", command.Again("--scratch-dir", "DIR"))
	case is(snapshot.ErrNotSnapshot, "gzip"):
		return texts("unpack your file, then use unpacked.db instead: gunzip <FILE >unpacked.db")
	}
	return nil
}

// thenHints returns the command for a time that the user chooses from the list of backups.
func thenHints(err error, path string, flags command.Flags) []command.Text {
	if !strings.HasSuffix(path, " restore") || slices.Contains(flags.Archive, "LOCATION") {
		return nil
	}
	for _, sentinel := range []error{store.ErrDamaged, store.ErrGap, store.ErrNoBase, segment.ErrDamaged, restore.ErrHash, restore.ErrFork, restore.ErrGap} {
		if errors.Is(err, sentinel) {
			return texts("then run this, with that time: %s", command.Again("--to-time", "TIME").Without("--latest", "--to-revision"))
		}
	}
	return nil
}

// texts returns a list with one text.
func texts(format string, values ...any) []command.Text {
	return []command.Text{command.Textf(format, values...)}
}

// requestURL matches how net/http names a request, with its whole query. The message already says what was
// requested, and from which server.
var requestURL = regexp.MustCompile(`: (?:Get|Post|Put|Patch|Delete) "[^"]*": `)

// missingHint returns the next step for a path that does not exist.
func missingHint(err error, path string) command.Text {
	var missing *fs.PathError
	switch {
	case errors.Is(err, backup.ErrWrite):
		return command.Textf("create its folder first: mkdir -p FOLDER")
	case strings.HasSuffix(path, " restore"):
		return command.Textf("list those in this folder: %s", seeSnapshots)
	case errors.As(err, &missing):
		return command.Textf("look at what is there: ls -l %s", command.Quote(filepath.Dir(missing.Path)))
	}
	return command.Textf("correct the path; a relative one starts in this folder: pwd")
}

// readerGone reports whether the reader of standard output has ended, such as "| head". That needs no message. A
// broken connection does.
func readerGone(err error) bool {
	var path *fs.PathError
	return errors.As(err, &path) && path.Path == os.Stdout.Name() && errors.Is(path, syscall.EPIPE)
}

// plainHints returns the hints for errors with exit code 1. If the errors of several members are joined, the
// first match in this order wins: a wrong certificate or user concerns all members, and the user can fix it;
// a port that doesn't answer may just belong to one dead member.
func plainHints(err error) []command.Text {
	for _, known := range []struct {
		err  error
		hint command.Text
	}{
		{tunnel.ErrForbidden, command.Textf("ask your administrator for this permission; check it with: %s", canI(connect.Right{Namespace: "kube-system", Verb: "create", Resource: "pods/portforward"}))},
		{tunnel.ErrKubelet, command.Textf("an API server that has just started can't reach the kubelets yet: wait 30 seconds, then run this again: %s", sameAgain)},
		{etcd.ErrServerName, command.Textf("connect with an address that the certificate contains; list them on a kubeadm control plane node: openssl x509 -in /etc/kubernetes/pki/etcd/server.crt -noout -ext subjectAltName")},
		{etcd.ErrUntrusted, command.Textf("--cacert must be the CA that signed etcd's certificates; on a kubeadm control plane node: %s", command.Again("--cacert", "/etc/kubernetes/pki/etcd/ca.crt"))},
		{etcd.ErrExpired, command.Textf("renew it, on a kubeadm control plane node: kubeadm certs renew all; if it has not expired, correct this machine's clock")},
		{etcd.ErrClientCert, command.Textf("use a client certificate that etcd's CA signed; %s", kubeadmFiles)},
		{etcd.ErrLogin, command.Textf("log in as an etcd user: %s", command.Again("--etcd-user", "NAME:PASSWORD"))},
		{etcd.ErrPermission, command.Textf("log in as an etcd user with the role root: %s", command.Again("--etcd-user", "root:PASSWORD"))},
		{tunnel.ErrRefused, command.Textf("check whether etcd's pod runs: kubectl get pods -A -o wide | grep etcd")},
		{tunnel.ErrDropped, command.Textf("run this again: %s", sameAgain)},
		{relay.ErrNotStarted, command.Textf("see what failed: kubectl get events -n kube-system --field-selector type=Warning; or use --helper instead of --relay: %s", useHelper)},
		{relay.ErrForeign, command.Textf("nothing was sent to that pod; use --helper instead of --relay: %s", useHelper)},
		{relay.ErrMember, command.Textf("check whether etcd's pod runs: kubectl get pods -A -o wide | grep etcd; if it does, try without the relay: %s", useHelper)},
		{discover.ErrNoCredentials, command.Textf("use certificate files instead; %s", kubeadmFiles)},
		{backup.ErrAuthority, command.Textf("pass the CA certificate of your cluster: %s", command.Again("--cacert", "FILE"))},
		{backup.ErrQuota, command.Textf("nothing was saved: etcd grows during a backup, and its database is nearly full. Free space first: %s", command.New(command.Cluster, "defrag"))},
		{etcd.ErrIncomplete, notSaved},
		{etcd.ErrHashMismatch, notSaved},
		{snapshot.ErrNotSnapshot, command.Textf("use a snapshot file; this lists those in this folder, and restores nothing: %s", seeSnapshots)},
		{restore.ErrNoMember, command.Textf("say which member to restore: %s", command.Again("--member", "NAME"))},
		{restore.ErrMembers, command.Textf("name all members of the new cluster: %s", command.Again("--initial-cluster", "NAME=https://HOST:2380,NAME=https://HOST:2380"))},
		{restore.ErrNoSpace, command.Textf("nothing was written; choose a folder on a disk with more space: %s", otherDir)},
		{restore.ErrExists, command.Textf("nothing was changed; choose a new folder: %s", otherDir)},
		{store.ErrSealed, command.Textf("pass the private key file of this archive: %s", command.Again("--identity", "FILE"))},
		{store.ErrKeys, command.Textf("--recipient needs a public key (age1…), --identity the file with its private key; create both: %s", createKey)},
		{store.ErrOtherCluster, command.Textf("choose a new name for this cluster's backups: %s", command.Again("--archive-name", "NAME"))},
		{store.ErrNoBase, command.Textf("choose a time from this list: %s", seeBackups)},
		{restore.ErrClocks, command.Textf("add the revision that you want: %s", command.Again("--to-revision", "REVISION").Without("--to-time"))},
		{store.ErrNotFound, command.Textf("correct the location or the name; to see what a location contains: %s", command.New(command.Nothing, "backups", "--archive", "LOCATION"))},
		{restore.ErrNotCaptured, command.Textf("choose a time from this list: %s; or restore another snapshot file: %s", seeBackups, seeSnapshots)},
		{restore.ErrRunning, command.Textf("stop that etcd first; on a kubeadm node: mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/")},
		{restore.ErrNoLog, command.Textf("use the data directory of another member: %s; if there is none, recent writes may be lost: etcdutl snapshot restore DIR/member/snap/db --skip-hash-check", command.Again("--from-data-dir", "DIR"))},
		{backup.ErrSpoolFull, command.Textf("the archive could not be reached for too long; when it can be reached again, take a new full backup: %s", sameAgain)},
		{backup.ErrBaseNeeded, command.Textf("take a full backup: %s", takeBase)},
		{capture.ErrEventsWithheld, command.Textf("log in as an etcd user that may read every key: %s", command.Again("--etcd-user", "root:PASSWORD"))},
		{maintain.ErrUnready, command.Textf("find the cause: %s", command.New(command.Cluster, "health"))},
		{maintain.ErrNoMember, command.Textf("use a name from this list: %s", seeMembers)},
		{maintain.ErrLocked, command.Textf("wait until it has finished (if it was killed, wait 2 minutes), then run this again: %s", sameAgain)},
		{maintain.ErrFull, command.Textf("delete old history first: %s; then free the space: %s", command.New(command.Cluster, "compact", "--keep", "5m"), command.New(command.Cluster, "defrag"))},
		{past.ErrForgotten, command.Textf("look for an older state in your backups: %s", seeBackups)},
		{past.ErrNotDeleted, command.Textf("look for an older state in your backups: %s", seeBackups)},
		{past.ErrTooMany, command.Textf("look at a single moment instead, such as one hour ago: %s", command.New(command.Archive, "at", "1h"))},
		{past.ErrNoPrefix, command.Textf("choose the etcd of your control plane; if its API server has a special --etcd-prefix, leave out --endpoints and --on-node")},
		{past.ErrNoClock, command.Textf("replace the time with a revision number, below the current one; this shows the current one: %s", seeRevision)},
		{registry.ErrEncrypted, command.Textf("copy the API server's encryption configuration from a control plane node to this machine, and pass it: %s", command.Again("--encryption-config", "FILE"))},
		{registry.ErrNoKeys, command.Textf("copy the file from a control plane node again, and pass the copy: %s", command.Again("--encryption-config", "FILE"))},
		{recover.ErrUnsupported, command.Textf("do the steps by hand: %s", recoveryByHand)},
		{recover.ErrQuorum, command.Textf("to go back to an earlier state, name a backup: %s", command.New(command.Nothing, "recover", "--on-node", "snapshot.db"))},
		{recover.ErrOther, command.Textf("see what this node takes part in: %s; to end that: %s",
			command.New(command.Nothing, "recover", "status", "--on-node"), command.New(command.Nothing, "recover", "undo", "--on-node"))},
		{recover.ErrPartial, command.Textf("use a backup of the main etcd; to restore the one for Events: %s", command.New(command.Nothing, "restore", "snapshot.db", "--live", "--etcd", "events"))},
		{remote.ErrProgram, command.Textf("unpack the node's archive (linux_amd64 or linux_arm64) from the release that you use here (%s), and pass its kubectl-etcd: %s", command.New(command.Nothing, "version"), command.Again("--program", "FILE"))},
		{nodeprogram.ErrDynamic, command.Textf("build it again with CGO_ENABLED=0 in the environment, and pass that file: %s", command.Again("--program", "FILE"))},
		{agent.ErrHelm, command.Textf("change it with helm upgrade, or remove it with helm uninstall")},
		{agent.ErrFolderNode, command.Textf("start that node; or start a new archive on another one: %s", command.Again("--node", "NODE").Without("--yes"))},
		{agent.ErrNoNode, command.Textf("see which members are down: %s", seeStatus)},
		{agent.ErrExpiringKeys, command.Textf("use keys that don't expire, or a workload identity: %s", command.Again("--service-account", "NAME").Without("--env-from", "--yes"))},
		{agent.ErrNotStarted, command.Textf("see each agent: %s", seeAgents)},
		{agent.ErrNotReadBack, command.Textf("see each agent: %s", seeAgents)},
		{remote.ErrNoData, command.Textf("name a backup: %s", command.Again("--from-file", "snapshot.db"))},
		{recover.ErrNoOldData, command.Textf("restore a backup instead: %s", command.New(command.Nothing, "recover", "snapshot.db"))},
		{recover.ErrUndone, command.Textf("nothing to do; see whether etcd works: %s", seeStatus)},
		{remote.ErrCorrupt, command.Textf("find the member that differs, as root on a control plane node: %s", command.New(command.Nothing, "health", "--deep", "--on-node"))},
		{remote.ErrNodes, command.Textf("name each running control plane node once: %s", command.Again("--ssh", "root@NODE0,root@NODE1,root@NODE2").Without("--lost"))},
		{remote.ErrUnknown, command.Textf("make sure that all nodes run, then go on with it: %s", sameAgain)},
		{recover.ErrLate, command.Textf("to go back to the old data now, run this on every control plane node: %s", command.New(command.Nothing, "recover", "undo", "--on-node"))},
		{undelete.ErrGone, command.Textf("bring it back: %s", command.New(command.Cluster, "undelete", "TYPE/NAME"))},
		{undelete.ErrOtherCluster, command.Textf("nothing was changed; to copy them into this cluster anyway: %s", throughAPI)},
		{undelete.ErrTerminating, command.Textf("see what blocks its deletion: kubectl get namespaces -o yaml; once it is gone, run this again: %s", sameAgain)},
		{maintain.ErrNoClock, command.Textf("choose a revision yourself, for example the current one minus 10000: %s; the current revision is in: %s", command.Again("--revision", "REVISION").Without("--keep"), seeRevision)},
		{segment.ErrVersion, command.Textf("update this program: kubectl krew upgrade etcd")},
		{segment.ErrTooLarge, command.Textf("take a full backup: %s", takeBase)},
		{capture.ErrDisagree, command.Textf("see which member differs: %s", command.New(command.Cluster, "health", "--check", "H40", "--deep"))},
		{store.ErrExists, command.Textf("another backup writes to this archive: stop one of the two, or give this one its own name: %s", command.Again("--archive-name", "NAME"))},
		{backup.ErrStalled, command.Textf("nothing was saved. Choose a healthy member from this list: %s; then back it up: %s", seeStatus, fromMember)},
		{syscall.ENOSPC, command.Textf("the disk is full: free some space, then run this again: %s", sameAgain)},
		{syscall.EROFS, command.Textf("write to another folder: this disk is read-only")},
		{errNoVoter, command.Textf("see which members are down: %s", seeStatus)},
		{errLive, command.Textf("see which members are down: %s", seeStatus)},
		{connect.ErrSearch, onNodeHint},
		{fs.ErrExist, command.Textf("nothing was written; choose another file name: %s", command.Again("--file", "FILE"))},
		{fs.ErrPermission, command.Textf("run the command as root (sudo), or use another folder")},
	} {
		if errors.Is(err, known.err) {
			return []command.Text{known.hint}
		}
	}
	return nil
}

// forbiddenText matches the API server's refusal by RBAC. The text may come from a webhook or a proxy, so the
// expression accepts only what can be the name of a permission.
var forbiddenText = regexp.MustCompile(`cannot ([a-z]+) resource "([a-z0-9][a-z0-9.-]*(?:/[a-z0-9.-]+)?)[^"]*" in API group "([a-z0-9.-]*)"(?: in the namespace "([a-z0-9][a-z0-9.-]*)")?`)

// canIFromMessage returns the command that checks the permission which a refusal names. Only the message contains
// the verb: StatusDetails has just the kind.
func canIFromMessage(message string) string {
	m := forbiddenText.FindStringSubmatch(message)
	if m == nil {
		return "kubectl auth can-i --list"
	}
	resource := m[2]
	if m[3] != "" {
		kind, sub, hasSub := strings.Cut(resource, "/")
		if resource = kind + "." + m[3]; hasSub {
			resource += "/" + sub
		}
	}
	return canI(connect.Right{Namespace: m[4], Verb: m[1], Resource: resource})
}
