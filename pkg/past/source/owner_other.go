//go:build !unix

package source

import "io/fs"

// ownedByUs reports false: a path of the nodes means something else here.
func ownedByUs(fs.FileInfo) bool { return false }
