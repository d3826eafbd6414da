package segment

import (
	"encoding/hex"
	"fmt"
)

// Revision is a main revision of etcd, the number of a transaction that changed something. As a
// string it has a fixed width, so that names sort in order; messages show it in decimal (%d).
type Revision int64

func (r Revision) String() string { return fmt.Sprintf("%016x", uint64(r)) }

// LeaseID identifies a lease. Clients may choose any ID but 0.
type LeaseID int64

func (id LeaseID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// ID identifies a cluster or a member. It is printed the way etcdctl prints it; 0 means none.
type ID uint64

func (id ID) String() string { return fmt.Sprintf("%x", uint64(id)) }

// WriterID is a random number that identifies one run of a writer.
type WriterID uint32

func (id WriterID) String() string { return fmt.Sprintf("%08x", uint32(id)) }

// Digest is a SHA-256. The zero value means unknown.
type Digest [32]byte

func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// IsZero reports whether the digest is unknown.
func (d Digest) IsZero() bool { return d == Digest{} }
