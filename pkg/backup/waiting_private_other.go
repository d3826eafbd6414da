//go:build !unix

package backup

import "errors"

// checkPrivate always fails, because neither the owner of a folder nor locks are known here.
func checkPrivate(string) error { return errors.New("only Linux and macOS can keep them") }
