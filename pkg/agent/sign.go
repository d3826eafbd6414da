package agent

import (
	"context"
	"crypto/ed25519"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// signField is the field of a Secret that has the signing key.
const signField = "sign-key"

// SignSecret returns the name of the Secret into which an Installer puts the signing key of an agent.
func SignSecret(agent string) string { return agent + "-sign-key" }

// ReadSignKey returns the signing key in a Secret.
func ReadSignKey(ctx context.Context, client coreclient.SecretsGetter, namespace, name string) (ed25519.PrivateKey, error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	secret, err := client.Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read the signing key in namespace %s: %w", namespace, err)
	}
	key, err := store.ParseSigner(secret.Data[signField])
	if err != nil {
		return nil, fmt.Errorf("read the field %s of Secret %s/%s: %w", signField, namespace, name, err)
	}
	return key, nil
}

// StoreSignKey creates a Secret with a private key in PEM, for agents that a manifest or the chart describes. It has no labels,
// so neither an Installer nor Argo CD takes it for its own, and deletes it.
func StoreSignKey(ctx context.Context, client coreclient.SecretsGetter, namespace, name string, key []byte) error {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Data: map[string][]byte{signField: key}}
	if _, err := client.Secrets(namespace).Create(ctx, secret, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("store the signing key in namespace %s: %w", namespace, err)
	}
	return nil
}

// createSignKey creates the Secret for the signing key of a plan, if it has one.
func (in *Installer) createSignKey(ctx context.Context, p *Plan, dryRun []string) error {
	if p.SignSecret == "" {
		return nil
	}
	secret := newSecret(p.request.Options, map[string]string{signField: string(p.request.SignKey)})
	secret.Name = p.SignSecret
	if _, err := apply(ctx, in.Client.CoreV1().Secrets(p.Namespace), secret, dryRun); err != nil {
		return fmt.Errorf("store the signing key: %w", err)
	}
	return nil
}
