package cputime

import (
	"bytes"
	"fmt"
	"os"
	"time"
)

// tick is the unit of /proc/PID/stat, which Linux fixes regardless of its timer.
const tick = 10 * time.Millisecond

// Of returns the user and system time of a process. It fails if the process is gone, or the system has no /proc.
func Of(pid int) (time.Duration, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	return parse(stat)
}

// OfThreads returns the time of those threads of a process whose names contain text.
func OfThreads(pid int, text string) (sum time.Duration, err error) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return 0, err
	}
	for _, thread := range threads {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/stat", pid, thread.Name())) // it may have ended
		if !bytes.Contains(stat, []byte(text)) {
			continue
		}
		used, err := parse(stat)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

func parse(stat []byte) (time.Duration, error) {
	// The program's name, in parentheses, may contain anything. The two times are the 12th and 13th fields after it.
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("the process status %q is too short", stat)
	}
	var user, system int64
	if _, err := fmt.Sscan(string(fields[11])+" "+string(fields[12]), &user, &system); err != nil {
		return 0, fmt.Errorf("the process status %q: %w", stat, err)
	}
	return time.Duration(user+system) * tick, nil
}
