// Package topic names what a verdict of package etcd is about, so that nothing has to search its words.
package topic

// Topic is the kind of a verdict's main problem.
type Topic int

// The topics. A problem has one of its own only if its state doesn't identify it, and a rule needs to.
const (
	Other       Topic = iota
	Corrupt           // the alarm CORRUPT is raised
	Certificate       // a certificate ends soon
	LargeQuota        // a quota is above what etcd is made for
	Silent            // members don't answer, and the others have a quorum
	Skipping          // reads work, and writes get no answer
)
