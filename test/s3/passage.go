package s3

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
)

// newPassage returns a proxy to the server behind a Unix socket.
//
// When the server refuses a request, it answers and closes the connection before it has read
// everything. Over TCP, a client that is still sending usually gets a reset connection instead of
// the answer (412, 403). A Unix socket keeps what was sent before it was closed, so here no answer
// is lost.
func newPassage(socket string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "s3"})
			r.Out.Host = r.In.Host // the client's signature includes it
		},
		Transport: &http.Transport{
			DisableCompression: true,
			DisableKeepAlives:  true,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
				if err != nil {
					return nil, err
				}
				return patientConn{conn}, nil
			},
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
}

// patientConn ignores errors of writes, because http.Transport doesn't read the answer if it can't
// write. Read reports a closed connection.
type patientConn struct{ net.Conn }

func (c patientConn) Write(p []byte) (int, error) {
	_, _ = c.Conn.Write(p)
	return len(p), nil
}

// receive reads the whole body, so that the client has sent everything before it gets an answer.
// Only then does net/http notice a client that is gone.
func receive(r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
}

// listen serves on a free port until the test ends.
func listen(t testing.TB, serve http.HandlerFunc) (endpoint string) {
	front := httptest.NewServer(serve)
	closeAtEnd(t, front)
	return front.URL
}

func closeAtEnd(t testing.TB, front *httptest.Server) {
	t.Cleanup(func() {
		front.CloseClientConnections()
		front.Close()
	})
}
