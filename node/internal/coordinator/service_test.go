package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/partition/batch"
	"millrace/sim"
)

// notes is a machine that stores words and tells all that are stored. "elsewhere" is answered by a report.
type notes struct {
	stored  []string
	elected bool
	ask     func(tag uint64)
	open    []note // in the order of their appends; the token is the tag
}

type note struct {
	tag  uint64
	word string
}

type told = Output[string]

func answer(tag uint64, text string) told { return told{Replies: []Reply[string]{{tag, text}}} }

func (n *notes) Apply(_ *batch.Header, r *batch.Record) error {
	n.stored = append(n.stored, string(r.Value))
	return nil
}

func (n *notes) Elect(Now, *catalog.Image, int32) told {
	n.elected = true
	return told{}
}

func (n *notes) Resign(Now) told {
	n.elected = false
	return told{}
}

func (n *notes) Follow(Now, *catalog.Image) told { return told{} }
func (n *notes) Deadline() host.Instant          { return host.Never }
func (n *notes) Expire(Now) told                 { return told{} }

func (n *notes) Step(_ Now, tag uint64, word string) told {
	if word == "elsewhere" {
		n.ask(tag)
		return told{}
	}
	n.open = append(n.open, note{tag, word})
	return told{Appends: []Append{{Token: tag, Records: []batch.Record{{Key: []byte("k"), Value: []byte(word)}}}}}
}

func (n *notes) Reported(_ Now, report any) told { return answer(report.(uint64), "reported") }

func (n *notes) Committed(_ Now, token uint64, _ int64) told {
	first := n.open[0]
	if first.tag != token {
		panic("out of order")
	}
	n.open, n.stored = n.open[1:], append(n.stored, first.word)
	return answer(token, strings.Join(n.stored, " "))
}

func (n *notes) Failed(_ Now, token uint64, code wire.ErrorCode) told {
	n.open = slices.DeleteFunc(n.open, func(o note) bool { return o.tag == token })
	return answer(token, code.String())
}

// world is a node of one with a topic "notes" and its coordinators.
type world struct {
	host    host.Host
	set     *store.Set
	service *Service[string, string]
	last    *notes // the newest machine
}

func start(h host.Host, set *store.Set) *world {
	w := &world{host: h, set: set}
	w.service = Start(h, set, Kind[string, string]{
		Name: "note", Topic: "notes",
		New: func(_ *catalog.Image, report Report) Machine[string, string] {
			w.last = &notes{ask: func(tag uint64) { h.Tasks.Go("elsewhere", func() { report(tag) }) }}
			return w.last
		},
		Refusal:         func(_ string, code wire.ErrorCode) string { return code.String() },
		MaxMessageBytes: func(*catalog.Image, *catalog.Topic) int { return 1000 },
	})
	return w
}

func (w *world) deadline() host.Instant { return w.host.Clock.Now().Add(time.Minute) }

// ask repeats a request for as long as the coordinator is about to begin.
func (w *world) ask(word string) string {
	for {
		if now := w.service.Current(); now.Len() > 0 {
			a, ok := now.Ask(0, word).GetUntil(w.deadline())
			if !ok {
				return "no answer"
			}
			if a != wire.ErrNotCoordinator.String() {
				return a
			}
		}
		w.host.Clock.Sleep(10 * time.Millisecond)
	}
}

func (w *world) change(commands ...catalog.Command) error {
	for _, c := range commands {
		if r := w.set.Change(c, w.deadline()); r.Error != wire.ErrNone {
			return fmt.Errorf("%T: %v %s", c, r.Error, r.Message)
		}
	}
	return nil
}

func (w *world) makeTopic(id byte) error {
	return w.change(catalog.RegisterBroker{Node: 1, Directory: w.set.Identity().Directory, Lanes: 1},
		catalog.CreateTopic{ID: catalog.ID{id}, Name: "notes", Partitions: 1, Replication: 1})
}

func (w *world) expect(pairs ...string) error {
	for i := 0; i < len(pairs); i += 2 {
		if got := w.ask(pairs[i]); got != pairs[i+1] {
			return fmt.Errorf("%q is answered %q, want %q", pairs[i], got, pairs[i+1])
		}
	}
	return nil
}

// inWorld runs f on a node of a simulated world, with several seeds.
func inWorld(t *testing.T, f func(h host.Host, set *store.Set) error) {
	t.Helper()
	for seed := range uint64(5) {
		w := sim.New(seed, sim.Options{Limit: 30 * time.Minute})
		var err error
		w.AddNode("n").Boot(func(h host.Host) {
			defer w.Stop()
			var set *store.Set
			if set, err = store.Open(h, store.Options{Node: 1}); err != nil {
				return
			}
			err = f(h, set)
			set.Close()
		})
		failed := w.Run()
		w.Close()
		if failed != nil || err != nil {
			t.Fatalf("seed %d: %v %v", seed, failed, err)
		}
	}
}

// TestService stores words, reads them again with a new service, and begins anew with a topic that is made again.
func TestService(t *testing.T) {
	inWorld(t, func(h host.Host, set *store.Set) error {
		w := start(h, set)
		if err := w.makeTopic(1); err != nil {
			return err
		}
		long := strings.Repeat("x", 2000)
		if err := w.expect("a", "a", "b", "a b", "elsewhere", "reported", long, wire.ErrMessageTooLarge.String()); err != nil {
			return err
		}
		w.service.Stop()
		if w.last.elected {
			return fmt.Errorf("the machine of a service that has ended was not told to resign")
		}
		w = start(h, set)
		if err := w.expect("c", "a b c"); err != nil {
			return err
		}
		if err := w.change(catalog.DeleteTopic{ID: catalog.ID{1}}); err != nil {
			return err
		}
		if err := w.makeTopic(2); err != nil {
			return err
		}
		err := w.expect("d", "d")
		w.service.Stop()
		return err
	})
}

// TestAPartitionThatIsGivenAway drops the partition from its shard, whose term goes on: the machine has to end at once.
func TestAPartitionThatIsGivenAway(t *testing.T) {
	inWorld(t, func(h host.Host, set *store.Set) error {
		w := start(h, set)
		defer w.service.Stop()
		if err := w.makeTopic(1); err != nil {
			return err
		}
		if err := w.expect("a", "a"); err != nil {
			return err
		}
		at, _ := set.Lookup(w.service.Current().Topic(), 0)
		led := w.last
		at.Shard.Drop(at.ID).Get()
		for range 100 {
			if !led.elected {
				return nil
			}
			h.Clock.Sleep(10 * time.Millisecond)
		}
		return fmt.Errorf("the machine still leads")
	})
}

// TestATaskEndsWithItsInbox closes the inbox right behind a request, whose wake is all that the task notices.
func TestATaskEndsWithItsInbox(t *testing.T) {
	inWorld(t, func(h host.Host, set *store.Set) error {
		w := start(h, set)
		defer w.service.Stop()
		one := newTask(w.service, catalog.ID{9}, 0)
		all := &Partitions[string, string]{tasks: h.Tasks, refusal: w.service.kind.Refusal, list: []*partition[string, string]{one.partition}}
		request := all.Ask(0, "a")
		one.partition.inbox.Close()
		one.waiter.WaitUntil(h.Clock.Now())
		h.Tasks.Go("task", one.run)
		if _, ok := one.partition.ended.GetUntil(w.deadline()); !ok {
			return fmt.Errorf("the task goes on")
		}
		if a, ok := request.Try(); !ok || a != wire.ErrNotCoordinator.String() {
			return fmt.Errorf("the request is answered %q %v", a, ok)
		}
		if a := all.Ask(0, "b").Get(); a != wire.ErrCoordinatorNotAvailable.String() {
			return fmt.Errorf("a request behind the end is answered %q", a)
		}
		return nil
	})
}
