package harness

import (
	"context"
	"sync"

	"millrace/internal/testkit/verdict"
)

// program is the user's code, as a command (command.go) or as a function (function.go).
type program interface {
	// setUp prepares a new cluster for the program.
	setUp(ctx context.Context) error
	// start starts an instance, counted from 1.
	start(instance int) (execution, error)
	// check runs the user's check on the committed records of each topic.
	check(ctx context.Context, topics map[string][]*verdict.Record) (*verdict.CommandResult, error)
	close()
}

// execution is one start of an instance. Any goroutine may call pause.
type execution interface {
	// pause and resume stop and continue it without its knowledge.
	pause()
	resume()
	// terminate asks it to shut down.
	terminate()
	// crash ends its work at once, and kill also releases its resources. Both may be called after it has exited.
	crash()
	kill()
	// exited reports whether it has ended, and gone whether all that it has started has ended too.
	exited() bool
	gone() bool
	// failure describes a failed exit after kill, or is empty. terminated excuses what terminate and crash cause.
	failure(terminated bool) string
}

func (r *run) newProgram() program {
	if r.Function != nil {
		return function{r.Function, r}
	}
	return newCommand(r)
}

// setUp runs the user's setup. Its requests are not recorded.
func (r *run) setUp(ctx context.Context) error {
	r.own.all.Store(true)
	defer r.own.all.Store(false)
	return r.program.setUp(ctx)
}

// check runs the user's check while the program is down. Its requests are not recorded.
func (r *run) check(ctx context.Context) (err error) {
	topics := map[string][]*verdict.Record{r.Expect.From: nil}
	for _, name := range append(r.Expect.Outputs(), r.Topics...) {
		topics[name] = nil
	}
	delete(topics, "")
	for i := range r.history.Records {
		if record := &r.history.Records[i]; record.Visible() {
			topics[record.Topic] = append(topics[record.Topic], record)
		}
	}
	r.own.all.Store(true)
	defer r.own.all.Store(false)
	r.history.Checked, err = r.program.check(ctx, topics)
	return err
}

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// tailSize is how much of the program's output a report keeps.
const tailSize = 16 << 10

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	data []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.data = append(t.data, p...)
	t.data = t.data[max(0, len(t.data)-tailSize):]
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.data)
}
