package s3

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// StartFake is Start with a server in this process, which needs no program. It checks signatures and Content-MD5, and
// knows conditional writes, ranges, uploads in parts and ListObjectsV2. The tests of this package and the store's contract
// run on both servers, so that they don't drift apart.
func StartFake(t testing.TB) *Server {
	t.Helper()
	s := newServer(t)
	s.passage = &fake{dir: s.Dir, keys: aws.Credentials{AccessKeyID: s.AccessKey, SecretAccessKey: s.SecretKey}}
	s.Endpoint = listen(t, s.Handler().ServeHTTP)
	return s
}

// fake keeps an object in the file BUCKET/KEY, and the parts of an upload in the folder .upload-ID.
type fake struct {
	dir  string
	keys aws.Credentials
	mu   sync.Mutex // no request sees half a file
}

// refusal is an error of S3's protocol.
type refusal struct {
	status int
	code   string
}

func (r refusal) Error() string { return r.code }

func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	if err = f.check(r, body); err == nil {
		err = f.serve(w, r, body)
	}
	if err == nil {
		return
	}
	refused, ok := errors.AsType[refusal](err)
	if !ok {
		refused = refusal{http.StatusInternalServerError, "InternalError"}
	}
	w.WriteHeader(refused.status)
	answer(w, "Error", struct{ Code, Message string }{refused.code, err.Error()})
}

func answer(w io.Writer, name string, content any) {
	_ = xml.NewEncoder(w).EncodeElement(content, xml.StartElement{Name: xml.Name{Local: name}}) // the client may be gone
}

var signedHeaders = regexp.MustCompile(`SignedHeaders=([^,]+)`)

// check signs the request again, and compares.
func (f *fake) check(r *http.Request, body []byte) error {
	signed := signedHeaders.FindStringSubmatch(r.Header.Get("Authorization"))
	at, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	if signed == nil || err != nil {
		return refusal{http.StatusForbidden, "AccessDenied"}
	}
	again := r.Clone(r.Context())
	again.Header, again.ContentLength = http.Header{}, 0
	for name := range strings.SplitSeq(signed[1], ";") {
		if name == "content-length" {
			again.ContentLength = r.ContentLength
		} else if name != "host" {
			again.Header[http.CanonicalHeaderKey(name)] = r.Header.Values(name)
		}
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(r.Context(), f.keys, again, r.Header.Get("X-Amz-Content-Sha256"), "s3", "us-east-1", at); err != nil {
		return err
	}
	if again.Header.Get("Authorization") != r.Header.Get("Authorization") {
		return refusal{http.StatusForbidden, "SignatureDoesNotMatch"}
	}
	if want := r.Header.Get("Content-Md5"); want != "" {
		if sum := md5.Sum(body); base64.StdEncoding.EncodeToString(sum[:]) != want {
			return refusal{http.StatusBadRequest, "BadDigest"}
		}
	}
	return nil
}

func (f *fake) serve(w http.ResponseWriter, r *http.Request, body []byte) error {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if _, err := os.Stat(filepath.Join(f.dir, bucket)); err != nil || !filepath.IsLocal(bucket) {
		return refusal{http.StatusNotFound, "NoSuchBucket"}
	}
	path, query := filepath.Join(f.dir, bucket, key), r.URL.Query()
	switch {
	case key == "" && query.Get("list-type") == "2":
		return f.list(w, r, path)
	case !filepath.IsLocal(key), r.Header.Get("X-Amz-Copy-Source") != "", r.Header.Get("X-Amz-Trailer") != "":
	case query.Has("uploads"):
		id := rand.Text()
		if err := os.Mkdir(filepath.Join(f.dir, ".upload-"+id), 0o755); err != nil {
			return err
		}
		answer(w, "InitiateMultipartUploadResult", struct {
			ID string `xml:"UploadId"`
		}{id})
		return nil
	case query.Has("uploadId"):
		return f.upload(w, r, path, body)
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		return f.get(w, r, path)
	case r.Method == http.MethodPut:
		f.mu.Lock()
		defer f.mu.Unlock()
		return store(r, path, body)
	case r.Method == http.MethodDelete:
		f.mu.Lock()
		defer f.mu.Unlock()
		_ = os.Remove(path) // S3 doesn't say whether the object was there
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	return refusal{http.StatusNotImplemented, "NotImplemented"}
}

func store(r *http.Request, path string, content []byte) error {
	if _, err := os.Stat(path); err == nil && r.Header.Get("If-None-Match") == "*" {
		return refusal{http.StatusPreconditionFailed, "PreconditionFailed"}
	}
	_ = os.Remove(path) // a download that has begun keeps the old content
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, content, 0o644))
}

func (f *fake) get(w http.ResponseWriter, r *http.Request, path string) error {
	f.mu.Lock()
	file, err := os.Open(path)
	f.mu.Unlock()
	if err != nil {
		return refusal{http.StatusNotFound, "NoSuchKey"}
	}
	defer file.Close() //nolint:errcheck // only read
	info, err := file.Stat()
	if err != nil || info.IsDir() {
		return refusal{http.StatusNotFound, "NoSuchKey"}
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%d-%d"`, info.ModTime().UnixNano(), info.Size()))
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", info.ModTime(), file)
	return nil
}

// upload adds a part to an upload, aborts it, or completes it.
func (f *fake) upload(w http.ResponseWriter, r *http.Request, path string, body []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	dir := filepath.Join(f.dir, ".upload-"+filepath.Base(r.URL.Query().Get("uploadId")))
	if _, err := os.Stat(dir); err != nil {
		return refusal{http.StatusNotFound, "NoSuchUpload"}
	}
	switch r.Method {
	case http.MethodPut:
		w.Header().Set("ETag", `"part"`)
		return os.WriteFile(filepath.Join(dir, filepath.Base(r.URL.Query().Get("partNumber"))), body, 0o644)
	case http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
		return os.RemoveAll(dir)
	}
	var completed struct{ Part []struct{ PartNumber int } }
	if err := xml.Unmarshal(body, &completed); err != nil {
		return refusal{http.StatusBadRequest, "MalformedXML"}
	}
	var parts [][]byte
	for _, p := range completed.Part {
		part, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(p.PartNumber)))
		if err != nil {
			return refusal{http.StatusBadRequest, "InvalidPart"}
		}
		parts = append(parts, part)
	}
	if err := store(r, path, bytes.Join(parts, nil)); err != nil {
		return err
	}
	answer(w, "CompleteMultipartUploadResult", struct{}{})
	return os.RemoveAll(dir)
}

type object struct {
	Key          string
	Size         int64
	LastModified time.Time
}

// objects returns the objects of a bucket whose keys have a prefix, in the order of their keys.
func (f *fake) objects(bucket, prefix string) (all []object, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	err = fs.WalkDir(os.DirFS(bucket), ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasPrefix(key, prefix) {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			all = append(all, object{key, info.Size(), info.ModTime().UTC()})
		}
		return err
	})
	slices.SortFunc(all, func(a, b object) int { return cmp.Compare(a.Key, b.Key) })
	return all, err
}

func (f *fake) list(w http.ResponseWriter, r *http.Request, bucket string) error {
	query := r.URL.Query()
	prefix, delimiter := query.Get("prefix"), query.Get("delimiter")
	all, err := f.objects(bucket, prefix)
	if err != nil {
		return err
	}
	most, _ := strconv.Atoi(query.Get("max-keys"))
	most = min(cmp.Or(most, 1000), 1000)
	type folder struct{ Prefix string }
	var page struct {
		Contents              []object
		CommonPrefixes        []folder
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
	}
	last := query.Get("continuation-token") // a key or a folder
	for _, o := range all {
		name := o.Key
		before, _, inFolder := strings.Cut(o.Key[len(prefix):], delimiter)
		if inFolder = inFolder && delimiter != ""; inFolder {
			name = prefix + before + delimiter
		}
		if name <= last || o.Key <= query.Get("start-after") {
			continue
		}
		if len(page.Contents)+len(page.CommonPrefixes) == most {
			page.IsTruncated, page.NextContinuationToken = true, last
			break
		}
		if last = name; inFolder {
			page.CommonPrefixes = append(page.CommonPrefixes, folder{name})
		} else {
			page.Contents = append(page.Contents, o)
		}
	}
	answer(w, "ListBucketResult", page)
	return nil
}
