package snapshot

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
)

const (
	zipHasPassword = 1        // a flag of a file's header
	zipStep        = 16 << 20 // how much of a stream is stored before the room is checked again
)

var (
	errZipPassword = fmt.Errorf("%w: it is a zip file with a password: unpack it first", ErrNotSnapshot)
	errZipMethod   = fmt.Errorf("%w: it is a zip file with an unusual compression: unpack it first", ErrNotSnapshot)
)

// inZipStream stores a stream in a temporary file, because a zip file's list is at its end. The snapshot in it needs
// about as much room again, so a stream without an end takes at most half of the free space.
func (s *search) inZipStream(ctx context.Context, stream io.Reader, depth int) error {
	file, err := s.Scratch(0)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // nothing in it is needed afterwards
	for err == nil {
		_, err = io.CopyN(file, stream, zipStep)
		if err == nil {
			err = s.CheckRoom(file.Size())
		}
	}
	if err != io.EOF { //nolint:errorlint // a wrapped io.EOF is a stream that broke off
		return err
	}
	return s.inZip(ctx, file, depth)
}

func (s *search) inZip(ctx context.Context, data Unpacked, depth int) error {
	files, err := zip.NewReader(data, data.Size())
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return unpackDamaged(err)
	}
	for _, file := range files.File {
		if file.Flags&zipHasPassword != 0 {
			return errZipPassword
		}
		r, err := file.Open()
		if errors.Is(err, zip.ErrAlgorithm) {
			return errZipMethod
		}
		if err != nil {
			return unpackDamaged(err)
		}
		err = s.skip(s.in(ctx, r, file.Name, depth+1))
		_ = r.Close() // it only repeats the error of a read, without its kind
		if err != nil {
			return err
		}
	}
	s.instead = errNone
	return nil
}
