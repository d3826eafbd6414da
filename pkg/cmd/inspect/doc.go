// Package inspect has the commands that look at a running etcd: status, health and tune.
package inspect
