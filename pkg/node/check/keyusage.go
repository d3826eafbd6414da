package check

import (
	"crypto/x509"
	"slices"
)

// This part of the package says whether TLS accepts a certificate as a server's or a client's.

// Side is an end of a connection, or both joined by |.
type Side int

// The sides.
const (
	ServerSide Side = 1 << iota
	ClientSide
)

// UsageFlaw returns the end of a sentence about a certificate that is not for these sides, or "". One without usages is for all.
func UsageFlaw(c *x509.Certificate, sides Side) string {
	lacks := func(usage x509.ExtKeyUsage) bool {
		return len(c.ExtKeyUsage) > 0 && !slices.Contains(c.ExtKeyUsage, usage) && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
	}
	switch {
	case sides&ServerSide != 0 && lacks(x509.ExtKeyUsageServerAuth):
		return "is not for servers: it lacks that key usage"
	case sides&ClientSide != 0 && lacks(x509.ExtKeyUsageClientAuth):
		return "is not for clients: it lacks that key usage"
	}
	return ""
}
