package cli

import (
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"filippo.io/age"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// Commands that more than one hint names.
var (
	OnNodeHint    = command.Textf("log in to a control plane node, and run there as root: %s", command.New(command.Nothing, "status", "--on-node"))
	sshHint       = command.Textf("check etcd on all control plane nodes, by SSH: %s", command.New(command.Nothing, "status", "--ssh", "USER@NODE"))
	orOnNodeHint  = command.Textf("or %s", OnNodeHint)
	SeeStatus     = command.New(command.Cluster, "status")
	seeRevision   = command.New(command.Cluster, "status", "-o", "wide")
	SeeMembers    = command.New(command.Cluster, "member", "list")
	SeeBackups    = command.New(command.Archive, "backups")
	seeSnapshots  = command.New(command.Nothing, "restore") // lists the snapshots in this folder
	createKey     = command.New(command.Nothing, "keygen", "-f", "archive-key.txt")
	TakeBase      = command.New(command.Cluster|command.Archive, "backup", "--recipient", "KEY")
	endpointsHint = command.Textf("or connect to etcd directly: %s", command.New(command.Nothing,
		"status", "--endpoints", "https://HOST:2379", "--cacert", "ca.crt", "--cert", "client.crt", "--key", "client.key"))
)

// Variations of the user's command line that several hints share.
var (
	SameAgain = rerun.Same()
	useHelper = rerun.Add("--helper").Without("--relay", "--relay-image")
	// OnANode is the user's command for a control plane node, which has its own certificate and may have no kubeconfig.
	OnANode            = rerun.Add("--on-node").Without("--ssh", "--endpoints", "--all-members", "--cacert", "--cert", "--key", "--cert-secret", "--relay", "--helper", "--kubeconfig", "--context")
	FromMember         = rerun.Set("--from", rerun.Member)
	useOwnFiles        = rerun.Set("--cacert", rerun.File).Set("--cert", rerun.File).Set("--key", rerun.File).Without("--cert-secret", "--relay", "--helper")
	otherDir           = rerun.Set("--out-dir", rerun.Dir).Without("--data-dir")
	otherDataDir       = rerun.Set("--from-data-dir", rerun.Dir).Without("--from-file", "--from-wal-dir").For([]rerun.Value{}...)
	UndeleteThroughAPI = rerun.Add("--through-api")
	logIn              = command.Textf("log in as an etcd user: %s", rerun.Set("--etcd-user", rerun.User))
	withPrefix         = rerun.Set("--etcd-prefix", rerun.Prefix)
	toRevision         = rerun.Set("--to-revision", rerun.Revision).Without("--latest", "--at")
	notSaved           = command.Textf("nothing was saved; run this again: %s; if it fails again, choose another member: %s", SameAgain, FromMember)
	certFilesHint      = command.Textf("use matching files for --cacert, --cert and --key: %s", useOwnFiles)
	signerKeyHint      = command.Textf("nothing was restored. Print the public key of your signing key: ssh-keygen -y -f SIGN-KEY; then pass it: %s", rerun.Set("--trusted-writer", rerun.Key))
)

// hintRules are all rules, in the order in which they are tried.
var hintRules = slices.Concat(rules{expiredAPIServer, as(ownHints), otherMoment}, sourceRules, causeRules, ConnectRules, accessRules, StoreRules, dataRules, PlainRules, fileRules)

func ownHints(err *HintedError) []command.Text { return err.Hints }

// causeRules are for causes that come with a more general sentinel, so they are tried before it.
var causeRules = rules{
	keyAsPath,
	is(rpctypes.ErrUserEmpty, "%s", logIn), // from etcd's own client
	is(input.ErrTooLarge, "check that you named the right file"),
	is(input.ErrAliases, "check that you named the right file"),
	as(missingBuildHints),
	as(notStartedHints),
	withoutPods,
	when(wrongPassphrase, "run this again, and type the passphrase of that file: %s", SameAgain),
	is(store.ErrIdentity, "a new key can't open an existing backup; pass its own private key file: %s", rerun.Set("--identity", rerun.File)),
	is(store.ErrTrustedWriter, "%s", SignPublicHint),
	is(store.ErrSigner, "%s", signerHint),
	is(recover.ErrNotReady, "check that all nodes run, then allow more time: %s", rerun.Set("--give-up-after", rerun.Duration)),
	obstacleHints,
	is(recover.ErrAlone, "open that port between the control plane nodes, then run this again: %s", SameAgain),
	is(recover.ErrOnlyMember, "to rebuild the other nodes from this one, name all of them, on your own machine: %s", rerun.Set("--ssh", rerun.Login).Without("--on-node", "--from-this-node")),
	is(recover.ErrKubelet, "on that node: systemctl start kubelet; then run this again: %s", SameAgain),
	is(recover.ErrNotAllBack, "start all control plane nodes, then run this again: %s", SameAgain),
	is(recover.ErrNotLost, "to keep that node, run this: %s; to give it up, switch it off first", rerun.Without("--lost")),
	is(rollout.ErrSingle, "to restart it anyway: %s", rerun.Overrule(rerun.Outage)),
	is(rollout.ErrNoSpare, "join a third control plane node first, then run this again: %s", SameAgain),
	is(rollout.ErrNodes, "name each control plane node once: %s", rerun.Set("--ssh", rerun.Login)).and(command.Textf("if a member's node is gone, see how to replace it: %s", SeeStatus)),
	is(rollout.ErrUnhealthy, "see what is wrong: %s", SeeStatus).and(command.Textf("when it is fixed, run this again: %s", SameAgain)),
	as(func(err *rollout.QuotaError) []command.Text {
		return Texts("nothing was changed; choose a quota with room to grow: %s", rerun.Set("--set", rerun.From(&err.Enough)).Without("--unset"))
	}),
	is(rollout.ErrNoWrite, "see what is wrong: %s", SeeStatus),
	is(rollout.ErrValue, "nothing was changed; choose another flag or value: %s", rerun.Set("--set", rerun.Flag)),
	is(rollout.ErrManifest, "make the change by hand, one member at a time; this prints the suggested ones: %s", command.New(command.Cluster, "tune", "--suggest", "-o", "patch")),
	is(rollout.ErrRolledBack, "see whether all members work: %s", SeeStatus).
		and(command.Textf("if the member only needs longer to start: %s", rerun.Set("--give-up-after", rerun.Duration))),
	is(rollout.ErrUnreached, "the node finishes its restart by itself; when it can be reached, go on: %s", SameAgain).
		and(command.Textf("if the node was restarted, and its etcd doesn't work, run there: cp %s /etc/kubernetes/manifests/etcd.yaml", command.Quote(rollout.OldManifest))),
	is(maintain.ErrNoList, "see which members are down: %s", SeeStatus),
	is(maintain.ErrSameName, "see which ID is the right one, and write it instead of the name: %s", SeeMembers),
	is(registry.ErrKMS, "only the API server can decrypt these objects; run this without the file: %s", rerun.Without("--encryption-config")),
	is(restore.ErrAfterLatest, "restore the newest state: %s", rerun.Add("--latest").Without("--at")),
	is(restore.ErrDatabase, "use the data directory of another member: %s; or restore a backup", otherDataDir),
	is(snapshot.ErrNoChecksum, "if you have its whole data directory, restore that, which has newer writes; or restore only this database: %s",
		rerun.Overrule(rerun.NoChecksum)),
	is(snapshot.ErrTooLarge, "check that you named the right file; if it is a snapshot, unpack it first"),
	is(snapshot.ErrEncrypted, "pass the private key file of the --recipient that it was written for: %s", rerun.Set("--identity", rerun.File)),
	is(snapshot.ErrGzip, "unpack your file, then use unpacked.db instead: gunzip <FILE >unpacked.db"),
}

// accessRules are for an etcd or an API server that can't be found or used, and for maintenance that has stopped.
var accessRules = rules{
	as(func(err *discover.NotFoundError) []command.Text { return []command.Text{err.Instead} }),
	as(func(err *maintain.StoppedError) []command.Text {
		if err.Next.IsZero() {
			return nil
		}
		return []command.Text{err.Next}
	}),
	noAPIServer,
}

// noAPIServer is the rule for an API server that can't be reached. The commands for an outage also name the rebuild.
func noAPIServer(f Failure) []command.Text {
	switch {
	case !f.is(tunnel.ErrUnreachable):
		return nil
	case apierrors.IsUnauthorized(f.Err):
		return []command.Text{logInHint, OnNodeHint, endpointsHint}
	case deadline.ProxyAway(f.Err):
		return []command.Text{proxyHint, command.Textf("or %s", sshHint)}
	case slices.Contains([]string{"status", "health", "recover"}, strings.TrimPrefix(f.path, CommandName+" ")):
		return []command.Text{sshHint, orOnNodeHint, endpointsHint, advice.IfGone}
	}
	return []command.Text{sshHint, orOnNodeHint, endpointsHint}
}

var proxyHint = command.Textf("start the proxy, or correct proxy-url in the kubeconfig or HTTPS_PROXY; then run this again: %s", SameAgain)

var logInHint = command.Textf("log in to the cluster again; to check that it worked: kubectl auth whoami")

// damagedHint is for an archive that can't be read beyond some point.
var damagedHint = command.Textf("nothing was restored; see what is intact: %s; restore an earlier time from this list: %s", SeeDamage, SeeBackups)

// dataRules are for damaged data, a recovery that has failed, and refusals that wrap a plainer error.
var dataRules = rules{
	is(store.ErrPlain, "nothing was restored; see which objects are not encrypted: %s; restore another time from this list: %s", SeeDamage, SeeBackups).
		and(unprotectedHint),
	is(store.ErrOrigin, "%s", signerKeyHint).and(unprotectedHint),
	is(store.ErrDamaged, "%s", damagedHint).thenRestore(),
	is(segment.ErrDamaged, "%s", damagedHint).thenRestore(),
	is(restore.ErrHash, "%s", damagedHint).thenRestore(),
	is(restore.ErrFork, "%s", damagedHint).thenRestore(),
	is(restore.ErrGap, "%s", damagedHint).thenRestore(),
	is(store.ErrGap, "choose a time from this list: %s", SeeBackups).thenRestore(),
	is(store.ErrLocation, "use a folder, s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX for another S3 server, gs://BUCKET/PREFIX or azblob://CONTAINER/PREFIX: %s", rerun.Set("--archive", rerun.Location)),
	is(snapshot.ErrDamaged, "restore another snapshot; list those in this folder: %s", seeSnapshots),
	is(lock.ErrHeld, "wait until it has finished, or stop it; then run this again: %s", SameAgain),
	is(nodecheck.ErrNoData, "start on a node that has data; if none has, restore a backup: %s", command.New(command.Nothing, "recover", "FILE", "--on-node")),
	is(recover.ErrRefused, "remove the cause, then run this again: %s", SameAgain),
	is(recover.ErrReturned, "Kubernetes has its old data. See how far this node came: %s", command.New(command.Nothing, "recover", "status", "--on-node")),
	forbiddenByKubernetes,
	when(func(f Failure) bool { return apierrors.IsUnauthorized(f.Err) }, "%s", logInHint),
	when(func(f Failure) bool { return f.is(backup.ErrWrite) && f.is(fs.ErrExist) }, // restore has no --overwrite
		"choose another file, or replace this one: %s", rerun.Add("--overwrite")),
	noMemberAnswers,
}

// PlainRules are for errors with exit code 1. The errors of several members may be joined, so the order matters: a
// wrong certificate or user concerns all members, and the user can fix it; a port that doesn't answer may just belong
// to one dead member.
var PlainRules = rules{
	is(tunnel.ErrForbidden, "ask your administrator for this permission; check it with: %s", CanI(connect.Right{Namespace: "kube-system", Verb: "create", Resource: "pods/portforward"})),
	is(tunnel.ErrKubelet, "an API server that has just started can't reach the kubelets yet: wait 30 seconds, then run this again: %s", SameAgain),
	is(etcd.ErrNeedsTLS, "write the endpoints with https://, and pass etcd's certificates: %s", useOwnFiles.Set("--endpoints", rerun.URL)),
	is(etcd.ErrProxy, "connect to the members themselves: %s", rerun.Set("--endpoints", rerun.URL)),
	is(etcd.ErrNoTLS, "write the endpoints with http://: %s", rerun.Set("--endpoints", rerun.URL)),
	ownCertificates,
	is(etcd.ErrServerName, "connect with an address that the certificate contains; list them on a kubeadm control plane node: openssl x509 -in /etc/kubernetes/pki/etcd/server.crt -noout -ext subjectAltName"),
	when(func(f Failure) bool { return f.is(etcd.ErrUntrusted) && (f.given("--relay") || f.given("--helper")) },
		"the node's CA has not signed this member's certificate; use files that fit: %s", useOwnFiles),
	is(etcd.ErrUntrusted, "--cacert must be the CA that signed etcd's certificates: %s", rerun.Set("--cacert", rerun.File)),
	is(etcd.ErrExpired, "renew it; with kubeadm, on each control plane node: kubeadm certs renew all; if it has not expired, correct this machine's clock"),
	is(etcd.ErrClientCert, "use a client certificate that etcd's CA signed: %s", useOwnFiles),
	is(etcd.ErrLogin, "%s", logIn),
	is(etcd.ErrPermission, "log in as an etcd user with the role root: %s", rerun.Set("--etcd-user", rerun.User)),
	is(tunnel.ErrRefused, "check whether etcd's pod runs: kubectl get pods -A -o wide | grep etcd"),
	is(tunnel.ErrDropped, "run this again: %s", SameAgain),
	is(relay.ErrNoShell, "see what failed: kubectl get events -n kube-system --field-selector type=Warning; if it is the image, choose another: %s", rerun.Set("--helper-image", rerun.Image)),
	is(relay.ErrNotStarted, "see what failed: kubectl get events -n kube-system --field-selector type=Warning; or use --helper instead of --relay: %s", useHelper),
	is(relay.ErrForeign, "nothing was sent to that pod; use --helper instead of --relay: %s", useHelper),
	is(relay.ErrMember, "check whether etcd's pod runs: kubectl get pods -A -o wide | grep etcd; if it does, try without the relay: %s", useHelper),
	is(discover.ErrNoCredentials, "use certificate files instead: %s", useOwnFiles),
	is(backup.ErrAuthority, "pass the CA certificate of your cluster: %s", rerun.Set("--cacert", rerun.File)),
	is(backup.ErrQuota, "nothing was saved: etcd grows during a backup, and its database is nearly full. Free space first: %s", command.New(command.Cluster, "defrag")),
	is(etcd.ErrIncomplete, "%s", notSaved),
	is(etcd.ErrHashMismatch, "%s", notSaved),
	is(snapshot.ErrNotSnapshot, "use a snapshot file; this lists those in this folder, and restores nothing: %s", seeSnapshots),
	is(restore.ErrNoMember, "say which member to restore: %s", rerun.Set("--member", rerun.Member)),
	is(restore.ErrMembers, "name all members of the new cluster: %s", rerun.Set("--initial-cluster", rerun.Members)),
	is(restore.ErrNoScratchSpace, "put the temporary files on a disk with more space: %s", rerun.Set("--scratch-dir", rerun.Dir)),
	is(restore.ErrNoSpace, "nothing was written; choose a folder on a disk with more space: %s", otherDir),
	is(restore.ErrExists, "nothing was changed; choose a new folder: %s", otherDir),
	is(store.ErrSealed, "pass the private key file of this archive: %s", rerun.Set("--identity", rerun.File)),
	is(store.ErrKeys, "--recipient needs a public key (age1…), --identity the file with its private key; create both: %s", createKey),
	is(store.ErrOtherCluster, "choose a new name for this cluster's backups: %s", rerun.Set("--archive-name", rerun.ArchiveName).Without("--cluster-uid")),
	is(store.ErrNoBase, "choose a time from this list: %s", SeeBackups).thenRestore(),
	is(restore.ErrClocks, "add the revision that you want: %s", rerun.Set("--to-revision", rerun.Revision).Without("--at")),
	notInLocation,
	is(restore.ErrNotCaptured, "choose a time from this list: %s; or restore another snapshot file: %s", SeeBackups, seeSnapshots),
	is(restore.ErrRunning, "stop that etcd first; on a kubeadm node: mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/"),
	is(restore.ErrNoLog, "if etcd ran with --wal-dir, name that folder: %s", rerun.Set("--from-wal-dir", rerun.Dir)).
		and(command.Textf("or use the data directory of another member: %s", otherDataDir)).
		and(command.Textf("or give up the newest writes, and restore only its file member/snap/db: %s",
			command.New(command.Nothing, "restore", "FILE", "--overrule", "no-checksum"))),
	is(backup.ErrSpoolFull, "the archive could not be reached for too long; when it can be reached again, take a new full backup: %s", SameAgain),
	is(etcd.ErrApart, "name the one to take: %s", FromMember),
	is(backup.ErrBaseNeeded, "take a full backup: %s", TakeBase),
	is(backup.ErrEventsWithheld, "log in as an etcd user that may read every key: %s", rerun.Set("--etcd-user", rerun.User)),
	is(lock.ErrLost, "run this again: %s", SameAgain),
	is(maintain.ErrUnready, "find the cause: %s", command.New(command.Cluster, "health")),
	is(maintain.ErrNoMember, "use a name from this list: %s", SeeMembers),
	is(maintain.ErrFull, "see what fills it, and how to fix that: %s", SeeStatus),
	is(past.ErrForgotten, "look for an older state in your backups: %s", SeeBackups),
	is(past.ErrNotDeleted, "look for an older state in your backups: %s", SeeBackups),
	is(etcd.ErrSilent, "a snapshot keeps what etcd is about to forget, and --from-file reads it; take one now: %s", command.New(command.Cluster, "backup")),
	is(undelete.ErrTooMuch, "bring back one namespace or object at a time: %s", command.New(command.Cluster, "undelete", "namespace/NAME")),
	is(past.ErrTooMany, "look at a single moment instead, such as one hour ago: %s", command.New(command.Archive, "at", "1h")),
	is(past.ErrNoPrefix, "choose the etcd of your control plane, or name its key prefix: %s", withPrefix),
	ofType[*past.SeveralPrefixesError]("use that cluster's kubeconfig, or name its key prefix: %s", withPrefix),
	is(etcd.ErrOutvoted, "see which member differs (with --endpoints, add --all-members): %s", SeeStatus),
	is(past.ErrNoClock, "replace the time with a revision number, below the current one; this shows the current one: %s", seeRevision),
	is(registry.ErrEncrypted, "copy the API server's encryption configuration from a control plane node to this machine, and pass it: %s", rerun.Set("--encryption-config", rerun.File)),
	is(registry.ErrUnknownFormat, "update this program, and delete nothing: a newer Kubernetes may have written the value"),
	is(registry.ErrDamaged, "choose an earlier moment; see whether etcd has damaged values now: %s", command.New(command.Cluster, "health", "--deep")),
	is(registry.ErrNoKeys, "copy the file from a control plane node again, and pass the copy: %s", rerun.Set("--encryption-config", rerun.File)),
	is(nodecheck.ErrUnsupported, "do the steps by hand: %s", recoveryByHand),
	is(recover.ErrQuorum, "to go back to an earlier state, name a backup: %s", command.New(command.Nothing, "recover", "--on-node", "FILE")),
	is(recover.ErrOther, "see what this node takes part in: %s; to end that: %s",
		command.New(command.Nothing, "recover", "status", "--on-node"), command.New(command.Nothing, "recover", "undo", "--on-node")),
	is(recover.ErrPartial, "use a backup of the main etcd; to restore the one for Events: %s", command.New(command.Nothing, "restore", "FILE", "--live", "--etcd", "events")),
	is(recover.ErrProgram, "build this version for the nodes, with GOOS=linux, CGO_ENABLED=0 and their GOARCH (amd64 or arm64) in the environment, and pass that file: %s", rerun.Set("--program", rerun.File)),
	is(deadline.ErrSilent, "check the node's load and the connection to it, then run this again: %s", SameAgain),
	is(node.ErrDynamic, "build it again with CGO_ENABLED=0 in the environment, and pass that file: %s", rerun.Set("--program", rerun.File)),
	is(agent.ErrHelm, "change it with helm upgrade, or remove it with helm uninstall"),
	is(agent.ErrFolderNode, "start that node; or start a new archive on another one: %s", rerun.Set("--node", rerun.Node)),
	is(agent.ErrNoNode, "see which members are down: %s", SeeStatus),
	is(agent.ErrExpiringKeys, "use keys that don't expire, or a workload identity: %s", rerun.Set("--service-account", rerun.Account).Without("--env-from")).and(
		command.Textf("if your AWS profile assumes a role, use its source profile, and add the option role=ARN to the location")),
	is(agent.ErrNotStarted, "see each agent: %s", SeeAgents),
	is(agent.ErrNotReadBack, "see each agent: %s", SeeAgents),
	is(recover.ErrNoData, "name a backup: %s", rerun.Set("--from-file", rerun.File)),
	is(recover.ErrNoOldData, "restore a backup instead: %s", command.New(command.Nothing, "recover", "FILE")),
	is(recover.ErrUndone, "nothing to do; see whether etcd works: %s", SeeStatus),
	is(recover.ErrCorrupt, "find the member that differs, as root on a control plane node: %s", command.New(command.Nothing, "health", "--deep", "--on-node")),
	is(recover.ErrNodes, "name each running control plane node once: %s", rerun.Set("--ssh", rerun.Login).Without("--lost")),
	is(recover.ErrUnknown, "make sure that all nodes run, then go on with it: %s", SameAgain),
	is(recover.ErrLate, "to go back to the old data now, run this on every control plane node: %s", command.New(command.Nothing, "recover", "undo", "--on-node")),
	is(undelete.ErrGone, "bring it back: %s", command.New(command.Cluster, "undelete", "TYPE/NAME")),
	is(undelete.ErrOtherCluster, "nothing was changed; to copy them into this cluster anyway: %s", UndeleteThroughAPI),
	is(undelete.ErrTerminating, "see what blocks its deletion: kubectl get namespaces -o yaml; once it is gone, run this again: %s", SameAgain),
	is(maintain.ErrNoClock, "choose a revision yourself, for example the current one minus 10000: %s; the current revision is in: %s", rerun.Set("--until", rerun.Revision).Without("--keep"), seeRevision),
	is(segment.ErrVersion, "update this program: kubectl krew upgrade etcd"),
	is(segment.ErrTooLarge, "take a full backup: %s", TakeBase),
	is(backup.ErrDisagree, "see which member differs: %s", command.New(command.Cluster, "health", "--check", "H40", "--deep")),
	is(store.ErrExists, "another backup writes to this archive: stop one of the two, or give this one its own name: %s", rerun.Set("--archive-name", rerun.ArchiveName)),
	is(backup.ErrStalled, "nothing was saved. Choose a healthy member from this list: %s; then back it up: %s", SeeStatus, FromMember),
	is(syscall.ENOSPC, "the disk is full: free some space, then run this again: %s", SameAgain),
	is(syscall.EROFS, "write to another folder: this disk is read-only"),
	membersAreDown,
	when(func(f Failure) bool { return f.is(connect.ErrSearch) && has[x509.UnknownAuthorityError](f.Err) },
		"the kubeconfig has another CA than this API server; use a new copy of /etc/kubernetes/admin.conf: %s", rerun.Set("--kubeconfig", rerun.File)).
		and(orOnNodeHint),
	is(connect.ErrSearch, "%s", sshHint).and(orOnNodeHint),
	is(fs.ErrExist, "nothing was written; choose another file name: %s", rerun.Set("--file", rerun.File)),
	is(fs.ErrPermission, "run the command as root (sudo), or use another folder"),
}

// silenceRules say what to do about members that give no answer at an address of the user's.
var silenceRules = rules{
	when(func(f Failure) bool { return f.given("--endpoints") && f.is(syscall.ECONNREFUSED) },
		"nothing listens there: start etcd, or correct the address: %s", rerun.Set("--endpoints", rerun.URL)),
	when(func(f Failure) bool { return f.given("--endpoints") && has[*net.DNSError](f.Err) }, "correct the name: %s", rerun.Set("--endpoints", rerun.URL)),
	when(func(f Failure) bool {
		return f.given("--endpoints") && f.is(context.DeadlineExceeded, syscall.EHOSTUNREACH, syscall.ENETUNREACH)
	},
		"check that the machine runs, and that no firewall blocks the port; if it is only slow, allow more time: %s", rerun.Set("--timeout", rerun.Duration)),
}

func membersAreDown(f Failure) []command.Text {
	if !f.is(ErrNoVoter, ErrLive) {
		return nil
	}
	return append(silenceRules.Hints(f), command.Textf("see which members are down: %s", SeeStatus))
}

// withoutPods is the rule for a full etcd. Of its ways, those are shown that the command has.
func withoutPods(f Failure) []command.Text {
	if !f.is(errEtcdFull) {
		return nil
	}
	if f.is(connect.ErrPodless) {
		return Texts("etcd is full, so no pod can start to reach it; log in to a control plane node, and see there as root how to make room: %s", command.New(command.Nothing, "status", "--on-node"))
	}
	hints := Texts("etcd is full, so Kubernetes can't create anything; see how to make room, which needs no pod: %s", command.New(command.Kubernetes, "status"))
	if f.is(relay.ErrNoShell) && !f.given("--ssh") {
		hints = append(hints, command.Textf("or reach the nodes by SSH: %s", rerun.Set("--ssh", rerun.Login)))
	}
	onlyForAccess := f.is(connect.ErrNeedsCertificate, connect.ErrHelperImage) || f.given("--helper") || f.given("--relay") || strings.HasSuffix(f.path, " backup")
	if onlyForAccess {
		hints = append(hints, command.Textf("or log in to a control plane node, and run there as root: %s", OnANode))
	}
	if f.is(connect.ErrNeedsCertificate) {
		hints = append(hints, command.Textf("or use your own certificate files: %s", useOwnFiles))
	}
	return hints
}

// fileRules are for what is left of the errors of files.
var fileRules = rules{
	missingPath,
	is(backup.ErrWrite, "nothing was saved; write to another folder or disk: %s", command.New(command.Cluster, "backup", "-f", "FILE")),
}

// thenRestore adds to a rule of restore the command for a time that the user chooses from the list of backups.
func (r rule) thenRestore() rule {
	return func(f Failure) []command.Text {
		hints := r(f)
		if hints == nil || !f.inRestore() || slices.Contains(f.flags.Archive, rerun.Location.String()) {
			return hints
		}
		return append(hints, command.Textf("then run this, with that time: %s", rerun.Set("--at", rerun.Moment).Without("--latest", "--to-revision")))
	}
}

func keyAsPath(f Failure) []command.Text {
	if file, ok := errors.AsType[*fs.PathError](f.Err); !ok || !input.HasKey(file.Path) {
		return nil
	}
	return Texts("you gave a key in place of a file: save it in a file, and pass that file's name")
}

// wrongPassphrase reports whether a key file of age or SSH was not opened by its passphrase.
func wrongPassphrase(f Failure) bool {
	return f.is(store.ErrIdentity) && f.is(age.ErrIncorrectIdentity) || f.is(x509.IncorrectPasswordError)
}

func forbiddenByKubernetes(f Failure) []command.Text {
	forbidden, ok := errors.AsType[*forbiddenError](f.Err)
	if !ok {
		return nil
	}
	hints := Texts("ask your administrator for this permission; check it with: %s", forbidden.check)
	if f.is(connect.ErrSearch) {
		hints = append(hints, command.Textf("if you already have it, etcd is probably down, and the API server refuses everyone; %s", OnNodeHint))
	}
	return hints
}

func noMemberAnswers(f Failure) []command.Text {
	if !f.is(backup.ErrNoMember) {
		return nil
	}
	hints := append(slices.Concat(PlainRules.Hints(f), silenceRules.Hints(f)), command.Textf("find the cause: %s", SeeStatus))
	if f.given("--on-node") {
		return hints
	}
	return append(hints,
		command.Textf("or log in to a control plane node, and back up from there, as root: %s", command.New(command.Nothing, "backup", "--on-node", "-f", "snapshot.db")))
}

func notInLocation(f Failure) []command.Text {
	if !f.is(store.ErrNotFound) {
		return nil
	}
	if folder, ok := errors.AsType[*fs.PathError](f.Err); ok && errors.Is(folder, store.ErrNotFound) { // listing it would fail too
		return Texts("mount the disk or share with this folder, or correct the path: %s", rerun.Set("--archive", rerun.Dir))
	}
	return Texts("correct the location or the name; to see what the location contains: %s", seeLocation(f.flags))
}

// seeLocation returns the command that lists the user's location, without the name that may be the mistake.
func seeLocation(flags command.Flags) command.Text {
	place := append([]string{}, flags.Archive...) // not nil, so that the text keeps these flags
	for _, flag := range []string{"--archive-name", "--etcd"} {
		if i := slices.Index(place, flag); i >= 0 {
			place = slices.Delete(place, i, i+2)
		}
	}
	return command.Textf("%s", SeeBackups).With(command.Flags{Archive: place})
}

func missingPath(f Failure) []command.Text {
	missing, named := errors.AsType[*fs.PathError](f.Err)
	switch {
	case !f.is(fs.ErrNotExist):
		return nil
	case f.is(backup.ErrWrite):
		return Texts("create its folder first: mkdir -p FOLDER")
	case f.inRestore():
		return Texts("list those in this folder: %s", seeSnapshots)
	case named:
		return Texts("look at what is there: ls -l %s", command.Quote(filepath.Dir(missing.Path)))
	}
	return Texts("correct the path; a relative one starts in this folder: pwd")
}

var ErrNoVoter = errors.New("no voter answers")

var ErrLive = errors.New("read through etcd")
