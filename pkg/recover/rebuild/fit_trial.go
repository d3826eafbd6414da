package rebuild

import (
	"context"
	"crypto"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

const (
	apiServer         = "kube-apiserver"
	controllerManager = "kube-controller-manager"
	scheduler         = "kube-scheduler"
)

// trial compares one set of files with the backup. Its checks return a *Rejection if the set doesn't fit.
type trial struct {
	backup *backup
	now    time.Time

	set       *nodefiles.Set
	pods      map[string]*corev1.Pod
	view      *view
	tokenKeys []crypto.PublicKey
	caveats   []string
}

func (t *trial) run(ctx context.Context, c Candidate) error {
	// What shows that the files are of another cluster or time comes first: the last rejection explains the most.
	for passed, check := range []func() error{
		func() error { return t.open(ctx, c) },
		func() error { return t.readManifests(apiServer, controllerManager, scheduler) },
		func() error { return t.readCluster(ctx) },
		t.checkClusterCA,
		t.checkVersion,
		func() error { return t.readManifests("etcd") },
		t.checkOtherCAs,
		t.checkServiceAccountKey,
		t.checkNamedFiles,
		t.checkValues,
		t.checkTokens,
	} {
		if err := check(); err != nil {
			if rejection, ok := errors.AsType[*Rejection](err); ok {
				own := *rejection // sets share those of a view
				own.Origin, own.passed = c.origin(), passed
				return &own
			}
			return err
		}
	}
	return nil
}

func (t *trial) open(ctx context.Context, c Candidate) error {
	set, err := c.open(ctx)
	if err != nil {
		return err
	}
	t.set, t.pods = new(*set), map[string]*corev1.Pod{}
	t.set.Files = slices.Clone(set.Files) // checkCA may replace one
	return nil
}

func (t *trial) find(file string) int {
	return slices.IndexFunc(t.set.Files, func(f nodefiles.File) bool { return f.Path == path.Clean(file) })
}

// leftOut says why a file that may have been on the node is not in the set, or returns "".
func (t *trial) leftOut(file string) string {
	for _, o := range t.set.LeftOut {
		if o.Why != nodefiles.Missing && (o.Path == file || strings.HasPrefix(file, o.Path+"/")) {
			return string(o.Why)
		}
	}
	return ""
}

func (t *trial) read(file string) ([]byte, error) {
	if i := t.find(file); i >= 0 {
		return t.set.Files[i].Data, nil
	}
	if why := t.leftOut(file); why != "" {
		return nil, reject(Incomplete, nextAdd, "%s was left out: %s", file, why)
	}
	return nil, reject(Incomplete, nextAdd, "%s is missing", file)
}

func (t *trial) readManifests(parts ...string) error {
	for _, part := range parts {
		file := nodefiles.Manifests + "/" + part + ".yaml"
		text, err := t.read(file)
		if err != nil {
			return err
		}
		if t.pods[part], err = discover.ParseStaticPod(string(input.Text(text))); err != nil {
			return reject(Incomplete, "correct it, and pass all files as a tar file with --node-files", "%s is not a pod: %v", file, err)
		}
	}
	return nil
}

// readCluster reads the backup with the set's encryption config, because ConfigMaps may be encrypted too.
func (t *trial) readCluster(ctx context.Context) (err error) {
	config := &encryption{}
	if file := discover.StaticFile(t.pods[apiServer], "encryption-provider-config"); file != "" {
		text, err := t.read(file)
		if err != nil {
			return err
		}
		if config, err = parseEncryption(file, text); err != nil {
			return reject(Incomplete, "correct it, and pass all files as a tar file with --node-files", "%s has %v", file, err)
		}
	}
	if t.view, err = t.backup.view(ctx, config); err == nil && t.view.unusable != nil {
		return t.view.unusable
	}
	return err
}

var (
	minorOfImage   = regexp.MustCompile(`:v?(\d+\.\d+)\.\d[^/:@]*(@.*)?$`)
	minorOfVersion = regexp.MustCompile(`(\d+\.\d+)\.\d`)
)

func (t *trial) checkVersion() error {
	container := discover.StaticContainer(t.pods[apiServer])
	if container == nil {
		container = &t.pods[apiServer].Spec.Containers[0]
	}
	files, data := minorOfImage.FindStringSubmatch(container.Image), minorOfVersion.FindStringSubmatch(t.view.cluster.Version)
	switch {
	case files == nil || data == nil:
		t.caveats = append(t.caveats, fmt.Sprintf("the API server's image %s can't be compared with the backup's Kubernetes version %q; check that both have the same minor version",
			container.Image, t.view.cluster.Version))
	case files[1] != data[1]:
		return reject(OtherVersion, "use files and a backup from the same side of the upgrade", "the API server is of Kubernetes %s, and the backup is of %s", files[1], data[1])
	}
	return nil
}

// fileFlags name the files that a part needs to start, and that kubeadm doesn't make.
var fileFlags = [...]struct{ part, flags string }{
	{apiServer, "admission-control-config-file audit-policy-file audit-webhook-config-file authentication-config authentication-token-webhook-config-file " +
		"authorization-config authorization-policy-file authorization-webhook-config-file client-ca-file egress-selector-config-file " +
		"kubelet-certificate-authority oidc-ca-file requestheader-client-ca-file token-auth-file tracing-config-file"},
	{controllerManager, "client-ca-file cloud-config cluster-signing-cert-file cluster-signing-key-file root-ca-file service-account-private-key-file"},
	{scheduler, "config"},
}

// fitSystemCAs are the folders that every machine has by itself (kubeadm's phases/controlplane/volumes.go).
var fitSystemCAs = regexp.MustCompile(`^/(etc/(ssl/certs|pki|ca-certificates)|usr/(local/)?share/ca-certificates)/`)

func (t *trial) checkNamedFiles() error {
	for _, its := range fileFlags {
		for flag := range strings.FieldsSeq(its.flags) {
			file := discover.StaticFile(t.pods[its.part], flag)
			if !path.IsAbs(file) || fitSystemCAs.MatchString(file) {
				continue
			}
			if _, err := t.read(file); err != nil {
				missing, _ := errors.AsType[*Rejection](err)
				return reject(Incomplete, nextAdd, "%s needs the file of --%s, and %s", its.part, flag, missing.Problem)
			}
		}
	}
	return nil
}

func (t *trial) checkValues() error {
	if t.view.unreadable != nil {
		return t.view.unreadable
	}
	for _, plugin := range t.view.plugins {
		t.caveats = append(t.caveats, fmt.Sprintf("only the name of the KMS plugin %s was checked, not its key; the plugin must run on the new machine, and reach the same key", plugin))
	}
	return nil
}
