package millracetest

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/testkit/relay"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
)

// ErrCrashed is what [Instance.Proceed] returns for a dead instance, and the cause of its context.
var ErrCrashed = harness.ErrCrashed

// Instance is one start of a [Program]. Any goroutine may call its methods.
//
// A crash closes its broker addresses for good, then cancels its context, and does not wait. A pause holds all traffic
// on them. Its goroutines run on in both cases, so whatever else they reach, such as a fake database, must call
// Proceed.
type Instance struct {
	// Number counts from 1 and stays the same across restarts, for a transactional id or a group instance id.
	Number int
	// Brokers are the bootstrap servers of this start, without TLS or SASL.
	Brokers []string
	// RegistryURL is the base URL of a Schema Registry that survives the faults of any broker.
	RegistryURL string
	// Output goes to the test's log and into the report, until the instance is dead.
	Output io.Writer

	relay *relay.Relay
}

// Dead reports whether the instance has crashed, or Run has returned.
func (in *Instance) Dead() bool { return in.relay.Closed() }

// Paused reports whether the instance is paused, as a process is by SIGSTOP.
func (in *Instance) Paused() bool { return in.relay.Paused() }

// Proceed waits while the instance is paused, and returns ErrCrashed if it is dead. A fake database calls it before
// each operation, and before it takes a lock that other instances need.
func (in *Instance) Proceed() error {
	if !in.relay.Proceed() {
		return ErrCrashed
	}
	return nil
}

// function returns the program's functions in the form of the harness.
func (p Program) function() *harness.Function {
	run := func(ctx context.Context, s harness.Start) error {
		return p.Run(ctx, &Instance{s.Instance, s.Relay.Addrs(), s.RegistryURL, s.Output, s.Relay})
	}
	check := func(committed map[string][]*verdict.Record) error {
		topics := map[string][]Record{}
		for name, records := range committed {
			topics[name] = make([]Record, len(records))
			for i, r := range records {
				topics[name][i] = Record{r.Key, r.Value, r.Headers, r.Index, r.Offset}
			}
		}
		return p.Check(topics)
	}
	return &harness.Function{Run: run, Setup: p.Setup, Check: check}
}

// generate copies a record of Input, which may reuse its buffers.
func (p Program) generate(n int) *kgo.Record {
	in := p.Input(n)
	r := &kgo.Record{Key: bytes.Clone(in.Key), Value: bytes.Clone(in.Value)}
	for _, name := range slices.Sorted(maps.Keys(in.Headers)) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: bytes.Clone(in.Headers[name])})
	}
	return r
}
