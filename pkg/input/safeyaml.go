package input

import (
	"bytes"

	tree "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// This part of the package reads YAML as Kubernetes does, but limits what its aliases expand to. The parser limits only their number,
// so a small file that repeats a long text would need gigabytes.

// maxRepeated is how many bytes aliases may add to a document. It is more than an API server accepts in one request.
const maxRepeated = 4 << 20

// ErrAliases means that a document's aliases expand to too much.
var ErrAliases = hint.New("its YAML aliases expand to more than 4 MiB", wrongFile)

// UnmarshalYAML is [yaml.Unmarshal] after [CheckYAML].
func UnmarshalYAML(text []byte, into any) error {
	if err := CheckYAML(text); err != nil {
		return err
	}
	return yaml.Unmarshal(text, into)
}

// UnmarshalYAMLStrict is [yaml.UnmarshalStrict] after [CheckYAML].
func UnmarshalYAMLStrict(text []byte, into any) error {
	if err := CheckYAML(text); err != nil {
		return err
	}
	return yaml.UnmarshalStrict(text, into)
}

// YAMLToJSON is [yaml.YAMLToJSON] after [CheckYAML].
func YAMLToJSON(text []byte) ([]byte, error) {
	if err := CheckYAML(text); err != nil {
		return nil, err
	}
	return yaml.YAMLToJSON(text)
}

// CheckYAML returns [ErrAliases] if the first document in a text would expand too far. It expands nothing. If the text may have
// aliases and can't be parsed, it returns that error.
func CheckYAML(text []byte) error {
	if !bytes.ContainsRune(text, '&') || !bytes.ContainsRune(text, '*') {
		return nil
	}
	var document tree.Node
	if err := tree.Unmarshal(text, &document); err != nil {
		return err
	}
	c := counter{anchors: map[*tree.Node]int{}}
	if c.size(&document); c.repeated > maxRepeated {
		return ErrAliases
	}
	return nil
}

// counter adds up what the aliases of a document stand for.
type counter struct {
	anchors  map[*tree.Node]int // the sizes of those that have ended
	repeated int
}

// size returns about how many bytes a node has with its aliases expanded. It stops counting beyond the limit.
func (c *counter) size(n *tree.Node) int {
	if c.repeated > maxRepeated {
		return 0
	}
	if n.Kind == tree.AliasNode { // one inside its own anchor counts as nothing, and the parser refuses it
		c.repeated += c.anchors[n.Alias]
		return c.anchors[n.Alias]
	}
	const punctuation = 3
	size := len(n.Value) + punctuation
	for _, child := range n.Content {
		size += c.size(child)
	}
	if n.Anchor != "" {
		c.anchors[n] = size
	}
	return size
}
