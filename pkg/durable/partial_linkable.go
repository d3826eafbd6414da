package durable

import (
	"errors"
	"os"
)

// unnamedFor is [Unnamed] for a file that must become target. It first tries [LinkPartial] with an empty file, so that no finished
// work is lost where that fails: without /proc, or on a file system without hard links.
func unnamedFor(target string) (*os.File, error) {
	probe, err := Unnamed(PartialName(target))
	if err != nil {
		return nil, err
	}
	_, _ = LockPartial(probe) // it only keeps a Sweep away
	if err = LinkPartial(probe, probe.Name()); err == nil {
		err = os.Remove(probe.Name())
	}
	if err := errors.Join(err, probe.Close()); err != nil {
		return nil, err
	}
	file, err := Unnamed(PartialName(target))
	if err == nil {
		_, _ = LockPartial(file) // for the moment in which it has the hidden name, before it replaces another file
	}
	return file, err
}
