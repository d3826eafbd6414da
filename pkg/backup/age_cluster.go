package backup

import (
	"io"
	"regexp"

	"filippo.io/age"
)

// clusterStanza is a line in a file's header that names its cluster. Every age skips a stanza whose type it doesn't know.
const clusterStanza = "kubectl-etcd-cluster"

var clusterLine = regexp.MustCompile(`(?m)^-> ` + clusterStanza + ` ([0-9a-f-]{36})$`)

// withCluster returns a recipient that also writes the UID of a cluster's namespace kube-system into the header, unencrypted.
func withCluster(r age.Recipient, uid string) age.Recipient { return clusterNamer{r, uid} }

type clusterNamer struct {
	age.Recipient
	uid string
}

// WrapWithLabels implements [age.RecipientWithLabels].
func (n clusterNamer) WrapWithLabels(key []byte) ([]*age.Stanza, []string, error) {
	stanzas, labels, err := wrap(n.Recipient, key)
	return append(stanzas, &age.Stanza{Type: clusterStanza, Args: []string{n.uid}}), labels, err
}

// ClusterOfAgeFile returns the UID that [withCluster] has written into a file, or "".
func ClusterOfAgeFile(file io.ReaderAt) string {
	header, _ := age.ExtractHeader(io.NewSectionReader(file, 0, 1<<20)) // a plain file has none
	if found := clusterLine.FindSubmatch(header); found != nil {
		return string(found[1])
	}
	return ""
}
