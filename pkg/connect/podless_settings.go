package connect

import (
	"cmp"
	"context"
	"io"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// settingsLimit is how long a node's settings may take. A pod that mounts a missing file never starts.
const settingsLimit = 30 * time.Second

// settingsFile returns the file that has a cluster's settings on each of its hosts, or "" if its path is not known, or
// nobody needs it.
func (o *opener) settingsFile(c discover.Cluster) string {
	if !o.ReadSettings || c.Distro != string(distro.Kubespray) {
		return ""
	}
	return map[string]string{"main": "/etc/etcd.env", "events": "/etc/etcd-events.env"}[c.Name]
}

// addSettings reads the settings of the members on nodes where a relay runs. It uses helpers, because a relay that
// mounted the file would not start without it.
func (o *opener) addSettings(ctx context.Context, k *Kubernetes, c *Cluster, w ways) {
	file := o.settingsFile(c.Cluster)
	if file == "" {
		return
	}
	defer o.Wait("waiting for temporary pods to read " + file)()
	ctx, cancel := context.WithTimeout(ctx, settingsLimit)
	defer cancel()
	errs := make([]error, len(c.Members))
	var reading sync.WaitGroup
	for i, m := range c.Members {
		if w.on(m.Pod.Node) == nil {
			continue
		}
		reading.Go(func() {
			var settings discover.Settings
			if settings, errs[i] = o.readSettings(ctx, k, *m.Pod, file); errs[i] == nil {
				m.Pod.Settings, c.Pods[i].Settings, m.Quota = settings, settings, quotaOf(settings)
			}
		})
	}
	reading.Wait()
	for i, err := range errs {
		if err != nil {
			o.Notice(warning.Note(warning.State, "%s of %s was not read, so its settings are not known: %s", file, c.Members[i].Name, etcd.Shorten(err)))
		}
	}
}

func (o *opener) readSettings(ctx context.Context, k *Kubernetes, pod discover.Pod, file string) (discover.Settings, error) {
	image := o.HelperImage
	if node, err := k.Client.CoreV1().Nodes().Get(ctx, pod.Node, metav1.GetOptions{ResourceVersion: "0"}); err == nil && image == "" {
		image = imageWithCat(node.Status.Images)
	}
	files, err := o.readNode(ctx, relay.HelperOptions{
		Place: relay.Place{Namespace: pod.Namespace, Node: pod.Node, CA: file, Cert: file, Key: file},
		Image: cmp.Or(image, shellImage), Pull: image == o.HelperImage, Client: k.Client, Logger: o.Logger,
		Exec: func(ctx context.Context, namespace, pod, container string, argv []string, stdout io.Writer) error {
			return k.dialer.Exec(ctx, tunnel.Pod{Namespace: namespace, Name: pod}, container, argv, stdout)
		},
	})
	if err != nil {
		return nil, err
	}
	return discover.EnvSettings(files.CA), nil
}
