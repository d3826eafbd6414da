// Package restore has the commands that bring back a whole etcd: restore, recover and export.
package restore
