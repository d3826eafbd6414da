package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cloud.google.com/go/storage"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"
	"gocloud.dev/blob"
)

// folders returns the folders directly in a folder, whose name ends with "/" or is empty.
func (b *Bucket) folders(ctx context.Context, folder string) (names []string, err error) {
	err = b.list(ctx, folder, func(o *blob.ListObject) {
		if o.IsDir {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(o.Key, folder), "/"))
		}
	})
	slices.Sort(names)
	return slices.Compact(names), err // a planted name can be listed as a real one: see storedName
}

// objects returns the objects directly in a folder.
func (b *Bucket) objects(ctx context.Context, folder string) (list []stored, err error) {
	err = b.list(ctx, folder, func(o *blob.ListObject) {
		if !o.IsDir {
			list = append(list, stored{storedName(o), o.Size, o.ModTime})
		}
	})
	return list, err
}

// storedName returns the last part of an object's name as the store has it. The drivers unescape names, so they list a
// planted "a__0x2d__b" as "a-b", which is another object or none.
func storedName(o *blob.ListObject) string {
	var (
		s3     s3types.Object
		azure  container.BlobItem
		google storage.ObjectAttrs
	)
	key := o.Key
	switch {
	case o.As(&s3) && s3.Key != nil:
		key = *s3.Key
	case o.As(&azure) && azure.Name != nil:
		key = *azure.Name
	case o.As(&google):
		key = google.Name
	}
	return key[strings.LastIndexByte(key, '/')+1:]
}

func (b *Bucket) list(ctx context.Context, folder string, each func(*blob.ListObject)) error {
	if b.dir != "" {
		all, err := await(ctx, b.share, 0, func(progress func()) (all []*blob.ListObject, _ error) {
			err := b.listFolder(ctx, folder, progress, func(o *blob.ListObject) { all = append(all, o); progress() })
			return all, err
		})
		for _, o := range all {
			each(o)
		}
		return err
	}
	it := b.List(&blob.ListOptions{Prefix: folder, Delimiter: "/", BeforeList: shortenGoogleListing})
	for {
		o, err := it.Next(ctx)
		if err == io.EOF { //nolint:errorlint // a wrapped io.EOF is a broken connection
			return nil
		}
		if err != nil {
			return fmt.Errorf("list %s: %w", b.name+"/"+folder, explain(ctx, err))
		}
		each(o)
	}
}

// isListed reports whether an object store's listing shows an object.
func (b *Bucket) isListed(ctx context.Context, key string) (listed bool, err error) {
	err = b.list(ctx, key, func(o *blob.ListObject) { listed = listed || o.Key == key })
	return listed, err
}

// listFolder lists a folder of the file system. The driver's own pages end early if an escaped name is planted there.
// Like an object store, it has no folders without objects.
//
// A folder that can't be read is listed, so that reading it fails. At the top it may belong to something else, and is
// an error only if there is no other folder.
func (b *Bucket) listFolder(ctx context.Context, folder string, progress func(), each func(*blob.ListObject)) error {
	dir := filepath.Join(b.dir, filepath.FromSlash(folder))
	names, err := sortedNames(dir)
	if gone := b.share.checkArchive(folder); errors.Is(err, fs.ErrNotExist) {
		err = cmp.Or(b.checkFolder(), gone)
	}
	if err != nil {
		return fmt.Errorf("list the archive: %w", err)
	}
	var denied error
	found := false
	for entry, err := range statAll(ctx, dir, names, progress) {
		if err != nil {
			return fmt.Errorf("list the archive: %w", err)
		}
		if entry.Mode()&fs.ModeSymlink != 0 { // reading follows it too
			switch target, err := os.Stat(filepath.Join(dir, entry.Name())); {
			case errors.Is(err, fs.ErrNotExist), err == nil && folder == "": // at the top, it may be an archive's second name
			case err == nil:
				entry = target
			case folder == "":
				denied = fmt.Errorf("list the archive: %w", err)
			default:
				return fmt.Errorf("list the archive: %w", err)
			}
		}
		if entry.IsDir() {
			has, err := hasFile(filepath.Join(dir, entry.Name()))
			if err != nil && folder == "" && folderPattern.MatchString(entry.Name()) { // not lost+found
				denied = fmt.Errorf("list the archive: %w", err)
			}
			if !has && (err == nil || folder == "") {
				continue
			}
			found = true
		}
		each(&blob.ListObject{Key: folder + entry.Name(), IsDir: entry.IsDir(), Size: entry.Size(), ModTime: entry.ModTime()})
	}
	if found {
		return nil
	}
	return denied
}

// hasFile reports whether there is a file anywhere below dir. If it finds none, it returns the error of a folder that
// it couldn't read.
func hasFile(dir string) (bool, error) {
	folder, err := os.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer folder.Close() //nolint:errcheck // only read
	var failed error
	for {
		entries, err := folder.ReadDir(16) // a timeline has a hundred thousand
		for _, entry := range entries {
			if !entry.IsDir() {
				return true, nil
			}
			has, err := hasFile(filepath.Join(dir, entry.Name()))
			if has {
				return true, nil
			}
			failed = cmp.Or(failed, err)
		}
		if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
			return false, failed
		}
		if err != nil {
			return false, err
		}
	}
}

// checkFolder returns ErrNoBucket if the whole folder is gone, for example because a share is no longer mounted.
func (b *Bucket) checkFolder() error {
	_, err := os.Stat(b.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return &failure{ErrNoBucket, fmt.Errorf("the folder %s has disappeared", b.dir)}
	}
	return err
}
