//go:build unix

package children

import (
	"errors"
	"io"
	"os/exec"
	"syscall"
)

// watchdogScript kills its process group when its standard input closes, which the kernel does however the test binary
// ends. It prints a line when it is ready.
const watchdogScript = `trap '' TERM INT HUP; echo; read _; kill -s KILL 0`

// watchdog leads a process group. The group's ID cannot be reused until the watchdog is reaped.
type watchdog struct {
	leader *exec.Cmd
	input  io.Closer
}

func (w *watchdog) start() (err error) {
	w.leader = exec.Command("/bin/sh", "-c", watchdogScript)
	w.leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if w.input, err = w.leader.StdinPipe(); err != nil {
		return err
	}
	ready, err := w.leader.StdoutPipe()
	if err != nil {
		return err
	}
	if err := w.leader.Start(); err != nil {
		return err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return errors.Join(err, w.leader.Wait())
	}
	return nil
}

func (w *watchdog) join(c *exec.Cmd) {
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: w.leader.Process.Pid}
}

// Interrupt sends SIGINT to all processes of the group, as Ctrl-C does.
func (w *watchdog) Interrupt() error { return syscall.Kill(-w.leader.Process.Pid, syscall.SIGINT) }

// Kill ends all processes of the group. No command can be added afterwards.
func (w *watchdog) Kill() {
	// The only possible errors are the watchdog's own SIGKILL, and those of a second call.
	_ = w.input.Close()
	_ = w.leader.Wait()
}
