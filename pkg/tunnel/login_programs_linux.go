package tunnel

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
)

// processes returns those that run and can be seen.
func processes() (all []process) {
	entries, _ := os.ReadDir("/proc") // without it, there are none
	for _, entry := range entries {
		id, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")                 // it may have ended
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // from the third on: see proc_pid_stat(5)
		if len(fields) < 20 || fields[0] == "Z" {
			continue
		}
		parent, err1 := strconv.Atoi(fields[1])
		group, err2 := strconv.Atoi(fields[2])
		started, err3 := strconv.ParseInt(fields[19], 10, 64)
		if errors.Join(err1, err2, err3) == nil {
			all = append(all, process{id: id, parent: parent, group: group, started: started})
		}
	}
	return all
}

// environment returns the variables, each with a zero byte after it.
func (p process) environment() []byte {
	variables, _ := os.ReadFile("/proc/" + strconv.Itoa(p.id) + "/environ") // it may have ended
	return variables
}
