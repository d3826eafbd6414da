package agent

import (
	"context"
	"fmt"
	"path"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
)

// The heartbeat's URL is in one field of a Secret, which is mounted as a volume: a variable would be stored on the node's
// disk, with the container's settings.
const (
	heartbeatField  = "url"
	heartbeatVolume = "heartbeat"
	heartbeatDir    = "/heartbeat"
)

// firstCallLimit is how long a writer that has proven its backup may take for its first call.
const firstCallLimit = 2 * heartbeat.Every

// HeartbeatSecret returns the name of the Secret into which an Installer puts the heartbeat's URL.
func HeartbeatSecret(agent string) string { return agent + "-heartbeat" }

// addHeartbeat mounts the Secret. It is optional, because the backup must start without it. The heartbeat is then silent.
func addHeartbeat(pod *corev1.PodSpec, secret string) {
	source := &corev1.SecretVolumeSource{SecretName: secret, DefaultMode: new(int32(0o400)), Optional: new(true)}
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: heartbeatVolume, VolumeSource: corev1.VolumeSource{Secret: source}})
	c := &pod.Containers[0]
	c.Args = append(c.Args, "--heartbeat-file", path.Join(heartbeatDir, heartbeatField))
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: heartbeatVolume, MountPath: heartbeatDir, ReadOnly: true})
}

// CheckHeartbeatSecret returns an error unless a Secret has a URL that the agents can call.
func CheckHeartbeatSecret(ctx context.Context, client coreclient.SecretsGetter, namespace, name string) error {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	secret, err := client.Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read the heartbeat's URL in namespace %s: %w", namespace, err)
	}
	if _, err := heartbeat.Parse(string(secret.Data[heartbeatField])); err != nil {
		return fmt.Errorf("the field %s of Secret %s/%s is no heartbeat URL: %w", heartbeatField, namespace, name, err)
	}
	return nil
}

// storeHeartbeat applies the Secret for the heartbeat of a plan, if it has a new URL.
func (in *Installer) storeHeartbeat(ctx context.Context, p *Plan, dryRun []string) error {
	if p.request.Heartbeat.IsZero() {
		return nil
	}
	secret := newSecret(p.request.Options, map[string]string{heartbeatField: p.request.Heartbeat.Reveal()})
	secret.Name = p.Heartbeat
	if _, err := apply(ctx, in.Client.CoreV1().Secrets(p.Namespace), secret, dryRun); err != nil {
		return fmt.Errorf("store the heartbeat's URL: %w", err)
	}
	return nil
}

// awaitHeartbeat waits for the writer's first call, and notes in result if the service has not accepted it. Most services
// raise no alarm for a check that was never called.
func (in *Installer) awaitHeartbeat(ctx context.Context, p *Plan, set podSet, result *Result) error {
	if p.Heartbeat == "" {
		return nil
	}
	in.Step("waiting for the first heartbeat")
	for end := time.Now().Add(firstCallLimit); ; {
		writer, err := in.writer(ctx, p, set, result)
		why, final := whyNoFirstCall(writer, err)
		if why == "" {
			return nil
		}
		if final || time.Now().After(end) {
			result.Missing = append(result.Missing, "the heartbeat has not arrived, so you may not be paged: "+why)
			return nil
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return ctx.Err()
		}
	}
}

// whyNoFirstCall returns "" once the service has accepted a call. final means that waiting won't change the reason.
func whyNoFirstCall(writer Agent, unasked error) (why string, final bool) {
	if unasked != nil {
		return unasked.Error(), false
	}
	switch h := writer.Report.Heartbeat; {
	case h == nil:
		return "the agent on " + writer.Node + " has no heartbeat", true
	case h.Problem != "":
		return h.Problem, true
	case h.Age != nil:
		return "", true
	case h.Silent != "":
		return h.Silent, writer.Report.Proofs.Skipped != nil
	}
	return "the service has not answered yet", false
}

// heartbeatProblems returns why the service gets no calls from a writer that keeps up with the changes.
func heartbeatProblems(r *Report) []string {
	switch h := r.Heartbeat; {
	case h == nil:
	case h.Silent != "":
		return []string{"the heartbeat is silent: " + h.Silent}
	case h.Problem != "":
		return []string{"the heartbeat fails: " + h.Problem}
	}
	return nil
}
