package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// TimeReads measures n small reads of each kind through the member, and returns their durations sorted.
// A linearizable read involves the leader and a quorum. A serializable read is answered by the member
// itself. If ctx ends or a read takes longer than limit, TimeReads stops early and returns what it has.
//
// A busy member sends reads to the leader in batches, one after the other. A read that begins right
// after the previous one would always just miss a batch, and wait for two. So TimeReads pauses between
// them, for a random part of the last read's duration.
func (c *Client) TimeReads(ctx context.Context, n int, limit time.Duration) (linearizable, serializable []time.Duration, err error) {
	for range n + 1 { // the first reads are only to warm up
		own, err := c.timeRead(ctx, limit, true)
		if err == nil {
			var asked time.Duration
			if asked, err = c.timeRead(ctx, limit, false); err == nil {
				linearizable, serializable = append(linearizable, asked), append(serializable, own)
				_ = deadline.Sleep(ctx, rand.N(asked+1))
				continue
			}
		}
		if len(linearizable) > 0 && errors.Is(err, context.DeadlineExceeded) {
			break
		}
		return nil, nil, fmt.Errorf("time reads: %w", err)
	}
	if len(linearizable) > 1 {
		linearizable, serializable = linearizable[1:], serializable[1:]
	}
	slices.Sort(linearizable)
	slices.Sort(serializable)
	return linearizable, serializable, nil
}

// Sleep waits for d. It returns false if ctx has ended, even if d has passed too.
func Sleep(ctx context.Context, d time.Duration) bool { return deadline.Sleep(ctx, d) == nil }

func (c *Client) timeRead(ctx context.Context, limit time.Duration, serializable bool) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	_, err := pb.NewKVClient(c.raw.ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("health"), CountOnly: true, Serializable: serializable})
	return time.Since(began), err
}

// PeekCertificate returns the certificate that a TLS server presents. It doesn't verify the
// certificate, and sends no data. It also works if the server requires a client certificate.
func PeekCertificate(ctx context.Context, conn net.Conn) (Certificate, error) {
	var leaf *x509.Certificate
	shown := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // no data is sent
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) (err error) {
			if len(raw) > 0 {
				leaf, err = x509.ParseCertificate(raw[0])
			}
			return err
		},
	})
	err := shown.HandshakeContext(ctx)
	if leaf != nil {
		return NewCertificate(ServerSide, leaf), nil
	}
	return Certificate{}, fmt.Errorf("look at certificate: %w", errors.Join(err, errors.New("none was shown")))
}
