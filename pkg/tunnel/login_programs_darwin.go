package tunnel

import "golang.org/x/sys/unix"

// processes returns those that run and can be seen.
func processes() (all []process) {
	const zombie = 5                                      // SZOMB in sys/proc.h
	list, _ := unix.SysctlKinfoProcSlice("kern.proc.all") // without it, there are none
	for _, p := range list {
		if p.Proc.P_stat != zombie {
			all = append(all, process{id: int(p.Proc.P_pid), parent: int(p.Eproc.Ppid), group: int(p.Eproc.Pgid), started: p.Proc.P_starttime.Nano()})
		}
	}
	return all
}

// environment returns the arguments and the variables, each with a zero byte after it.
func (p process) environment() []byte {
	variables, _ := unix.SysctlRaw("kern.procargs2", p.id) // it may have ended
	return variables
}
