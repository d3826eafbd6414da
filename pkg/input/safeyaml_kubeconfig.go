package input

import (
	"errors"
	"fmt"
	"os"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// Kubeconfig is [clientcmd.Load] after [CheckYAML].
func Kubeconfig(text []byte) (*api.Config, error) {
	if err := CheckYAML(text); err != nil {
		return nil, err
	}
	return clientcmd.Load(text)
}

// KubeconfigFile is [clientcmd.LoadFromFile] after [CheckYAML].
func KubeconfigFile(path string) (*api.Config, error) {
	if err := checkFile(path); err != nil {
		return nil, err
	}
	return clientcmd.LoadFromFile(path)
}

// RESTConfig is [clientcmd.BuildConfigFromFlags] after [CheckYAML].
func RESTConfig(server, path string) (*rest.Config, error) {
	if err := checkFile(path); err != nil {
		return nil, err
	}
	return clientcmd.BuildConfigFromFlags(server, path)
}

func checkFile(path string) error {
	text, _ := os.ReadFile(path) // client-go reports this and other errors
	if err := CheckYAML(text); errors.Is(err, ErrAliases) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
