// Package maintain has the commands that change a running etcd: defrag, compact, alarm and member.
package maintain
