package replace

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// roster is the cluster as the caller sees it.
type roster struct {
	Cluster etcd.ID
	Members []etcd.ID // sorted
	Peers   []string  // of the voters that stay
}

// askPeers returns the member list, if the machine finds the caller's cluster at the peers' addresses. It asks as a joining
// etcd does (server/v3 etcdserver, GetClusterFromRemotePeers), so that also tests its network and its peer certificate.
func (s *site) askPeers(ctx context.Context, want roster) (list []etcd.Member, err error) {
	err = errors.New("no other voter is healthy")
	for _, peer := range want.Peers {
		list, err = s.askPeer(ctx, peer, want)
		if err == nil {
			break
		}
	}
	return list, err
}

func (s *site) askPeer(ctx context.Context, peer string, want roster) (list []etcd.Member, err error) {
	transport := &http.Transport{DisableKeepAlives: true}
	if strings.HasPrefix(peer, "https:") {
		transport.TLSClientConfig, err = s.peerTLS()
		if err != nil {
			return nil, fmt.Errorf("read its peer certificate: %w", err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, deadline.Default))
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, peer+"/members", http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("it can't connect to the member at %s: %w", peer, err)
	}
	defer response.Body.Close() //nolint:errcheck // only read
	var members []struct {
		ID        uint64
		Name      string
		PeerURLs  []string
		IsLearner bool
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&members); err != nil {
		return nil, fmt.Errorf("read the member list from %s: %w", peer, err)
	}
	for _, m := range members {
		list = append(list, etcd.Member{ID: etcd.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.IsLearner})
	}
	switch cluster, _ := strconv.ParseUint(response.Header.Get("X-Etcd-Cluster-ID"), 16, 64); { // no cluster has the ID 0
	case etcd.ID(cluster) != want.Cluster:
		return nil, fmt.Errorf("it finds another cluster at %s: %s, not %s", peer, etcd.ID(cluster), want.Cluster)
	case !slices.Equal(idsOf(list), want.Members):
		return nil, fmt.Errorf("it finds other members at %s than this command does", peer)
	}
	return list, nil
}

func (s *site) peerTLS() (*tls.Config, error) {
	certificate, key := s.File(node.Etcd, "peer-client-cert-file"), s.File(node.Etcd, "peer-client-key-file")
	if certificate == "" {
		certificate, key = s.File(node.Etcd, "peer-cert-file"), s.File(node.Etcd, "peer-key-file")
	}
	if certificate == "" {
		return nil, errors.New("etcd has no --peer-cert-file")
	}
	return node.LoadTLS(s.File(node.Etcd, "peer-trusted-ca-file"), certificate, key)
}

func idsOf(list []etcd.Member) (ids []etcd.ID) {
	for _, m := range list {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// overlap reports whether two members have a URL in common. etcd allows no two in its list.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(u string) bool { return slices.Contains(b, u) })
}
