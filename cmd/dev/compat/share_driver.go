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

// shareDriver is a program that runs the share consumers of a client in another language. It gets the arguments and the
// environment of a harness, and reads commands until its input ends:
//
//	MEMBER join GROUP TOPIC implicit|explicit LIMIT
//	MEMBER poll                                     answered with PARTITION:OFFSET:COUNT:VALUE for each record
//	MEMBER commit PARTITION:OFFSET:TYPE...
//	MEMBER close
//
// Each is answered by a line "MEMBER ok ..." or "MEMBER error TEXT". Members work concurrently, with one command at a time each.
type shareDriver struct {
	cmd    *exec.Cmd
	stderr bytes.Buffer
	// ended is closed when the program has ended, and stderr is complete.
	ended chan struct{}

	mu      sync.Mutex
	in      io.WriteCloser
	answers map[string]chan string
}

// javaShares is the driver of the newest Java client.
func javaShares(ctx context.Context) (startShareClient, error) {
	dir, err := javaClient(ctx, "java-4.4.0", "4.4.0", java44...)
	return startDriver(func(ctx context.Context, args ...string) *exec.Cmd {
		return java(ctx, dir, append([]string{"ShareDriver"}, args...)...)
	}), err
}

// librdkafkaShares is the driver of confluent-kafka-python.
func librdkafkaShares(ctx context.Context) (startShareClient, error) {
	command, err := pythonClient(ctx, "share_driver.py")
	return startDriver(command), err
}

func startDriver(command func(context.Context, ...string) *exec.Cmd) startShareClient {
	return func(ctx context.Context, p *place, name string) (shareClient, error) {
		d := &shareDriver{cmd: harnessCommand(ctx, command, p, name), ended: make(chan struct{}), answers: map[string]chan string{}}
		d.cmd.Stderr = &d.stderr
		var err error
		if d.in, err = d.cmd.StdinPipe(); err != nil {
			return nil, err
		}
		out, err := d.cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		if err := d.cmd.Start(); err != nil {
			return nil, err
		}
		go d.read(out)
		return d, nil
	}
}

// read passes each answer to its member.
func (d *shareDriver) read(out io.Reader) {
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

func (d *shareDriver) stop() {
	d.in.Close()
	<-d.ended
}

func (d *shareDriver) join(ctx context.Context, o memberOptions) (shareMember, error) {
	d.mu.Lock()
	m := &drivenMember{d, strconv.Itoa(len(d.answers)), make(chan string, 1)}
	d.answers[m.name] = m.answers
	d.mu.Unlock()
	mode := "explicit"
	if o.implicit {
		mode = "implicit"
	}
	_, err := m.call(ctx, "join", o.group, o.topic, mode, strconv.Itoa(o.limit))
	return m, err
}

// drivenMember is a share consumer in a driver.
type drivenMember struct {
	driver  *shareDriver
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

func (m *drivenMember) poll(ctx context.Context) ([]delivery, error) {
	records, err := m.call(ctx, "poll")
	got := make([]delivery, len(records))
	for i, record := range records {
		d := &got[i]
		if _, err := fmt.Sscanf(record, "%d:%d:%d:%s", &d.partition, &d.offset, &d.count, &d.value); err != nil {
			return nil, fmt.Errorf("the delivery %q: %w", record, err)
		}
	}
	return got, err
}

func (m *drivenMember) commit(ctx context.Context, acks map[position]ackType) error {
	command := []string{"commit"}
	for at, t := range acks {
		command = append(command, fmt.Sprintf("%d:%d:%s", at.partition, at.offset, t))
	}
	_, err := m.call(ctx, command...)
	return err
}

func (m *drivenMember) close(ctx context.Context) error {
	_, err := m.call(ctx, "close")
	return err
}
