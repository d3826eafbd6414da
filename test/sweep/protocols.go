package sweep

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func apiProtocol() protocol {
	return protocol{describe: describeAPI, fail: func(w http.ResponseWriter, _ *http.Request, f fault) {
		if f != empty {
			apiserver.Fail(w, map[fault]*apierrors.StatusError{
				refused:   apierrors.NewServiceUnavailable(cause),
				forbidden: apierrors.NewForbidden(schema.GroupResource{}, "", errors.New(cause)),
				late:      apierrors.NewTimeoutError(cause, 0),
			}[f])
		}
	}}
}

func describeAPI(r *http.Request) request {
	query, last := r.URL.Query(), path.Base(r.URL.Path)
	if last == "portforward" { // by WebSocket or SPDY
		return request{name: "api " + r.URL.Path}
	}
	words := []string{"api", r.Method, r.URL.Path, query.Get("labelSelector"), query.Get("fieldSelector"), query.Get("dryRun")}
	reads := r.Method == http.MethodGet
	return request{
		name: strings.Join(strings.Fields(strings.Join(words, " ")), " "), canBeEmpty: reads,
		changes: !reads && !query.Has("dryRun") && last != reviews && last != "events" && !strings.HasSuffix(r.URL.Path, garbage),
	}
}

// pageProtocol is plain HTTP, as for an agent's report and etcd's metrics.
func pageProtocol(server string) protocol {
	return protocol{
		describe: func(r *http.Request) request {
			return request{name: server + " " + r.URL.Path, canBeEmpty: true, long: r.Method == http.MethodPost}
		},
		fail: func(w http.ResponseWriter, _ *http.Request, f fault) {
			switch f {
			case refused:
				panic(http.ErrAbortHandler)
			case forbidden:
				http.Error(w, cause, http.StatusForbidden)
			case late:
				w.WriteHeader(http.StatusGatewayTimeout)
			}
		},
	}
}

func grpcProtocol() protocol {
	return protocol{describe: describeGRPC, fail: func(w http.ResponseWriter, _ *http.Request, f fault) {
		s := map[fault]*status.Status{
			refused: status.New(codes.Unavailable, cause), forbidden: status.Convert(rpctypes.ErrGRPCPermissionDenied),
			late: status.New(codes.DeadlineExceeded, cause), empty: status.New(codes.OK, ""),
		}[f]
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", strconv.Itoa(int(s.Code())))
		w.Header().Set("Grpc-Message", s.Message())
	}}
}

func describeGRPC(r *http.Request) request {
	method := path.Base(r.URL.Path)
	q := request{name: "etcd " + method, long: method == "Defragment" || method == "Compact"}
	switch method {
	case "Range":
		var m pb.RangeRequest
		peek(r, &m)
		if m.KeysOnly { // a search makes many of these
			m.Key = []byte("keys")
		}
		q.name += fmt.Sprintf(" %q", m.Key)
		if m.Revision > 0 {
			q.name += " earlier"
		}
	case "Txn":
		var m pb.TxnRequest
		peek(r, &m)
		q.changes = slices.ContainsFunc(m.Success, func(op *pb.RequestOp) bool { return op.GetRequestRange() == nil })
	case "Alarm":
		var m pb.AlarmRequest
		peek(r, &m)
		q.changes = m.Action != pb.AlarmRequest_GET
	case "Snapshot", "Watch":
		q.canBeEmpty = true
	case "Put", "DeleteRange", "Compact", "Defragment", "MoveLeader", "MemberAdd", "MemberRemove", "MemberPromote", "MemberUpdate":
		q.changes = true
	}
	if q.changes {
		q.name += " (write)"
	}
	return q
}

// peek decodes the message of a unary call, and leaves it for the server.
func peek(r *http.Request, message proto.Message) {
	const header = 5
	body, err := io.ReadAll(r.Body)
	if err != nil || len(body) < header || proto.Unmarshal(body[header:], message) != nil {
		panic(http.ErrAbortHandler) // the client is gone
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
}

// varying matches the times, revisions and random IDs in the names of an archive.
var varying = regexp.MustCompile(`\d{8}T[\d.]+Z(-\w{8})?|\w*[0-9A-Z]\w*|\b[a-f]{8}\b`)

// storeProtocol is S3. stored has the keys that exist before the command: their places in it tell them apart.
func storeProtocol(stored []string) protocol {
	return protocol{
		describe: func(r *http.Request) request {
			_, key, _ := strings.Cut(r.URL.Path[1:], "/")
			query := r.URL.Query()
			switch {
			case query.Has("list-type"):
				return request{name: "store LIST " + varying.ReplaceAllString(query.Get("prefix"), "*")}
			case key == "":
				return request{name: "store " + r.Method + " ?" + r.URL.RawQuery}
			}
			q := request{name: "store " + r.Method + " " + varying.ReplaceAllString(key, "*")}
			q.changes = r.Method != http.MethodGet && r.Method != http.MethodHead
			if i := slices.Index(stored, key); i >= 0 {
				q.name, q.canBeEmpty = fmt.Sprint(q.name, " #", i), r.Method == http.MethodGet
			}
			return q
		},
		fail: func(w http.ResponseWriter, r *http.Request, f fault) {
			_, _ = io.Copy(io.Discard, r.Body)
			if f == empty {
				return
			}
			w.WriteHeader(map[fault]int{refused: http.StatusServiceUnavailable, forbidden: http.StatusForbidden, late: http.StatusGatewayTimeout}[f])
			code := map[fault]string{refused: "ServiceUnavailable", forbidden: "AccessDenied", late: "GatewayTimeout"}[f]
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, cause)
		},
	}
}
