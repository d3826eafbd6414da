package etcd

import (
	"crypto/x509"
	"fmt"
	"time"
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

// Expiry returns how urgent the end of the certificate is, and a sentence on it. That omits the member for a client
// certificate, because it is usually the same for all members.
func (c Certificate) Expiry(member string, now time.Time) (level Level, text string) {
	left := c.NotAfter.Sub(now)
	text = fmt.Sprintf("in %s, at %s", Count(int(left.Hours()/24), "day"), c.NotAfter.Format(time.RFC3339))
	if left < 24*time.Hour {
		text = "within a day, at " + c.NotAfter.Format(time.RFC3339)
	}
	if left <= 0 {
		text = "at " + c.NotAfter.Format(time.RFC3339)
	}
	if c.Side == ServerSide {
		text = fmt.Sprintf("the certificate of %s (%s) ends %s", member, c.Subject, text)
	} else {
		text = fmt.Sprintf("the client certificate %s ends %s", c.Subject, text)
	}
	switch {
	case left < ExpiryCritical:
		return LevelCritical, text
	case left < ExpiryWarning:
		return LevelWarning, text
	}
	return LevelOK, text
}

// Expiring returns a warning for each of a connection's certificates that expires soon.
func Expiring(member string, certificates []Certificate, now time.Time) []string {
	var texts []string
	for _, c := range certificates {
		if level, text := c.Expiry(member, now); level != LevelOK {
			texts = append(texts, text)
		}
	}
	return texts
}
