//go:build unix

package harness

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// watchdogScript kills its process group when its standard input closes. The kernel closes that pipe however the harness ends,
// also by SIGKILL.
const watchdogScript = `trap '' TERM INT HUP; echo; read _; kill -s KILL 0`

// process is a running program with its descendants, in a process group that a watchdog leads. The watchdog is reaped last, so
// the group's id cannot be reused while it may be signalled.
type process struct {
	cmd, watchdog *exec.Cmd
	// done is closed when the program has ended, and drained when all descendants have closed its output too.
	done, drained chan struct{}
	output        *os.File
	lifeline      io.Closer // the watchdog's standard input
	// mu orders signals from other goroutines before the end of the group.
	mu     sync.Mutex
	killed bool
}

func (p *process) startWatchdog() (err error) {
	p.watchdog = exec.Command("/bin/sh", "-c", watchdogScript)
	p.watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if p.lifeline, err = p.watchdog.StdinPipe(); err != nil {
		return err
	}
	ready, err := p.watchdog.StdoutPipe()
	if err != nil {
		return err
	}
	if err := p.watchdog.Start(); err != nil {
		return err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return errors.Join(err, p.watchdog.Wait())
	}
	return nil
}

func startProcess(args, env []string, output io.Writer) (*process, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer write.Close()
	p := &process{cmd: exec.Command(args[0], args[1:]...), done: make(chan struct{}), drained: make(chan struct{}), output: read}
	if err := p.startWatchdog(); err != nil {
		return nil, errors.Join(err, read.Close())
	}
	p.cmd.Env, p.cmd.Stdout, p.cmd.Stderr = append(os.Environ(), env...), write, write
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.watchdog.Process.Pid}
	if err := p.cmd.Start(); err != nil {
		p.signal(syscall.SIGKILL)
		_ = p.watchdog.Wait() // it was killed
		return nil, errors.Join(err, read.Close())
	}
	go func() {
		defer close(p.done)
		_ = p.cmd.Wait() // failure reads the status
	}()
	go func() {
		defer close(p.drained)
		_, _ = io.Copy(output, read) // the output is only informative
	}()
	return p, nil
}

func (p *process) signal(s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.killed {
		return
	}
	p.killed = s == syscall.SIGKILL
	_ = syscall.Kill(-p.watchdog.Process.Pid, s) // the group may be empty
	if s == syscall.SIGSTOP {
		_ = p.watchdog.Process.Signal(syscall.SIGCONT) // it must still notice the end of the harness
	}
}

func (p *process) pause()       { p.signal(syscall.SIGSTOP) }
func (p *process) resume()      { p.signal(syscall.SIGCONT) }
func (p *process) terminate()   { p.signal(syscall.SIGTERM) }
func (p *process) crash()       { p.signal(syscall.SIGKILL) }
func (p *process) exited() bool { return closed(p.done) }

// gone waits for the output too: a shell that wraps the program ends at once, and its children later.
func (p *process) gone() bool { return p.exited() && closed(p.drained) }

// kill ends the whole group and waits for it.
func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	_ = p.cmd.Process.Kill() // in case it has left the group
	<-p.done
	_ = p.watchdog.Wait() // it was killed
	// A descendant that has left the group may keep the pipe open.
	select {
	case <-p.drained:
	case <-time.After(time.Second):
	}
	p.output.Close()
	<-p.drained
}

// failure describes the exit status of a program that has ended, unless that is 0 or the result of the harness's
// signals. Shells and the JVM report a signal as 128 plus its number.
func (p *process) failure(terminated bool) string {
	var signals []syscall.Signal
	if terminated {
		signals = []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}
	}
	state := p.cmd.ProcessState
	status, _ := state.Sys().(syscall.WaitStatus)
	for _, s := range signals {
		if (status.Signaled() && status.Signal() == s) || state.ExitCode() == 128+int(s) {
			return ""
		}
	}
	if state.Success() {
		return ""
	}
	return state.String()
}
