package binaries

import (
	"fmt"
	"os"
	"path/filepath"
)

// ReleaseEnv names the variable that selects the tests' version of Kubernetes, such as "1.30". By default it is the newest.
const ReleaseEnv = "KUBECTL_ETCD_KUBERNETES"

// CacheDir returns the folder of the cache and creates it: $KUBECTL_ETCD_CACHE, or kubectl-etcd in
// the user's cache directory.
func CacheDir() (string, error) {
	dir := os.Getenv("KUBECTL_ETCD_CACHE")
	if dir == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("find a cache directory (set KUBECTL_ETCD_CACHE): %w", err)
		}
		dir = filepath.Join(user, "kubectl-etcd")
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("resolve cache directory: %w", err)
	}
	return dir, os.MkdirAll(dir, 0o755)
}
