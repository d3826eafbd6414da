// Package past has the commands for earlier states of objects: at, history, diff, revert and undelete.
package past
