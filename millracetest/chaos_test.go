package millracetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/testkit/failtest"
	"millrace/millracetest"
)

func TestChaosRefusesMistakes(t *testing.T) {
	type program = millracetest.Program
	input := func(int) millracetest.Record { return millracetest.Record{} }
	check := func(map[string][]millracetest.Record) error { return nil }
	for want, change := range map[string]func(*program){
		"Program.Run is nil":                         func(p *program) { p.Run = nil },
		"nothing would be checked":                   func(p *program) { p.Guarantee = "" },
		"must be AtLeastOnce or ExactlyOnce":         func(p *program) { p.Guarantee = "once" },
		"AtLeastOnce requires From and To, or Check": func(p *program) { p.To = nil },
		"From and To must be different":              func(p *program) { p.From = "invoices" },
		"Input requires From":                        func(p *program) { p.From, p.Input, p.Check = "", input, check },
		`ID "value": must be`:                        func(p *program) { p.ID = "value" },
		"must be CompareRecords or CompareLast":      func(p *program) { p.Compare = "all" },
		"Brokers 2: must be 1, 3 or 5":               func(p *program) { p.Brokers = 2 },
		"at most Partitions":                         func(p *program) { p.Instances = 4 },
		`Faults: unknown fault "kill"`:               func(p *program) { p.Faults = []string{"kill"} },
		"Faults excludes Rounds":                     func(p *program) { p.Faults, p.Rounds = []string{"reject"}, 2 },
		"Setup: no tables": func(p *program) {
			p.Setup = func([]string, string) error { return errors.New("no tables") }
		},
		"the program failed: no configuration": func(*program) {},
	} {
		p := program{Guarantee: millracetest.AtLeastOnce, From: "orders", To: []string{"invoices"}, Brokers: 1,
			Run: func(context.Context, *millracetest.Instance) error { return errors.New("no configuration") }}
		change(&p)
		failtest.Want(t, func(t *failtest.T) { millracetest.Chaos(t, p) }, want)
	}
	synctest.Test(t, func(t *testing.T) {
		failtest.Want(t, func(t *failtest.T) { millracetest.Chaos(t, program{}) }, "testing/synctest")
	})
}

// sink is a program that stores orders in a fake database.
type sink struct {
	commitFirst bool

	mu     sync.Mutex
	stored map[string]bool
	addrs  []string // of all starts
}

func (s *sink) run(ctx context.Context, in *millracetest.Instance) error {
	s.mu.Lock()
	s.addrs = append(s.addrs, in.Brokers...)
	s.mu.Unlock()
	client, err := kgo.NewClient(kgo.SeedBrokers(in.Brokers...), kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("sink"),
		kgo.InstanceID("sink"), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		orders := client.PollFetches(ctx).Records()
		commit := func() error { return client.CommitRecords(ctx, orders...) }
		steps := []func() error{func() error { return s.store(in, orders) }, commit}
		if s.commitFirst {
			slices.Reverse(steps)
		}
		if err := errors.Join(steps[0](), steps[1]()); err != nil {
			return err
		}
	}
	return nil
}

func (s *sink) store(in *millracetest.Instance, orders []*kgo.Record) error {
	if err := in.Proceed(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, order := range orders {
		s.stored[string(order.Key)] = true
	}
	return nil
}

func (s *sink) check(topics map[string][]millracetest.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, order := range topics["orders"] {
		if !s.stored[string(order.Key)] || string(order.Headers["shop"]) != "north" {
			return fmt.Errorf("%s is missing", order.Key)
		}
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(s.addrs))); len(distinct) < len(s.addrs) {
		return fmt.Errorf("got the addresses %v, want new ones for each start", s.addrs)
	}
	return nil
}

func sinkProgram(commitFirst bool, fault string) millracetest.Program {
	s := &sink{commitFirst: commitFirst, stored: map[string]bool{}}
	input := func(n int) millracetest.Record {
		headers := map[string][]byte{"shop": []byte("north")}
		return millracetest.Record{Key: fmt.Append(nil, "order-", n), Headers: headers}
	}
	return millracetest.Program{From: "orders", Run: s.run, Check: s.check, Input: input, Faults: []string{fault},
		Brokers: 1, Patience: time.Minute}
}

// TestChaosWithAFakeDatabase has only the fault that exposes the bug. The runs mostly wait, so they overlap whatever
// -parallel is.
func TestChaosWithAFakeDatabase(t *testing.T) {
	t.Parallel()
	var runs sync.WaitGroup
	runs.Go(func() { millracetest.Chaos(t, sinkProgram(false, "kill-after-commit")) })
	runs.Go(func() {
		got := failtest.Want(t, func(t *failtest.T) { millracetest.Chaos(t, sinkProgram(true, "kill-after-commit")) },
			"FAIL  Check failed: order-", "the program was killed after OffsetCommit was applied",
			"commit an offset only after the result is stored", "kill-after-commit:OffsetCommit")
		if strings.Contains(got, "see --") {
			t.Errorf("got a flag in the report, want the fields of Program")
		}
	})
	runs.Go(func() {
		p := sinkProgram(false, "kill-busy")
		p.Patience = 100 * time.Millisecond
		p.Run = func(ctx context.Context, _ *millracetest.Instance) error {
			<-ctx.Done()
			return nil
		}
		failtest.Want(t, func(t *failtest.T) { millracetest.Chaos(t, p) }, "never connected", "from Instance.Brokers")
	})
	runs.Wait()
}
