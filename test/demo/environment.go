package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// kubeconfig names a server, because with an empty file, Kubernetes' client would try localhost:8080.
const kubeconfig = `apiVersion: v1
kind: Config
current-context: demo
contexts:
- {name: demo, context: {cluster: demo}}
clusters:
- {name: demo, cluster: {server: "https://%s"}}
`

// newEnvironment creates a home in dir, and returns the environment for every process of the demo. Of the
// user's variables, it has only those that describe the terminal: no process can find the user's clusters,
// keys or cloud accounts. Nothing listens on apiServer.
func newEnvironment(dir, apiServer string) ([]string, error) {
	home := filepath.Join(dir, "home")
	config := filepath.Join(home, "kubeconfig")
	if err := os.Mkdir(home, 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(config, fmt.Appendf(nil, kubeconfig, apiServer), 0o600); err != nil {
		return nil, err
	}
	env := []string{"KUBECONFIG=" + config, "AWS_EC2_METADATA_DISABLED=true"}
	for _, name := range []string{"HOME", "TMPDIR", "USERPROFILE", "APPDATA", "LOCALAPPDATA", "TMP", "TEMP"} {
		env = append(env, name+"="+home)
	}
	for _, name := range []string{
		"TERM", "COLORTERM", "COLORFGBG", "COLUMNS", "NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE", "WT_SESSION",
		"LANG", "LC_ALL", "LC_CTYPE", "TZ",
	} {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env, nil
}
