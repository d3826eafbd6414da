package restorecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// objectName matches kubectl's TYPE/NAME. A name with a dot is more likely a file, unless it is that of a CRD.
var objectName = regexp.MustCompile(`^([a-zA-Z][a-zA-Z0-9.]*/[a-z0-9][a-z0-9-]*|(crd|customresourcedefinition)s?/[a-z0-9.-]+)$`)

// refuseObject leads from an argument such as namespace/shop to undelete, unless there is a folder with the type's name.
func refuseObject(args []string) error {
	if len(args) == 0 || !objectName.MatchString(args[0]) {
		return nil
	}
	_, err := os.Lstat(path.Dir(args[0]))
	if !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return cli.WithHint(fmt.Errorf("%s: no such file; this command restores all of etcd from a backup", args[0]),
		"to bring back only a deleted object: %s", command.New(command.Cluster, "undelete", args[0]))
}
