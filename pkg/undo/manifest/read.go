// Package manifest reads the names of the objects in whatever "kubectl delete -f" reads: files, folders, patterns, URLs and the
// standard input. It opens them itself, because kubectl's reader in cli-runtime, which parses them, has no limits.
package manifest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
)

const (
	// maxFile is several times the size of the largest operators' manifests.
	maxFile = 64 << 20
	// downloadTime is how long a URL may take.
	downloadTime = time.Minute
)

// Reader reads manifests. After Read, its last fields say what it has left out.
type Reader struct {
	Namespace string // of the objects that name none
	Recursive bool
	In        io.Reader

	Subfolders     []string // that were not read
	Kustomizations []string // the folders that have one
	Skipped        []error  // the first document that is no object, of each file in a folder; kubectl goes on too

	names []history.Name
}

// Read returns the objects of all sources. An error begins with the source that it is about.
func (r *Reader) Read(ctx context.Context, sources []string) ([]history.Name, error) {
	for _, source := range sources {
		if err := r.read(ctx, source); err != nil {
			return nil, err
		}
	}
	if len(r.names) == 0 {
		return nil, fmt.Errorf("%s: it names no object", Describe(sources...))
	}
	return r.names, nil
}

// Describe returns the sources for a message, without the passwords and tokens of URLs.
func Describe(sources ...string) string {
	shown := slices.Clone(sources)
	for i, source := range shown {
		if address, err := url.Parse(source); isURL(source) && err == nil {
			shown[i] = address.Scheme + "://" + address.Host + address.Path
		} else if isURL(source) {
			shown[i] = "URL"
		}
	}
	return strings.Join(shown, ", ")
}

func isURL(source string) bool {
	return strings.HasPrefix(source, "http://") || strings.HasPrefix(source, "https://")
}

func (r *Reader) read(ctx context.Context, source string) error {
	switch {
	case source == "-":
		return about(source, r.readAll(r.In))
	case isURL(source):
		return about(Describe(source), r.download(ctx, source))
	}
	info, err := os.Stat(source)
	switch {
	case err == nil && info.IsDir():
		return r.readFolder(ctx, source)
	case err == nil:
		return about(source, r.readFile(source))
	}
	several, _ := filepath.Glob(source) // what is no pattern is a file that doesn't exist
	if several = slices.DeleteFunc(several, func(match string) bool { return match == source }); len(several) == 0 && strings.Contains(source, ",") {
		several = strings.Split(source, ",")
	}
	if len(several) == 0 {
		return about(source, err)
	}
	for _, one := range several {
		if err := r.read(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

func about(source string, err error) error {
	if withPath, ok := errors.AsType[*fs.PathError](err); ok {
		err = withPath.Err
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	if err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	return nil
}

func (r *Reader) readFolder(ctx context.Context, folder string) error {
	return fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		file := filepath.Join(folder, filepath.FromSlash(name))
		switch {
		case err != nil || ctx.Err() != nil:
			return about(file, errors.Join(err, ctx.Err()))
		case entry.IsDir() && name != "." && !r.Recursive:
			if !strings.HasPrefix(name, ".") {
				r.Subfolders = append(r.Subfolders, file)
			}
			return fs.SkipDir
		case slices.Contains([]string{"kustomization.yaml", "kustomization.yml", "Kustomization"}, entry.Name()):
			r.Kustomizations = append(r.Kustomizations, filepath.Dir(file))
			return nil
		case !slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)):
			return nil
		}
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() { // a pipe might never end
			return nil
		}
		if err = about(file, r.readFile(file)); err != nil && !errors.Is(err, errLimit) {
			r.Skipped, err = append(r.Skipped, err), nil
		}
		return err
	})
}

func (r *Reader) readFile(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // only read
	return r.readAll(file)
}

func (r *Reader) download(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, downloadTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close() //nolint:errcheck // only read
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("the server answers with the status %d", answer.StatusCode)
	}
	return r.readAll(answer.Body)
}

func (r *Reader) readAll(in io.Reader) error {
	content, err := io.ReadAll(io.LimitReader(in, maxFile+1))
	if err != nil {
		return err
	}
	if len(content) > maxFile {
		return fmt.Errorf("it %w: it is larger than %d MiB", errLimit, maxFile>>20)
	}
	content = input.Text(content)
	if err := input.CheckText(content); err != nil {
		return err
	}
	return r.parse(bytes.ToValidUTF8(content, []byte("\ufffd"))) // as in kubectl, a comment may have any encoding
}
