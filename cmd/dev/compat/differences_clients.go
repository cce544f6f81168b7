//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"millrace/cmd/internal/install"
	"millrace/internal/system/ctxtime"
)

// defaultsLibrary is a client library with a driver that runs it at its defaults. The driver's commands are:
//
//	MEMBER open BROKERS ID idempotent|transactional     ID is the client id, and the transactional id
//	MEMBER send TOPIC KEY=VALUE...                      does not wait for the results; an empty KEY is none
//	MEMBER flush                                        waits for the sends, and fails if one has
//	MEMBER begin|commit|abort|close
//	MEMBER consume BROKERS GROUP TOPIC COUNT            answered with the topic's first values; GROUP is the client id
type defaultsLibrary struct {
	name    string
	command func(context.Context) *exec.Cmd
	// driver is set while it runs.
	driver *driver
}

// installDefaultsLibraries returns all libraries but kcat, which is librdkafka and reports no result for a record.
func installDefaultsLibraries(ctx context.Context) (all []defaultsLibrary, err error) {
	add := func(name string, command func(context.Context) *exec.Cmd) {
		all = append(all, defaultsLibrary{name: name, command: command})
	}
	for _, version := range []string{"4.4.0", "3.9.1", "2.8.2", "2.1.1"} {
		dir, err := javaClient(ctx, "java-defaults-"+version, version, "defaults")
		if err != nil {
			return nil, err
		}
		add("java-"+version, func(ctx context.Context) *exec.Cmd { return java(ctx, dir, "DefaultsDriver") })
	}
	python, err := pythonClient(ctx, "defaults_driver.py")
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"confluent-kafka-python", "kafka-python", "aiokafka"} {
		add(name, func(ctx context.Context) *exec.Cmd { return python(ctx, name) })
	}
	scripts, err := nodeModules(ctx)
	if err != nil {
		return nil, err
	}
	add("kafkajs", func(ctx context.Context) *exec.Cmd {
		return exec.CommandContext(ctx, "node", filepath.Join(scripts, "defaults_driver.js"))
	})
	program, err := filepath.Abs(filepath.Join("build", "compat-defaults"))
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"franz-go", "sarama", "kafka-go"} {
		add(name, func(ctx context.Context) *exec.Cmd { return exec.CommandContext(ctx, program, name) })
	}
	return all, install.Run(ctx, ".ci/tools", "go", "build", "-o", program, "./compat/defaults")
}

// start runs the driver until the context ends.
func (l *defaultsLibrary) start(ctx context.Context) (err error) {
	cmd := l.command(ctx)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	l.driver, err = launchDriver(cmd)
	return err
}

// sender is one producer of a library. Its values are "ID:NUMBER:PADDING", with ascending numbers.
type sender struct {
	member               *drivenMember
	library, id, topic   string
	transactional, keyed bool
	// outcomes has what the producer was told about each number.
	outcomes []sendOutcome
	// first is the number with which the current delivery or transaction began.
	first int
	// failure is the error that ended its work.
	failure error
}

type sendOutcome int

const (
	undecided sendOutcome = iota
	acknowledged
	discarded // by an abort
)

func (s *sender) String() string {
	return strings.TrimPrefix(s.id, s.topic+"-")
}

// commandTime turns a client that hangs into a failure. It exceeds the clients' own timeouts of one or two minutes.
const commandTime = 150 * time.Second

func (s *sender) call(ctx context.Context, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	if _, err := s.member.call(ctx, command...); err != nil {
		return fmt.Errorf("%s: %w", command[0], err)
	}
	return nil
}

func (s *sender) open(ctx context.Context, p *place) error {
	if s.transactional {
		return s.call(ctx, "open", p.brokers(), s.id, "transactional")
	}
	return s.call(ctx, "open", p.brokers(), s.id, "idempotent")
}

// close ends a producer. One that has failed only tries to abort, so that readers need not wait for its timeout.
func (s *sender) close(ctx context.Context) error {
	if s.failure == nil {
		return s.call(ctx, "close")
	}
	if len(s.outcomes) > 0 {
		_ = s.control(ctx, "abort") // its failure is reported already
	}
	return nil
}

// send starts to send records. Those without padding have different keys. Padded ones share a key, so that one
// partition gets several batches.
func (s *sender) send(ctx context.Context, count, padding int) error {
	command := []string{"send", s.topic}
	for range count {
		number, key := len(s.outcomes), ""
		if s.keyed && padding > 0 {
			key = "large"
		} else if s.keyed {
			key = fmt.Sprint("key-", number)
		}
		command = append(command, fmt.Sprintf("%s=%s:%d:%s", key, s.id, number, strings.Repeat("x", padding)))
		s.outcomes = append(s.outcomes, undecided)
	}
	return s.call(ctx, command...)
}

// deliverEach delivers small records in sends of the given sizes.
func (s *sender) deliverEach(ctx context.Context, sizes ...int) error {
	for _, size := range sizes {
		if err := s.deliver(ctx, func() error { return s.send(ctx, size, 0) }); err != nil {
			return err
		}
	}
	return nil
}

// deliverPipeline delivers a small batch and, before its response if that is delayed, several large ones. librdkafka
// sends a further batch only while fewer than five records are in flight. KafkaJS puts a send into one batch.
func (s *sender) deliverPipeline(ctx context.Context) error {
	const large = 100_000
	return s.deliver(ctx, func() error {
		return errors.Join(
			s.send(ctx, 2, 1), ctxtime.Sleep(ctx, 200*time.Millisecond), s.send(ctx, 7, large), s.send(ctx, 7, large))
	})
}

// deliver waits for the acknowledgement of some sends, in a transaction if the producer has them.
func (s *sender) deliver(ctx context.Context, sends func() error) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	if err := sends(); err != nil {
		return err
	}
	if err := s.call(ctx, "flush"); err != nil {
		return err
	}
	if err := s.control(ctx, "commit"); err != nil {
		return err
	}
	s.decide(acknowledged)
	return nil
}

// recoverOnce does what an application does if work fails: it aborts, and tries again with new records.
func (s *sender) recoverOnce(ctx context.Context, work func() error) error {
	failure := work()
	if failure == nil {
		return nil
	}
	if err := s.abort(ctx); err != nil {
		return fmt.Errorf("%w, after %w", err, failure)
	}
	return work()
}

// control sends a command that only transactional producers have.
func (s *sender) control(ctx context.Context, command string) error {
	if !s.transactional {
		return nil
	}
	return s.call(ctx, command)
}

func (s *sender) begin(ctx context.Context) error {
	s.first = len(s.outcomes)
	return s.control(ctx, "begin")
}

func (s *sender) abort(ctx context.Context) error {
	if s.transactional {
		s.decide(discarded)
	}
	return s.control(ctx, "abort")
}

func (s *sender) decide(outcome sendOutcome) {
	for number := s.first; number < len(s.outcomes); number++ {
		s.outcomes[number] = outcome
	}
}

// concurrently runs a function for all items at once, and joins the errors.
func concurrently[T any](items []T, run func(T) error) error {
	failures := make([]error, len(items))
	var running sync.WaitGroup
	for i, item := range items {
		running.Go(func() { failures[i] = run(item) })
	}
	running.Wait()
	return errors.Join(failures...)
}
