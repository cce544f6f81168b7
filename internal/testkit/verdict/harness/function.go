package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"sync"

	"millrace/internal/testkit/relay"
	"millrace/internal/testkit/verdict"
)

// ErrCrashed is the cause of a Function's context after a crash.
var ErrCrashed = errors.New("the instance has crashed")

// Function is a program that runs in this process. Goroutines cannot be killed or stopped, so each start gets a relay
// to the brokers, which a crash closes and a pause holds.
type Function struct {
	// Run runs one instance until its context ends.
	Run func(ctx context.Context, start Start) error
	// Setup and Check may be nil. They are called by the goroutine that has called the package's Run.
	Setup func(brokers []string, registryURL string) error
	Check func(topics map[string][]*verdict.Record) error
}

// Start is what one call of Function.Run gets.
type Start struct {
	// Instance counts from 1.
	Instance    int
	Relay       *relay.Relay
	RegistryURL string
	// Output discards what is written after the end of the start.
	Output io.Writer
}

// function is the program of a run with a Function.
type function struct {
	*Function
	run *run
}

func (f function) setUp(context.Context) error {
	if f.Setup == nil {
		return nil
	}
	if err := f.Setup(f.run.cluster.Addrs(), f.run.cluster.RegistryURL()); err != nil {
		return fmt.Errorf("--setup: %w", err)
	}
	return nil
}

func (f function) check(_ context.Context, topics map[string][]*verdict.Record) (*verdict.CommandResult, error) {
	err := f.Check(topics)
	if err == nil {
		return &verdict.CommandResult{}, nil
	}
	return &verdict.CommandResult{Error: summary(err), Output: err.Error()}, nil
}

func (function) close() {}

// summary returns the beginning of an error's text, which is never empty.
func summary(err error) string {
	const maxSummary = 200
	line, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	if line == "" {
		return "an error without a text"
	}
	return fmt.Sprintf("%.*s", maxSummary, line)
}

func (f function) start(instance int) (execution, error) {
	brokers, err := relay.Start(f.run.cluster.Addrs())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	c := &call{relay: brokers, cancel: cancel, done: make(chan struct{}),
		output: io.MultiWriter(&f.run.output, f.run.Output)}
	start := Start{Instance: instance, Relay: brokers, RegistryURL: f.run.cluster.RegistryURL(), Output: c}
	go c.run(func() error { return f.Run(ctx, start) })
	return c, nil
}

// call is one call of Function.Run.
type call struct {
	relay  *relay.Relay
	cancel context.CancelCauseFunc
	// done is closed when the function has returned err before any crash.
	done chan struct{}
	err  error

	mu sync.Mutex
	// output is nil after a crash: the goroutines may outlive the test, whose log would then panic.
	output io.Writer
}

// run calls the function. A panic ends the instance, as it would end a process.
func (c *call) run(do func() error) {
	err := errors.New("its goroutine was ended, as by t.Fatal")
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
			fmt.Fprintf(c, "%v\n\n%s", err, debug.Stack())
		}
		// A paused process cannot exit, and what a crashed one returns is only a result of the crash.
		if c.relay.Proceed() {
			c.err = err
			c.crash() // the goroutines that it leaves behind would have ended with a process
			close(c.done)
		}
	}()
	err = do()
}

func (c *call) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.output == nil {
		return len(p), nil
	}
	return c.output.Write(p)
}

func (c *call) pause()     { c.relay.Pause() }
func (c *call) resume()    { c.relay.Resume() }
func (c *call) terminate() { c.cancel(nil) }

// crash closes the relay first, so that nothing of the shutdown that the context starts reaches a broker.
func (c *call) crash() {
	c.relay.Close()
	c.mu.Lock()
	c.output = nil
	c.mu.Unlock()
	c.cancel(ErrCrashed)
}

// kill does not wait, because a client without brokers may block for ever.
func (c *call) kill()        { c.crash() }
func (c *call) exited() bool { return closed(c.done) }
func (c *call) gone() bool   { return c.exited() }

func (c *call) failure(terminated bool) string {
	if !c.exited() || c.err == nil || (terminated && errors.Is(c.err, context.Canceled)) {
		return ""
	}
	return summary(c.err)
}
