// Package backup has the commands that write and look after backups: backup, backups, tail, verify, prune and keygen.
package backup
