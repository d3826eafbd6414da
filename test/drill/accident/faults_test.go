//go:build linux && drills

package accident

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

// This file has what goes wrong between the operator and the API servers.

// fault is one such thing.
type fault string

const (
	failedRequest  fault = "a request fails now and then"
	cutConnection  fault = "a connection is cut now and then"
	compaction     fault = "etcd is compacted during a command"
	unreadableType fault = "another type can't be listed"
	timestamps     fault = "revisions are timestamps"
)

// faultEvery is how many requests there are for each that fails. The compaction comes after as many.
const faultEvery = 97

// faultyTransport passes requests on, with a fault.
type faultyTransport struct {
	http.RoundTripper
	fault    fault
	compact  func()
	requests atomic.Int64
}

func (f *faultyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	count := f.requests.Add(1)
	due := count%faultEvery == 0
	switch {
	case f.fault == timestamps:
		return withTimestamps(f.RoundTripper, r)
	case f.fault == failedRequest && due, f.fault == unreadableType && isSecondList(r, "limitranges"):
		const status = `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "InternalError", "code": 500, "message": "injected"}`
		header := http.Header{"Content-Type": {"application/json"}}
		return &http.Response{StatusCode: http.StatusInternalServerError, Header: header, Body: io.NopCloser(strings.NewReader(status))}, nil
	case f.fault == compaction && count == faultEvery:
		f.compact()
	}
	response, err := f.RoundTripper.RoundTrip(r)
	if f.fault == cutConnection && due && err == nil { // the API server has done its part
		_ = response.Body.Close()
		panic(http.ErrAbortHandler)
	}
	return response, err
}

// isSecondList reports whether a request asks for more than the first object of a type, as if only a later one were damaged.
func isSecondList(r *http.Request, resource string) bool {
	return strings.HasSuffix(r.URL.Path, "/"+resource) && r.URL.Query().Get("limit") != "1"
}

// With timestamps, each revision takes 10 ms, counted in nanoseconds.
const firstStamp, stampStep = 1_760_000_000_000_000_000, 10_000_000

func toStamp(revision int64) int64 { return firstStamp + revision*stampStep }
func fromStamp(stamp int64) int64  { return max((stamp-firstStamp)/stampStep, 1) }

var (
	revisionInText = regexp.MustCompile(`"resourceVersion":"\d+"|too old resource version: \d+ \(\d+\)`)
	number         = regexp.MustCompile(`\d+`)
)

// convertRevisions changes each revision in a JSON text.
func convertRevisions(text []byte, convert func(int64) int64) []byte {
	return revisionInText.ReplaceAllFunc(text, func(field []byte) []byte {
		return number.ReplaceAllFunc(field, func(digits []byte) []byte {
			revision, _ := strconv.ParseInt(string(digits), 10, 64)
			return strconv.AppendInt(nil, convert(revision), 10)
		})
	})
}

// withTimestamps sends a request whose revisions are timestamps, and returns the answer with such revisions.
func withTimestamps(next http.RoundTripper, r *http.Request) (*http.Response, error) {
	query := r.URL.Query()
	asked, _ := strconv.ParseInt(query.Get("resourceVersion"), 10, 64)
	if asked > 0 {
		query.Set("resourceVersion", strconv.FormatInt(fromStamp(asked), 10))
		r.URL.RawQuery = query.Encode()
	}
	if r.Body != nil {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		body = convertRevisions(body, fromStamp)
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	formats := slices.DeleteFunc(strings.Split(r.Header.Get("Accept"), ","), func(format string) bool { return strings.Contains(format, "protobuf") })
	r.Header.Set("Accept", strings.Join(formats, ","))
	r.Header.Del("Accept-Encoding")
	response, err := next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	exact := query.Get("resourceVersionMatch") == "Exact"
	original := response.Body
	response.Header.Del("Content-Length")
	response.ContentLength, response.Body = -1, &stampedBody{Closer: original, lines: bufio.NewReader(original), convert: func(line []byte) []byte {
		line = convertRevisions(line, toStamp)
		if own := listRevision.FindSubmatchIndex(line); exact && own != nil { // any number between two revisions can be asked for
			line = slices.Concat(line[:own[2]], strconv.AppendInt(nil, asked, 10), line[own[3]:])
		}
		return line
	}}
	return response, nil
}

// listRevision matches the metadata of a list, which has no name.
var listRevision = regexp.MustCompile(`"metadata":\{(?:"continue":"[^"]*",|"remainingItemCount":\d+,)*"resourceVersion":"(\d+)"`)

// stampedBody converts an answer line by line, so that a watch is not held up.
type stampedBody struct {
	io.Closer
	lines   *bufio.Reader
	convert func([]byte) []byte
	rest    []byte
}

func (b *stampedBody) Read(p []byte) (int, error) {
	if len(b.rest) == 0 {
		line, err := b.lines.ReadBytes('\n')
		if len(line) == 0 {
			return 0, err
		}
		b.rest = b.convert(line)
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}
