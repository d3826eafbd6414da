//go:build !linux && !darwin && !windows

package tunnel

// Login programs are not looked for on systems that have no release.

func startNoMore()            {}
func processes() []process    { return nil }
func (process) isLogin() bool { return false }
func (process) end(bool)      {}
