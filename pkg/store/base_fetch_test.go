package store

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
)

// FetchBase fails if the hash or examine does, and a wrong hash ends examine and explains its error.
func TestFetchBase(t *testing.T) {
	t.Parallel()
	key, _ := newSigner(t)
	s := newSigning(t, key)
	a := s.archive(Keys{})
	whole := contentsOf(t, a, s.timeline).Bases[0]
	otherHash, otherSize := whole, whole
	otherHash.Info.SHA256 = strings.Repeat("0", 64)
	otherSize.Info.Size++
	accept, refuse := func(context.Context) error { return nil }, func(context.Context) error { return os.ErrInvalid }
	for name, c := range map[string]struct {
		base    Base
		examine func(context.Context) error
		want    error
	}{
		"whole":                    {whole, accept, nil},
		"refused":                  {whole, refuse, os.ErrInvalid},
		"another hash":             {otherHash, accept, ErrDamaged},
		"another hash, refused":    {otherHash, refuse, ErrDamaged},
		"another hash, still busy": {otherHash, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, ErrDamaged},
		"another size":             {otherSize, refuse, ErrDamaged},
	} {
		file, err := os.CreateTemp(t.TempDir(), "base")
		if err != nil {
			t.Fatal(err)
		}
		err = a.FetchBase(t.Context(), s.timeline.ID, c.base, file, func(ctx context.Context) error {
			if data, err := os.ReadFile(file.Name()); int64(len(data)) != c.base.Info.Size {
				t.Errorf("%s: examine gets %d bytes, %v", name, len(data), err)
			}
			return c.examine(ctx)
		})
		if !errors.Is(err, c.want) || file.Close() != nil {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
