//go:build !unix

package children

import "os/exec"

// watchdog has no process groups here, so it knows only the direct children, and cannot outlive the test binary.
type watchdog struct{ members []*exec.Cmd }

func (w *watchdog) start() error { return nil }

func (w *watchdog) join(c *exec.Cmd) { w.members = append(w.members, c) }

// Kill ends the commands that were added.
func (w *watchdog) Kill() {
	for _, c := range w.members {
		if c.Process != nil {
			_ = c.Process.Kill() // it may have ended
		}
	}
}
