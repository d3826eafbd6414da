// Package cli is what all commands share: the session with its streams, the flags that lead to an etcd or an archive,
// questions, help, and the way from an error to its message, hints and exit code.
//
// Each group of commands has a package below this one. They parse flags, ask and show; engines decide.
package cli
