package tunnel

import (
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

// startNoMore can't block starts on Windows. A program that starts while others are ended is found in the next look.
func startNoMore() {}

// processes returns those that run and can be seen.
func processes() (all []process) {
	list, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return nil
	}
	defer windows.CloseHandle(list) //nolint:errcheck // it was only read
	entry := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err := windows.Process32First(list, &entry); err == nil; err = windows.Process32Next(list, &entry) {
		if started, err := startOf(entry.ProcessID); err == nil {
			all = append(all, process{id: int(entry.ProcessID), parent: int(entry.ParentProcessID), started: started})
		}
	}
	return all
}

func startOf(id uint32) (int64, error) {
	handle, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, id)
	if err != nil {
		return 0, err
	}
	defer windows.CloseHandle(handle) //nolint:errcheck // it was only read
	var created, ended, kernel, user windows.Filetime
	err = windows.GetProcessTimes(handle, &created, &ended, &kernel, &user)
	return created.Nanoseconds(), err
}

// isLogin is true for every child: a process inherits none on Windows, and commands wait for the others that they start.
func (process) isLogin() bool { return true }

func (p process) end(bool) {
	if running, err := os.FindProcess(p.id); err == nil {
		_ = running.Kill() // it may have ended
	}
}
