package startcmd

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may wake a sleeping thread. Go's sysmon sleeps for 20 µs at a time while system calls
// block, and spinning threads for 3 µs. With the default slack of 50 µs they woke 20,000 times a second under load, which took
// a sixth of the broker's CPU (docs/decisions/0008). No timer of the broker needs more precision.
const timerSlack = 500 * time.Microsecond

// relaxed marks the re-executed process.
const relaxed = "_MILLRACE_RELAXED"

// RelaxTimers applies timerSlack to all threads. Threads inherit the slack from their creator, and sysmon starts before main,
// so the process re-executes itself with the same PID. If that fails it continues unchanged.
func RelaxTimers() {
	if os.Getenv(relaxed) != "" {
		os.Unsetenv(relaxed)
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	self, err := os.Executable() // by its name, which ps and pkill show
	if err != nil {
		return
	}
	had, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil || time.Duration(had) >= timerSlack {
		return
	}
	if unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) != nil {
		return
	}
	// It returns only when it fails.
	_ = syscall.Exec(self, os.Args, append(os.Environ(), relaxed+"=1"))
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(had), 0, 0, 0)
}
