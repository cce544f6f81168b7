//go:build unix

package main

import (
	"net"
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// TestInterrupted ends commands by a signal while nobody answers them.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, args := range [][]string{{"topic", "list"}, {"produce", "x", "y"}, {"consume", "x"}} {
		p := startProcess(t, nil, append(args, "--brokers", silent.Addr().String())...)
		c, err := silent.Accept()
		if err != nil {
			t.Fatal(err)
		}
		p.endsBy(t, syscall.SIGTERM, cli.ExitInterrupted, "interrupted")
		c.Close()
	}
}

// TestInterruptedCommit ends a member of a group whose broker stands still.
func TestInterruptedCommit(t *testing.T) {
	t.Parallel()
	b, topic := startBroker(t, "--override", "group.initial.rebalance.delay.ms=0"), testTopic(t)
	millrace("", "produce", topic, "one", "--brokers", b.Listen).want(t, cli.ExitOK, "wrote 1 record to topic "+topic+": partition 0 at offset 0\n")
	p := startProcess(t, nil, "consume", topic, "--group", "g", "--from-beginning", "--brokers", b.Listen)
	eventually(t, "the record is read", func() bool { return p.out.String() == "one\n" })
	if err := b.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	// On a busy machine, the broker's other threads can still respond after the signal was sent.
	eventually(t, "the broker has stopped", func() bool {
		pid, _ := syscall.Wait4(b.Process.Pid, nil, syscall.WUNTRACED|syscall.WNOHANG, nil)
		return pid == b.Process.Pid
	})
	p.endsBy(t, syscall.SIGINT, cli.ExitInterrupted, "final offset commit of group g")
}

// endsBy sends a signal and waits for the end.
func (p *process) endsBy(t *testing.T, signal syscall.Signal, code int, words string) {
	t.Helper()
	if err := p.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
	p.Wait() // its error is the exit code again
	if got := p.ProcessState.ExitCode(); got != code || !strings.Contains(p.err.String(), words) {
		t.Fatalf("%q: exit %d, errors %q; want exit %d and %q", p.Args[1:], got, p.err.String(), code, words)
	}
}
