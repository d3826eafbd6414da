package render

import (
	"io"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/yamltext"
)

// yamlPrinter prints each object as a YAML document.
type yamlPrinter struct{ separator string }

// PrintObj implements printers.ResourcePrinter.
func (p *yamlPrinter) PrintObj(object runtime.Object, w io.Writer) error {
	text, err := yamltext.Marshal(object)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, p.separator+string(text))
	p.separator = "---\n"
	return err
}
