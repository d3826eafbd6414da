package source

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

func TestFallbackArchive(t *testing.T) {
	for name, test := range map[string]struct {
		namespace, annotation, etcd, location, signKey string // of the agent
		byDefault, want                                string
		onNode                                         bool
	}{
		"the agent's":        {namespace: "kube-system", etcd: "main", location: "s3://a", want: "s3://a"},
		"the default first":  {namespace: "kube-system", etcd: "main", location: "s3://a", byDefault: "s3://b", want: "s3://b"},
		"a tenant's pod":     {namespace: "shop", etcd: "main", location: "s3://a"},
		"a kubelet's pod":    {namespace: "kube-system", annotation: corev1.MirrorPodAnnotationKey, etcd: "main", location: "s3://a"},
		"of another etcd":    {namespace: "kube-system", etcd: "events", location: "s3://a"},
		"a folder on a node": {namespace: "kube-system", etcd: "main", location: t.TempDir(), onNode: true},
		"one that signs":     {namespace: "kube-system", etcd: "main", location: "s3://a", want: "s3://a", signKey: "key"},
	} {
		installed := agent.Options{SignKey: test.signKey, Args: []string{"--archive", test.location, "--archive-name", "prod", "--archive-etcd", test.etcd}}
		template := agent.DaemonSet(installed).Spec.Template
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace, pod.Annotations, pod.Spec.NodeName = test.namespace, map[string]string{test.annotation: ""}, "node1"
		var announced, read Archive
		spec := Spec{
			Archive: Archive{Location: test.byDefault, Default: true}, OnFallback: func(a Archive) { announced = a },
			Etcd: &Etcd{}, Agent: agentWith(pod),
		}
		err := spec.withFallback(t.Context(), AtRevision(1), func(r reader) (bool, error) {
			if a, ok := r.(archiveReader); ok { // it is not opened
				read = a.Archive
				return false, nil
			}
			return true, past.ErrForgotten
		})
		folder, onNode := errors.AsType[*AgentFolderError](err)
		if read.Location != test.want || announced.Location != test.want || read.byAgent.Signed != (test.signKey != "") ||
			(err == nil) != (test.want != "") || onNode != test.onNode || onNode && folder.Node != "node1" {
			t.Errorf("%s: read %+v, %v", name, read, err)
		}
	}
}

// Only what etcd has forgotten is looked for in an archive, and only if the caller has not acted yet.
func TestWhenOpenFallsBack(t *testing.T) {
	for name, test := range map[string]struct {
		moment    Moment
		cause     error
		pin, want bool
	}{
		"forgotten":               {moment: AtRevision(1), cause: past.ErrForgotten, want: true},
		"pinned":                  {moment: AtRevision(1), cause: past.ErrForgotten, pin: true},
		"another error":           {moment: AtRevision(1), cause: context.DeadlineExceeded},
		"no deletion at all":      {cause: past.ErrNotDeleted, want: true},
		"no deletion at a moment": {moment: AtRevision(1), cause: past.ErrNotDeleted},
	} {
		spec := Spec{Archive: Archive{Location: t.TempDir(), Default: true}, Etcd: &Etcd{}, Prefix: "/registry/", Scratch: t.TempDir()}
		_, err := Open(t.Context(), spec, test.moment, func(s *State) error {
			if test.pin {
				s.Pin()
			}
			return test.cause
		})
		if errors.As(err, new(*NoArchiveError)) != test.want || errors.Is(err, test.cause) == test.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
