// Package cli is what all commands share: the session with its streams, the flags that lead to an etcd or an archive,
// questions, help, and the way from an error to its message, hints and exit code.
//
// Each group of commands has a package below this one. They parse flags, ask and show; engines decide.
//
// # Commands in messages
//
// If a hint, refusal or fix names one of our commands, write the command as a value: command.Textf("see why: %s",
// command.New(command.Cluster, "status")). cli then adds the flags with which the user chose the cluster
// (command.Cluster) or the archive (command.Archive). The command must be at the end of the text, or be followed by a
// line break, ";" or ")". A test runs every command.New in the source.
//
// # Advice leads out
//
// An error has one hint for all commands. So deadend.go removes each step of it, up to a "; ", whose command is the one
// that ran, is hidden, or doesn't accept one of the flags or checks. It gives the command's words to pflag, and reads no
// printed line. If nothing is left to run, it names status or the command's help. Only rerun.Same and rerun.Elsewhere
// may repeat a command. A view passes its fix through Session.LeadOut.
// pkg/deadline gives one cause for a failed connection, and -v shows the whole error.
//
// Other values in printed commands go through command.Quote. A test finds the places that forget it.
//
// # Flags
//
// A new flag must be declared, or TestEveryFlagIsDeclared fails. Add its name to the command's Session.Declare, usually
// in the group's modes.go: to the flags that it always uses, or to each Mode that uses it. Elsewhere the flag is then
// refused, or only gets a warning if it is in harmless (pkg/cmd/cli/modes.go). The help shows the
// modes, and printed commands leave out the connection flags that they don't use.
//
// A flag has one name. What turns a check off is no flag of its own, but a name in --overrule: see AddCheck.
//
// # Corrected commands
//
// If the user only has to correct the command that failed, print a rerun.Line: rerun.Add("--latest"),
// rerun.Without("--lost"), rerun.Set("--keep", rerun.Duration). A value is a placeholder from
// pkg/command/rerun/placeholder.go, or rerun.From(&variable) for something that the user typed or the program
// observed. A string doesn't compile. The program explains each placeholder, and refuses it if it is pasted. A line in
// which a value was set or left out has no --yes.
//
// # Warnings
//
// A warning or a note is a value of pkg/warning, given to Session.Warn or printed in a result. After an Advisory or a
// Note, the result is still all that was asked for, and the call says why. After a Shortfall, the command exits with 1.
//
// # Errors
//
// Errors that a user may see are sentinels or types of their package, and carry their hints: a sentinel is declared
// with hint.New or hint.Wrap, and a type has a method Hint. Code that knows more about one occurrence uses
// command.WithHint, and a usage error (Usagef) doesn't compile without a hint. fault_foreign.go has the hints for the
// errors of libraries and the system. A test goes through all sentinels.
//
// Of the hints in one chain, Session.Explain shows the one with the lowest hint.Rank, and of two with one rank the
// outer one. It finds them by Unwrap, so a type that matches a sentinel only by a method Is needs its own Hint. A hint
// may depend on the command, its flags and the rest of the chain (hint.Failure), but not on the error's text. Another
// program's text becomes a typed error once, where it arrives. fault.go chooses the exit code.
//
// A node sends its error as a node.Failure, without hints. The caller gets the text, the types that Failure names, and
// the sentinels that the node.Call lists, which bring their hints again.
//
// Private keys are hidden in every error, hint, notice and log line, by pkg/input.
package cli
