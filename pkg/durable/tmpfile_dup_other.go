//go:build !unix

package durable

import "os"

// DupTemp returns another handle for an open file, for callees that close the file that they get.
func DupTemp(file *os.File) (*os.File, error) { return os.OpenFile(file.Name(), os.O_RDWR, 0) }
