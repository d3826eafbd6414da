package command

// This part of the package describes work that has to be done on the nodes themselves, as steps with shell
// commands. A person runs them by hand, or a script does. Every command can safely be run again.

// Step is one thing to do. A script runs its Commands in order on each node in On, as root with
// "sh -c", and stops at the first that fails. The next step starts when all these nodes are done.
type Step struct {
	ID       string   `json:"id"` // for example "copy" or "stop"; scripts may rely on it
	Title    string   `json:"title"`
	Where    string   `json:"where"`           // for the reader: "every control-plane node", "node a", "here"
	On       []string `json:"on,omitempty"`    // names of the members whose nodes run it; if empty, it runs on this machine
	Commands []string `json:"commands"`        // POSIX sh; they share no variables
	Why      string   `json:"why,omitempty"`   // the reason for the step, and warnings
	Check    string   `json:"check,omitempty"` // how to see that it worked
	Later    bool     `json:"later,omitempty"` // the cluster runs without it; it can be done afterwards
}
