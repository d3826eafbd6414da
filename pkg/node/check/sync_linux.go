package check

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// waitsForDisk reports whether one thread of a process is in fsync at every look for half a second.
func waitsForDisk(pid int) bool {
	threads, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/syscall") // the pattern is valid
	for range 20 {
		threads = slices.DeleteFunc(threads, func(file string) bool {
			text, _ := os.ReadFile(file) // the thread may have ended
			call, _, _ := strings.Cut(string(text), " ")
			return call != strconv.Itoa(unix.SYS_FDATASYNC) && call != strconv.Itoa(unix.SYS_FSYNC)
		})
		if len(threads) == 0 {
			return false
		}
		time.Sleep(25 * time.Millisecond)
	}
	return true
}
