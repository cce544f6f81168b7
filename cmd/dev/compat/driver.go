//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"
)

// driver is a program that runs clients of one library, its members, for checks that are written once in this package.
// It reads lines "MEMBER COMMAND ARGUMENT..." until its input ends, and answers each with "MEMBER ok ..." or
// "MEMBER error TEXT". Members work concurrently, with one command at a time each.
type driver struct {
	cmd    *exec.Cmd
	stderr bytes.Buffer
	// ended is closed when the program has ended, and stderr is complete.
	ended chan struct{}

	mu      sync.Mutex
	in      io.WriteCloser
	answers map[string]chan string
}

func launchDriver(cmd *exec.Cmd) (*driver, error) {
	d := &driver{cmd: cmd, ended: make(chan struct{}), answers: map[string]chan string{}}
	cmd.Stderr = &d.stderr
	var err error
	if d.in, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go d.read(out)
	return d, nil
}

// read passes each answer to its member.
func (d *driver) read(out io.Reader) {
	defer close(d.ended)
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		member, answer, _ := strings.Cut(lines.Text(), " ")
		d.mu.Lock()
		select {
		case d.answers[member] <- answer:
		default: // the member has given up waiting
		}
		d.mu.Unlock()
	}
	unreadable := lines.Err()
	if unreadable != nil {
		d.cmd.Process.Kill() //nolint:errcheck // it may have ended
	}
	d.cmd.Wait() //nolint:errcheck // commands report that it has ended
	if unreadable != nil {
		fmt.Fprintln(&d.stderr, "reading the driver's output:", unreadable)
	}
}

func (d *driver) stop() {
	d.in.Close()
	<-d.ended
}

func (d *driver) newMember() *drivenMember {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := &drivenMember{d, strconv.Itoa(len(d.answers)), make(chan string, 1)}
	d.answers[m.name] = m.answers
	return m
}

// drivenMember is a client in a driver.
type drivenMember struct {
	driver  *driver
	name    string
	answers chan string
}

// call sends a command, and returns the words of its answer.
func (m *drivenMember) call(ctx context.Context, command ...string) ([]string, error) {
	d := m.driver
	d.mu.Lock()
	fmt.Fprintln(d.in, m.name, strings.Join(command, " ")) // it fails only if the program has ended
	d.mu.Unlock()
	select {
	case answer := <-m.answers:
		status, rest, _ := strings.Cut(answer, " ")
		if status != "ok" {
			return nil, errors.New(rest)
		}
		return strings.Fields(rest), nil
	case <-d.ended:
		return nil, fmt.Errorf("the driver has ended: %.1500s", d.stderr.String())
	case <-ctx.Done():
		return nil, fmt.Errorf("no answer to %s: %w", command[0], ctx.Err())
	}
}
