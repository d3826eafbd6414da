// Package backupcmd has the commands that write and look after backups: backup, backups, tail, verify, prune and keygen.
package backupcmd
