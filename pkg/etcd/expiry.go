package etcd

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// A certificate that expires within these periods causes a warning or a critical problem (H45 in
// docs/checks.md).
const (
	expiryWarning  = 30 * 24 * time.Hour
	expiryCritical = 7 * 24 * time.Hour
)

// Certificate is one of the two certificates of a connection to a member.
type Certificate struct {
	Side     Side      `json:"side"`
	Subject  string    `json:"subject"`
	NotAfter time.Time `json:"notAfter"`
}

// Side says whose certificate it is.
type Side string

// The sides of a connection. The client is this program or a relay.
const (
	ServerSide Side = "server"
	ClientSide Side = "client"
)

// NewCertificate returns the description of leaf.
func NewCertificate(side Side, leaf *x509.Certificate) Certificate {
	return Certificate{Side: side, Subject: leaf.Subject.String(), NotAfter: leaf.NotAfter.UTC()}
}

// Certificates returns the certificates of the last successful connection. It returns none if there was no
// connection, or no TLS.
func (c *Client) Certificates() []Certificate {
	if c.endpoint.Certificates != nil {
		return c.endpoint.Certificates()
	}
	return c.link.certificates()
}

// certified is implemented by Readers that know the certificates of their connection.
type certified interface{ Certificates() []Certificate }

func certificatesOf(reader Reader) []Certificate {
	if r, ok := reader.(certified); ok {
		return r.Certificates()
	}
	return nil
}

// expiry describes when the certificate expires, and how urgent that is.
func (c Certificate) expiry(now time.Time) (level Level, text string) {
	left := c.NotAfter.Sub(now)
	text = fmt.Sprintf("in %s, at %s", Count(int(left.Hours()/24), "day"), c.NotAfter.Format(time.RFC3339))
	if left < 24*time.Hour {
		text = "within a day, at " + c.NotAfter.Format(time.RFC3339)
	}
	if left <= 0 {
		text = "at " + c.NotAfter.Format(time.RFC3339)
	}
	switch {
	case left < expiryCritical:
		return LevelCritical, text
	case left < expiryWarning:
		return LevelWarning, text
	}
	return LevelOK, text
}

// Expiring returns a warning for each of a connection's certificates that expires soon.
func Expiring(member string, certificates []Certificate, now time.Time) []string {
	var texts []string
	for _, c := range certificates {
		if level, _ := c.expiry(now); level != LevelOK {
			texts = append(texts, c.warning(member, now))
		}
	}
	return texts
}

// warning returns a sentence on when the certificate expires. It omits the member for a client certificate,
// because that is usually the same for all members.
func (c Certificate) warning(member string, now time.Time) string {
	_, when := c.expiry(now)
	if c.Side == ServerSide {
		return fmt.Sprintf("the certificate of %s (%s) ends %s", member, c.Subject, when)
	}
	return fmt.Sprintf("the client certificate %s ends %s", c.Subject, when)
}

// judgeCertificates adds a problem for each certificate that expires soon. It begins with the one that
// expires first, and omits duplicates.
func (j *judgement) judgeCertificates(members []MemberView, now time.Time) {
	type held struct {
		Certificate
		by string
	}
	var all []held
	for _, m := range members {
		for _, c := range m.Certificates {
			all = append(all, held{c, m.Name})
		}
	}
	slices.SortStableFunc(all, func(a, b held) int {
		return cmp.Or(a.NotAfter.Compare(b.NotAfter), cmp.Compare(a.by, b.by))
	})
	said := map[string]bool{}
	for _, c := range all {
		level, _ := c.expiry(now)
		text := c.warning(c.by, now)
		if said[text] {
			continue
		}
		said[text] = true
		if level != LevelOK {
			j.add(AtRisk, level, command.Textf("renew it; on a kubeadm node: kubeadm certs renew all"), "%s", text)
			j.about(TopicCertificate)
		}
	}
}
