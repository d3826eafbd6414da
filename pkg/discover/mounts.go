package discover

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// file is a file in a container that comes from a Secret or a ConfigMap.
type file struct {
	secret, configMap string // the object's name; one of them is empty
	key               string // in the object's data
}

// mounted returns a client certificate from the Secrets that an etcd pod mounts. It tries the one that row
// knows, then the server's certificate, then all others. The certificate must be valid for clients.
func (r secretReader) mounted(ctx context.Context, cluster Cluster, row distroRow) (*Secret, error) {
	pod, container, err := r.somePod(ctx, cluster)
	if err != nil {
		return nil, err
	}
	settings := cluster.Pods[0].Settings
	client := row.client(newProcess(pod, container), settings)
	for _, candidate := range mountedPairs(pod, container, client, servedFiles(settings)) {
		found, err := r.pair(ctx, pod.Namespace, candidate[0], candidate[1])
		if err != nil && !apierrors.IsNotFound(err) { // an optional Secret may not exist
			return nil, err
		}
		if found == nil || !isForClients(found.Cert) {
			continue
		}
		if ca, ok := fileAt(pod, container, settings["trusted-ca-file"].Value); ok {
			data, err := r.data(ctx, pod.Namespace, ca)
			if err != nil {
				return nil, err
			}
			found.CA = data[ca.key]
		}
		return found, nil
	}
	return nil, fmt.Errorf("read certificates of pod %s/%s: %w", pod.Namespace, pod.Name, ErrNoCredentials)
}

// somePod returns the first pod of the cluster that still exists.
func (r secretReader) somePod(ctx context.Context, cluster Cluster) (*corev1.Pod, *corev1.Container, error) {
	for _, p := range cluster.Pods {
		pod, err := r.client.CoreV1().Pods(p.Namespace).Get(ctx, p.Name, metav1.GetOptions{ResourceVersion: cached})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("get pod %s/%s: %w", p.Namespace, p.Name, err)
		}
		if container := containerNamed(pod, p.Container); container != nil {
			return pod, container, nil
		}
	}
	return nil, nil, fmt.Errorf("read certificates of cluster %s: %w: no pod is left", cluster.Name, ErrNoCredentials)
}

// mountedPairs returns pairs of files that may be a client certificate with its key: first the preferred
// ones, then those with usual names in all Secrets that the container mounts.
func mountedPairs(pod *corev1.Pod, container *corev1.Container, preferred ...clientFiles) [][2]file {
	var pairs [][2]file
	for _, files := range preferred {
		cert, certOK := fileAt(pod, container, files.cert)
		key, keyOK := fileAt(pod, container, files.key)
		if certOK && keyOK {
			pairs = append(pairs, [2]file{cert, key})
		}
	}
	for _, mount := range container.VolumeMounts {
		volume := volumeOf(pod, mount.Name)
		if volume == nil {
			continue
		}
		secrets, _ := sourcesOf(volume)
		for _, source := range secrets {
			for _, names := range pairNames {
				pairs = append(pairs, [2]file{{secret: source.secret, key: names[0]}, {secret: source.secret, key: names[1]}})
			}
		}
	}
	return pairs
}

// pair reads a certificate and its key. It returns nil if the Secret doesn't have them.
func (r secretReader) pair(ctx context.Context, namespace string, cert, key file) (*Secret, error) {
	if cert.secret == "" || cert.secret != key.secret {
		return nil, nil
	}
	secret, err := r.secret(ctx, namespace, cert.secret)
	if err != nil {
		return nil, err
	}
	return pairAt(secret, cert.key, key.key), nil
}

func (r secretReader) data(ctx context.Context, namespace string, f file) (map[string][]byte, error) {
	if f.configMap != "" {
		return r.configMap(ctx, namespace, f.configMap)
	}
	secret, err := r.secret(ctx, namespace, f.secret)
	if err != nil {
		return nil, err
	}
	return secret.Data, nil
}

// fileAt finds the Secret or ConfigMap behind a path in container.
func fileAt(pod *corev1.Pod, container *corev1.Container, name string) (file, bool) {
	for _, mount := range container.VolumeMounts {
		inside, ok := below(mount.MountPath, name)
		volume := volumeOf(pod, mount.Name)
		if !ok || volume == nil {
			continue
		}
		inside = path.Join(mount.SubPath, inside)
		secrets, configMaps := sourcesOf(volume)
		for _, source := range append(secrets, configMaps...) {
			if f, ok := source.at(inside); ok {
				return f, true
			}
		}
	}
	return file{}, false
}

// below returns name relative to dir, and false if it is not in dir. If dir is name itself, as with a
// file that is mounted with subPath, below returns "".
func below(dir, name string) (string, bool) {
	inside, ok := strings.CutPrefix(path.Clean(name), path.Clean(dir))
	if !ok || inside != "" && inside[0] != '/' {
		return "", false
	}
	return strings.TrimPrefix(inside, "/"), true
}

func volumeOf(pod *corev1.Pod, name string) *corev1.Volume {
	at := slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	if at < 0 {
		return nil
	}
	return &pod.Spec.Volumes[at]
}

// source is a Secret or ConfigMap in a volume. items maps its keys to paths. Without items, each key is
// its own path.
type source struct {
	secret, configMap string
	items             []corev1.KeyToPath
}

func (s source) at(name string) (file, bool) {
	f := file{secret: s.secret, configMap: s.configMap, key: name}
	if len(s.items) == 0 {
		return f, !strings.Contains(name, "/")
	}
	for _, item := range s.items {
		if item.Path == name {
			f.key = item.Key
			return f, true
		}
	}
	return f, false
}

// sourcesOf returns the Secrets and the ConfigMaps whose keys are files of a volume.
func sourcesOf(volume *corev1.Volume) (secrets, configMaps []source) {
	if volume.Secret != nil {
		secrets = append(secrets, source{secret: volume.Secret.SecretName, items: volume.Secret.Items})
	}
	if volume.ConfigMap != nil {
		configMaps = append(configMaps, source{configMap: volume.ConfigMap.Name, items: volume.ConfigMap.Items})
	}
	if volume.Projected != nil {
		for _, p := range volume.Projected.Sources {
			if p.Secret != nil {
				secrets = append(secrets, source{secret: p.Secret.Name, items: p.Secret.Items})
			}
			if p.ConfigMap != nil {
				configMaps = append(configMaps, source{configMap: p.ConfigMap.Name, items: p.ConfigMap.Items})
			}
		}
	}
	return secrets, configMaps
}

// isForClients reports whether a certificate is valid for clients. Without extended key usages it is valid
// for everything.
func isForClients(certificate []byte) bool {
	cert, err := leaf(certificate)
	if err != nil {
		return false
	}
	unrestricted := len(cert.ExtKeyUsage) == 0 && len(cert.UnknownExtKeyUsage) == 0
	return unrestricted || slices.ContainsFunc(cert.ExtKeyUsage, func(u x509.ExtKeyUsage) bool {
		return u == x509.ExtKeyUsageClientAuth || u == x509.ExtKeyUsageAny
	})
}

func leaf(certificate []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(certificate)
	if block == nil {
		return nil, errors.New("decode certificate: no PEM in it")
	}
	return x509.ParseCertificate(block.Bytes)
}
