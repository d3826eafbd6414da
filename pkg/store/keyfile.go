package store

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// This part of the package reads and writes the comments that say which archives a private key opens:
//
//	# archive: https://s3.example.com/bucket/etcd
//	# archive name: kubernetes-dec9057c/main
//	# archive of cluster: dec9057c-5f0b-4a4e-8d53-0c6f1b1f7a10
//	# archive writer: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5…
//	# archive store's CA: MIIBkTCB+wIJAK…
//
// Only the first line is required. Comments are appended, and a file is never rewritten. So an interruption can't lose
// the key, and the file keeps its owner, its mode and its links.

const (
	locationLabel = "# archive"
	nameLabel     = "# archive name"
	clusterLabel  = "# archive of cluster"
	writerLabel   = "# archive writer"
	caLabel       = "# archive store's CA"

	// maxCA leaves out a bundle of all public roots. It also keeps each line below the 64 KiB that age reads.
	maxCA = 32 << 10
)

// KeyFileArchive is what a key file says about an archive.
type KeyFileArchive struct {
	Location string    // a URL, or an absolute path on the nodes
	ID       ArchiveID // zero if it is not known
	Cluster  string    // the UID of the namespace kube-system; may be empty
	Writer   string    // the public key that signs it; empty if it is not signed
	CA       []byte    // of the store, in PEM
}

// Replaces reports whether two archives are for the same etcd of the same cluster, so that the later one counts.
func (a KeyFileArchive) Replaces(b KeyFileArchive) bool {
	if a.Cluster != "" && b.Cluster != "" {
		return a.Cluster == b.Cluster && a.ID.Etcd == b.ID.Etcd
	}
	return a.ID == b.ID
}

// KeyFileArchives returns the archives that the text of a key file names, the oldest first. It ignores other comments.
func KeyFileArchives(text []byte) (all []KeyFileArchive) {
	a := &KeyFileArchive{} // lines without a location go nowhere
	for line := range strings.Lines(string(text)) {
		label, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		value = strings.TrimSpace(value)
		switch label {
		case locationLabel:
			a = &KeyFileArchive{}
			if isLocation(value) {
				all = append(all, KeyFileArchive{Location: value})
				a = &all[len(all)-1]
			}
		case nameLabel:
			name, etcd, _ := strings.Cut(value, "/")
			if id := (ArchiveID{Name: name, Etcd: etcd}); id.Validate() == nil {
				a.ID = id
			}
		case clusterLabel:
			a.Cluster = value
		case writerLabel:
			a.Writer = value
		case caLabel:
			der, _ := base64.StdEncoding.DecodeString(value) // the next line checks it
			if _, err := x509.ParseCertificate(der); err == nil {
				a.CA = append(a.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
			}
		}
	}
	return all
}

func isLocation(text string) bool {
	l, err := ParseLocation(text)
	return err == nil && (l.Scheme() != "" || path.IsAbs(l.Folder()) || filepath.IsAbs(l.Folder()))
}

// Comment returns the lines for a key file. It returns none if they could keep a reader from finding the key.
func (a KeyFileArchive) Comment() []byte {
	lines := []string{locationLabel + ": " + a.Location}
	if a.ID != (ArchiveID{}) {
		lines = append(lines, nameLabel+": "+a.ID.String())
	}
	if a.Cluster != "" {
		lines = append(lines, clusterLabel+": "+a.Cluster)
	}
	if a.Writer != "" {
		lines = append(lines, writerLabel+": "+a.Writer)
	}
	for block, rest := pem.Decode(a.CA); block != nil && len(a.CA) <= maxCA; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			lines = append(lines, caLabel+": "+base64.StdEncoding.EncodeToString(block.Bytes))
		}
	}
	if !isLocation(a.Location) || slices.ContainsFunc(lines, func(line string) bool { // a file with "PRIVATE KEY-----" is read as an SSH key
		return len(line) > 2*maxCA-2 || !utf8.ValidString(line) || strings.ContainsFunc(line, unicode.IsControl) || strings.Contains(line, "PRIVATE KEY-----")
	}) {
		return nil
	}
	return []byte(strings.Join(lines, "\n") + "\n")
}

// In reports whether a is the archive that the text of a key file names for its etcd.
func (a KeyFileArchive) In(text []byte) bool {
	for _, b := range slices.Backward(KeyFileArchives(text)) {
		if b.Replaces(a) {
			return bytes.Equal(b.Comment(), a.Comment())
		}
	}
	return false
}

// KeyFileWritable returns why no comment can be added to a file, or nil.
func KeyFileWritable(file string) error {
	_, err := readWritable(file)
	return err
}

func readWritable(file string) ([]byte, error) {
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular() || strings.HasPrefix(file, "/dev/"): // /dev/stdin may be a shell's temporary file
		return nil, errors.New("it is not a regular file")
	case info.Mode().Perm()&0o200 == 0: // root could write it anyway
		return nil, errors.New("it is read-only")
	}
	content, err := input.Read(file)
	if err != nil {
		return nil, err
	}
	_, err = age.ParseIdentities(input.Decoded(bytes.NewReader(content)))
	if err != nil || input.CheckText(content) != nil { // a line in UTF-8 can't be added to UTF-16
		return nil, errors.New("it is not a plain key file of age")
	}
	return content, nil
}

// AppendToKeyFile adds an archive's comment to the end of a key file.
func AppendToKeyFile(file string, a KeyFileArchive) error {
	content, err := readWritable(file)
	if err != nil {
		return err
	}
	comment := a.Comment()
	if comment == nil {
		return errors.New("the location can't be written as a comment")
	}
	if !bytes.HasSuffix(content, []byte("\n")) {
		comment = append([]byte("\n"), comment...)
	}
	if bytes.Contains(content, []byte("\r\n")) {
		comment = bytes.ReplaceAll(comment, []byte("\n"), []byte("\r\n"))
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	if n, err := f.Write(comment); err != nil { // half a location would lead elsewhere
		if end, statErr := f.Stat(); statErr == nil && end.Size() == int64(len(content)+n) {
			err = errors.Join(err, f.Truncate(int64(len(content))))
		}
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Sync(), f.Close())
}

// KeyFileRecipients returns the public keys of age's own kinds of private keys.
func KeyFileRecipients(identities []age.Identity) (recipients []string) {
	for _, identity := range identities {
		switch key := identity.(type) {
		case *age.X25519Identity:
			recipients = append(recipients, key.Recipient().String())
		case *age.HybridIdentity:
			recipients = append(recipients, key.Recipient().String())
		}
	}
	return recipients
}
