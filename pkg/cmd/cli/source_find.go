package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"

	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// FindsArchive is the help's paragraph for a command that calls FindArchive.
const FindsArchive = "Without --archive, it reads the agent's archive, or the one that the file of --identity names."

// FindArchive sets the archive in spec, unless the user has named one. It takes the archive that the kubeconfig's agent
// writes, or else the one that the key file names.
func (s *Session) FindArchive(ctx context.Context, spec *source.Spec) error {
	if spec.Archive.Location == "" && !s.Given("endpoints") {
		spec.Agent = s.KubeconfigAgent()
	}
	return s.findArchive(ctx, spec)
}

// FindArchiveByKey is FindArchive without a cluster to ask.
func (s *Session) FindArchiveByKey(ctx context.Context, spec *source.Spec) error {
	spec.Agent, spec.ClusterUID = nil, nil
	return s.findArchive(ctx, spec)
}

func (s *Session) findArchive(ctx context.Context, spec *source.Spec) error {
	a, err := source.FindArchive(ctx, *spec)
	if err == nil {
		s.UseArchive(spec, a)
	}
	return err
}

// ArchiveInstead makes an archive the source of a command that can't connect to etcd, if the user has given its key.
// Otherwise it returns failure.
func (s *Session) ArchiveInstead(ctx context.Context, spec *source.Spec, failure error) error {
	hasKey := s.Given("identity") || IsHidden(failure) && len(spec.Archive.Identities) > 0
	mistyped := has[*UsageError](failure) || has[*connect.SeveralError](failure) || has[*connect.UnknownError](failure)
	if !hasKey || ctx.Err() != nil || mistyped {
		return failure
	}
	if err := s.FindArchive(ctx, spec); errors.Is(err, source.ErrNoLocation) {
		return failure
	} else if err != nil {
		return err
	}
	s.Log.Info("can't connect to etcd", "because", failure)
	s.Noticef("etcd can't be reached, so the archive is read; -v shows why")
	return nil
}

// UseArchive makes an archive the source. Printed commands find one that was found in the same way, because its location
// alone would not give them the store's keys.
func (s *Session) UseArchive(spec *source.Spec, a source.Archive) {
	spec.Archive = a
	if !a.Found() {
		return
	}
	if a.FromAgent() {
		s.usedKubeconfig.Store(true)
	}
	given := a.AsGiven()
	s.archiveFound = true
	s.HintFlags.Archive = source.Archive{Name: given.Name, CAFile: given.CAFile, Identities: given.Identities}.Args()
	if cmp.Or(given.Etcd, "main") != "main" {
		s.HintFlags.Archive = append(s.HintFlags.Archive, "--etcd", given.Etcd)
	}
	s.HintFlags.Archive = slices.Concat(s.HintFlags.Archive, s.KubeFlags())
}

// KubeconfigAgent returns the way to the agent of the kubeconfig's cluster, or nil if there is no kubeconfig to use.
func (s *Session) KubeconfigAgent() *source.Agent {
	config, err := s.ConfigAside()
	if err != nil {
		s.Log.Info("can't look for the backup agent", "because", err)
		if s.HasKubeconfig() {
			s.Warn(warning.Note(warning.Detour, "no agent is looked for: %v", err))
		}
		return nil
	}
	core, coreErr := coreclient.NewForConfig(config)
	apps, appsErr := appsclient.NewForConfig(config)
	roles, rolesErr := rbacclient.NewForConfig(config)
	if err := cmp.Or(coreErr, appsErr, rolesErr); err != nil {
		s.Warn(warning.Note(warning.Detour, "no agent is looked for: %v", err))
		return nil
	}
	if config.ExecProvider == nil { // a login may ask at the terminal
		s.Stepf("looking for the backup agent at %s", WithoutPassword(config.Host))
	}
	return s.agentIn(core, apps, roles)
}

func (s *Session) agentIn(core coreclient.CoreV1Interface, apps appsclient.AppsV1Interface, roles rbacclient.ClusterRoleBindingsGetter) *source.Agent {
	return &source.Agent{
		Client: core, Apps: apps, Roles: roles, Context: s.ContextName(), Unrelated: s.Given("ssh") || s.Given("on-node"),
		Getenv: s.Getenv, Timeout: connect.APITimeout, Log: s.Log,
	}
}
