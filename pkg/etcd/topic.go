package etcd

// This part of the package names what a verdict of package etcd is about, so that nothing has to search its words.

// Topic is the kind of a verdict's main problem.
type Topic int

// The topics. A problem has one of its own only if its state doesn't identify it, and a rule needs to.
const (
	TopicOther       Topic = iota
	TopicCorrupt           // the alarm CORRUPT is raised
	TopicCertificate       // a certificate ends soon
	TopicLargeQuota        // a quota is above what etcd is made for
	TopicSilent            // members don't answer, and the others have a quorum
	TopicSkipping          // reads work, and writes get no answer
)
