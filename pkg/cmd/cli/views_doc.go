package cli

// This part of the package shows what several groups of commands show.
