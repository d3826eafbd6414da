package etcd

import "time"

// The limits that several commands judge by. Those that only health uses are in its table, which also lists these.
const (
	// NearlyFull is the share of its quota above which a database is about to stop writes.
	NearlyFull = 0.85
	// ExpiryWarning and ExpiryCritical are how long before its end a certificate is a problem of that level.
	ExpiryWarning  = 30 * 24 * time.Hour
	ExpiryCritical = 7 * 24 * time.Hour
)
