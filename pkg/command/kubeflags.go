package command

// This part of the package names the flags of kubectl that a printed command repeats.

// LoginFlags returns those that say as whom, and through which proxy, the user talks to the cluster. None has a secret.
func LoginFlags() []string {
	return []string{"--as", "--as-group", "--as-uid", "--as-user-extra", "--proxy-url", "--user"}
}
