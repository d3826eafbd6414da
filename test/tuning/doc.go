// Package tuning tests tune with only a kubeconfig, on real etcd processes behind a stand-in for the API server. etcd
// reports its probes every 30 seconds, so the test has the tag slow.
package tuning
