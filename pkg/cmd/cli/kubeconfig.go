package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// maxKubeconfig has room for thousands of clusters.
const maxKubeconfig = 64 << 20

// refuseHugeKubeconfig refuses a file such as a snapshot, or one with huge aliases, which client-go would read into memory.
// A pipe can be read only once, so client-go gets what was read.
func (s *Session) refuseHugeKubeconfig() error {
	piped := map[string][]byte{}
	for _, path := range s.kubeconfigPaths() {
		info, err := os.Stat(path)
		if err != nil || info.IsDir() || path == os.DevNull {
			continue
		}
		once := !info.Mode().IsRegular()
		if _, read := piped[path]; read || once && runtime.GOOS == "windows" { // it has no /dev/fd
			continue
		}
		text, err := readKubeconfig(path, info.Size())
		if err == nil && once {
			piped[path], err = withAbsolutePaths(text, path)
		}
		if err != nil {
			return noKubeconfig(fmt.Errorf("%s is not a kubeconfig: %w", path, err))
		}
	}
	if len(piped) == 0 {
		return nil
	}
	return s.loadPiped(piped)
}

func (s *Session) kubeconfigPaths() []string {
	if path := *s.Kube.KubeConfig; path != "" {
		return []string{path}
	}
	if home, err := os.UserHomeDir(); err == nil && s.kubeconfigPlace() == defaultKubeconfig {
		return []string{filepath.Join(home, ".kube", "config")}
	}
	return filepath.SplitList(s.kubeconfigPlace())
}

var errHugeKubeconfig = errors.New("it is larger than 64 MiB")

// readKubeconfig returns an error only for a text that is too large. client-go reports the others, if the command needs the file.
func readKubeconfig(path string, size int64) ([]byte, error) {
	if size > maxKubeconfig {
		return nil, errHugeKubeconfig
	}
	var text []byte
	if file, err := os.Open(path); err == nil {
		text, _ = io.ReadAll(io.LimitReader(file, maxKubeconfig+1))
		_ = file.Close() // it was only read
	}
	if len(text) > maxKubeconfig {
		return nil, errHugeKubeconfig
	}
	if err := input.CheckYAML(text); errors.Is(err, input.ErrAliases) {
		return nil, err
	}
	return text, nil
}

// withAbsolutePaths returns a kubeconfig that means the same in another place.
func withAbsolutePaths(text []byte, path string) ([]byte, error) {
	config, err := input.Kubeconfig(text)
	if err != nil {
		return nil, errors.New("its YAML is wrong") // the cause may be a Go struct, or quote a key
	}
	folder, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	if err := clientcmd.ResolvePaths(clientcmd.GetConfigFileReferences(config), folder); err != nil {
		return nil, err
	}
	return clientcmd.Write(*config)
}

// loadPiped lets client-go load the kubeconfig now, which it then keeps. It reads only from paths, so it gets each text
// through a new pipe: no key is written to a disk.
func (s *Session) loadPiped(piped map[string][]byte) error {
	loader := s.Kube.ToRawKubeConfigLoader()
	rules, ok := loader.ConfigAccess().(*clientcmd.ClientConfigLoadingRules)
	if !ok {
		panic("the kubeconfig's loader has no rules")
	}
	given := *rules
	defer func() { *rules = given }()
	rules.Precedence = slices.Clone(rules.Precedence)
	var writers sync.WaitGroup
	defer writers.Wait()
	for path, text := range piped {
		r, w, err := os.Pipe()
		if err != nil {
			return fmt.Errorf("read kubeconfig: %w", err)
		}
		defer r.Close() //nolint:errcheck // only read; this ends a write that is not read
		writers.Go(func() {
			_, _ = w.Write(text) // it fails only if client-go has stopped reading
			_ = w.Close()
		})
		name := "/dev/fd/" + strconv.Itoa(int(r.Fd()))
		if rules.ExplicitPath == path {
			rules.ExplicitPath = name
		}
		if i := slices.Index(given.Precedence, path); i >= 0 {
			rules.Precedence[i] = name
		}
	}
	if _, err := loader.RawConfig(); err != nil {
		return s.kubeconfigError(err)
	}
	return nil
}
