package needs

import (
	"cmp"
	"encoding/json"
	"errors"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// OwnHome runs the tests with an empty home, and without the variables by which a user sets up the program, kubectl, etcdctl or a
// cloud. Call it from TestMain if the tests run a command or open a store: client-go and the clouds' libraries read these themselves.
func OwnHome(m *testing.M) {
	home, err := os.MkdirTemp("", "home")
	if err != nil {
		log.Fatal(err)
	}
	if err := moveHome(home); err != nil {
		log.Fatal(err)
	}
	m.Run()
	_ = os.RemoveAll(home) // it is only a temporary folder
}

func moveHome(home string) error {
	settings := toolSettings()
	for _, name := range []string{"HOME", "USERPROFILE", "LocalAppData", "AppData"} {
		settings[name] = home
	}
	// client-go and Amazon's library have already read $HOME.
	for _, name := range []string{"KUBECONFIG", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"} {
		settings[name] = filepath.Join(home, "missing")
	}
	settings["AWS_EC2_METADATA_DISABLED"] = "true"
	var err error
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); isUsers(name) {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	for name, value := range settings {
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}

// toolSettings returns the variables with which Go and package binaries still find their files in another home.
func toolSettings() map[string]string {
	settings := map[string]string{}
	if out, err := exec.Command("go", "env", "-json", "GOCACHE", "GOENV", "GOPATH").Output(); err == nil {
		_ = json.Unmarshal(out, &settings) // a test that needs them says what is missing
	}
	if home, err := os.UserHomeDir(); err == nil {
		settings["NETRC"] = cmp.Or(os.Getenv("NETRC"), filepath.Join(home, ".netrc"))
	}
	cache, _ := os.UserCacheDir() // without one, the variable has to be set
	settings["KUBECTL_ETCD_CACHE"] = cmp.Or(os.Getenv("KUBECTL_ETCD_CACHE"), filepath.Join(cache, "kubectl-etcd"))
	return settings
}

func isUsers(variable string) bool {
	prefixes := []string{"KUBE", "ETCD", "XDG_", "AWS_", "AZURE_", "GOOGLE_", "CLOUDSDK_", "STORAGE_EMULATOR_"}
	return variable != "KUBECTL_ETCD_KUBERNETES" && slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
}

// Missing returns a path at which there is nothing.
func Missing(t testing.TB) string { return filepath.Join(t.TempDir(), "missing") }
