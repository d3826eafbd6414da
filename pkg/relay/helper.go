package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

const (
	// helperLife is the time after which the kubelet stops a helper, even if its caller has died.
	helperLife = 60 * time.Second
	// maxFile is the largest file that is read, in bytes. A bundle of CAs may be long.
	maxFile = 1 << 20
)

// HelperOptions are the options of ReadFiles.
type HelperOptions struct {
	Place Place // Members and Peers are not used
	// Image must contain cat. It is only pulled if Pull is set.
	Image  string
	Pull   bool
	Client Client
	// Exec runs argv in a container of a pod and writes its standard output to stdout.
	Exec func(ctx context.Context, namespace, pod, container string, argv []string, stdout io.Writer) error
	// Logger logs what happens to the pod, never the files' contents. It is optional.
	Logger *slog.Logger
}

// Files are the contents of the three files of a Place.
type Files struct{ CA, Cert, Key []byte }

// ReadFiles reads the files of options.Place through a temporary pod on the node. When it
// returns, the pod is deleted, and so are pods that earlier runs left behind. The contents are
// transferred with exec, so they appear in no log, and stay in memory. Errors are ErrNotStarted
// and those of Exec, and wrap the API server's.
func ReadFiles(ctx context.Context, options HelperOptions) (files *Files, err error) {
	if err := options.Place.validateFiles(); err != nil {
		return nil, errors.Join(ErrNotStarted, err)
	}
	h := &helper{podClient: newPodClient(options.Client, options.Logger), options: options}
	return h.run(ctx)
}

// helper runs a pod that does nothing but mount three files of its node.
type helper struct {
	podClient
	options HelperOptions
}

func (h *helper) run(ctx context.Context) (files *Files, err error) {
	i := newInstance(helperName, h.options.Place)
	if err := h.start(ctx, i); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, h.remove(ctx, i)) }()
	if err := sweep(ctx, h.client, i.namespace, i.created); err != nil {
		h.log.Warn("earlier pods are left", "error", err) // they are harmless
	}
	files = &Files{}
	for _, file := range []struct {
		name string
		into *[]byte
	}{{"ca", &files.CA}, {"cert", &files.Cert}, {"key", &files.Key}} {
		if *file.into, err = h.read(ctx, i, file.name); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (h *helper) start(ctx context.Context, i *instance) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startLimit, fmt.Errorf("%w in %s", ErrLate, startLimit))
	defer cancel()
	defer func() { err = h.undo(ctx, i, err) }()
	if err := h.create(ctx, i, idlePod(i.name, helperName, h.options.Place, h.options.Image, h.options.Pull, helperLife)); err != nil {
		return err
	}
	return h.awaitRunning(ctx, i)
}

// idlePod returns a pod that runs cat, which waits for input for ever. So the image needs no other program.
func idlePod(name, kind string, place Place, image string, pull bool, life time.Duration) *corev1.Pod {
	pod := filesPod(name, kind, place, life)
	c := &pod.Spec.Containers[0]
	c.Name, c.Image, c.ImagePullPolicy = kind, image, corev1.PullNever
	if pull {
		c.ImagePullPolicy = corev1.PullIfNotPresent
	}
	c.Command, c.Stdin = []string{"cat"}, true
	return pod
}

func (h *helper) read(ctx context.Context, i *instance, name string) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startLimit, fmt.Errorf("%w for %s", deadline.ErrSilent, startLimit))
	defer cancel()
	var content limited
	err := h.options.Exec(ctx, i.namespace, i.name, helperName, []string{"cat", path.Join(mountDir, name)}, &content)
	if err == nil && len(content.text) == 0 {
		err = errors.New("it is empty")
	}
	if err != nil {
		return nil, fmt.Errorf("read %s of %s through pod %s/%s: %w", name, i.node, i.namespace, i.name, err)
	}
	return content.text, nil
}

// limited is a buffer for at most maxFile bytes.
type limited struct{ text []byte }

func (l *limited) Write(p []byte) (int, error) {
	if len(l.text)+len(p) > maxFile {
		return 0, fmt.Errorf("it is longer than %d bytes", maxFile)
	}
	l.text = append(l.text, p...)
	return len(p), nil
}
