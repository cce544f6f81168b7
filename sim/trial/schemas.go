package trial

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/schemas"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// SchemasPlan adds clients of the Schema Registry on all brokers, conditional producers, and reassignments of _schemas.
type SchemasPlan struct {
	// Pause is the delay between two operations of a client.
	Pause time.Duration
	// Loss ends a run of five or more brokers with an accepted loss of records of _schemas.
	Loss bool `json:",omitempty"`
}

func addSchemas(d *sim.Draws, p *Plan) {
	p.Schemas = &SchemasPlan{Pause: time.Duration(d.Skewed(20, 200)) * time.Millisecond, Loss: p.Nodes >= 5}
}

func fewerSchemas(p *Plan) []*Plan {
	if p.Schemas == nil {
		return nil
	}
	return without(p, 1, func(c *Plan, _, _ int) { c.Schemas = nil })
}

// registryClients is the workload of a SchemasPlan. Each subject has one client and one schema, whose text is the
// subject's name.
type registryClients struct {
	noHooks
	t *trial
	// owners maps every acknowledged schema id to its subject. live maps each undeleted subject to its schema id.
	owners  map[int32]string
	live    map[string]int32
	highest int32
	// end is the highest end offset of conditionalTopic that a response has shown.
	end int64
}

// registryTimeout is the timeout of one call to the schema store.
const registryTimeout = 3 * time.Second

func newRegistryClients(t *trial) workload {
	if t.plan.Schemas == nil {
		return nil
	}
	return &registryClients{t: t, owners: map[int32]string{}, live: map[string]int32{}}
}

func (w *registryClients) configure(_ *broker, c *node.Config) {
	if c.CleanInterval == 0 {
		c.CleanInterval = 500 * time.Millisecond
	}
}

func (w *registryClients) createTopics(*client.Client) bool {
	c := w.t.newClient("registry-creator", ActorPlan{})
	defer c.Close()
	create := func(name string, configs ...string) bool {
		c.SetReplicas(w.t.plan.workloadReplicas())
		if name == schemas.Topic { // as the registry creates it
			c.SetReplicas(int16(min(w.t.plan.Nodes, 3)))
		}
		return w.retry("creating "+name, func() error {
			failed := c.CreateTopic(name, 1, configs...)
			if _, err := c.TopicID(c.Any(), name); err != nil {
				return errors.Join(failed, err)
			}
			return nil
		})
	}
	return create(conditionalTopic) &&
		create(schemas.Topic, "cleanup.policy", "compact", "delete.retention.ms", "100",
			"min.cleanable.dirty.ratio", "0", "segment.ms", "300")
}

func (w *registryClients) start() {
	t := w.t
	for i := range 2 {
		name := fmt.Sprint("registry-", i)
		t.spawn(name, func() {
			d := t.world.Draws("actor/" + name)
			for n := 0; n < 25 && t.waitDuringLoad(t.plan.Schemas.Pause, nil); n++ {
				subject := fmt.Sprint(name, "-", n)
				if !w.register(d, subject) || (d.Chance(0.6) && !w.delete(d, subject, d.Chance(0.3))) {
					return
				}
			}
		})
		producer := fmt.Sprint("conditional-producer-", i)
		t.spawn(producer, func() { w.produceConditionally(producer) })
	}
	if t.plan.Nodes > 1 {
		t.spawn("registry reassignments", w.reassign)
	}
}

// retry repeats an operation until it succeeds, and fails the run if that takes too long.
func (w *registryClients) retry(what string, attempt func() error) bool {
	clock := w.t.host.Clock
	for deadline := clock.Now().Add(2 * progressTimeout); ; clock.Sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return true
		}
		if clock.Now() > deadline {
			w.t.violate(checks.D21, "schema registry: no progress in %s: %w", what, err)
			return false
		}
	}
}

var errBrokerDown = errors.New("the broker is down")

// on makes a call in a broker's process, as its HTTP server would.
func (w *registryClients) on(b *broker, call func(node.SchemaStore) error) error {
	return b.call("harness: registry", func(running *node.Broker) error { return call(running.Schemas()) })
}

// change retries a registry change on random brokers until one acknowledges it. The store may call decide again after a
// conflict, but not after the write has succeeded. Only the first attempt checks that, since later ones may find an
// earlier attempt's write.
func (w *registryClients) change(d *sim.Draws, what string, decide func(*schemas.Image) ([]schemas.Record, error)) bool {
	calls := 0
	return w.retry(what, func() error {
		return w.on(sim.Pick(d, w.t.liveBrokers()...), func(s node.SchemaStore) error {
			calls++
			first, decided := calls == 1, false
			_, err := s.Change(registryTimeout, func(m *schemas.Image) ([]schemas.Record, error) {
				records, err := decide(m)
				if first && decided && len(records) == 0 {
					w.t.violate(checks.D21, "schema registry: %s was decided again after it was written", what)
				}
				decided = len(records) > 0
				return records, err
			})
			return err
		})
	})
}

func (w *registryClients) register(d *sim.Draws, subject string) bool {
	var v *schemas.Version
	if !w.change(d, "registering "+subject, func(m *schemas.Image) (records []schemas.Record, err error) {
		v, records, err = m.Register(subject, schemas.Candidate{
			Type: schemas.Avro, Text: subject,
		})
		return records, err
	}) {
		return false
	}
	if owner, taken := w.owners[v.ID]; taken || v.Number != 1 {
		w.t.violate(checks.D21, "schema registry: %s got version %d and id %d, which was given to %q", subject, v.Number, v.ID, owner)
		return false
	}
	w.owners[v.ID], w.live[subject], w.highest = subject, v.ID, max(w.highest, v.ID)
	return w.lookUp(d, subject)
}

// delete deletes a subject permanently. With empty it writes empty values instead of tombstones, as Karapace does.
func (w *registryClients) delete(d *sim.Draws, subject string, empty bool) bool {
	for _, permanent := range []bool{false, true} {
		if !w.change(d, "deleting "+subject, func(m *schemas.Image) ([]schemas.Record, error) {
			if len(m.Versions(subject, permanent)) == 0 {
				return nil, nil
			}
			_, records, err := m.DeleteSubject(subject, permanent)
			for i := range records {
				if empty && records[i].Value == nil {
					records[i].Value = []byte{}
				}
			}
			return records, err
		}) {
			return false
		}
	}
	delete(w.live, subject)
	return w.lookUp(d, subject)
}

func (w *registryClients) lookUp(d *sim.Draws, subject string) bool {
	return w.retry("looking up "+subject, func() error { return w.compare(sim.Pick(d, w.t.liveBrokers()...), subject) })
}

// compare checks a broker's latest registry state against the acknowledged changes. No client may be changing the given
// subjects.
func (w *registryClients) compare(b *broker, subjects ...string) error {
	highest := w.highest
	return w.on(b, func(s node.SchemaStore) error {
		m, err := s.Latest(registryTimeout)
		if err != nil {
			return err
		}
		if got := m.HighestID(schemas.DefaultContext); got < highest {
			w.t.violate(checks.D21, "schema registry: %s has the highest id %d, but %d was given", b.node.Name(), got, highest)
		}
		for _, subject := range subjects {
			var got, want []int32
			for _, v := range m.Versions(subject, true) {
				got = append(got, v.ID)
			}
			if id, ok := w.live[subject]; ok {
				want = []int32{id}
			}
			if !slices.Equal(got, want) {
				w.t.violate(checks.D21, "schema registry: %s has the ids %v for %s, want %v", b.node.Name(), got, subject, want)
			}
		}
		return nil
	})
}

// readBack checks the registry state of every broker. After the restart, that state is rebuilt from the compacted log.
func (w *registryClients) readBack(when string) bool {
	subjects := slices.Sorted(maps.Values(w.owners))
	return all(w.t.liveBrokers(), func(b *broker) bool {
		return w.retry("reading "+when, func() error { return w.compare(b, subjects...) })
	})
}

func (w *registryClients) at(p phase) bool {
	switch {
	case p == phaseHealed:
		return w.compactHighestID()
	case p == phaseRestarted && w.t.plan.Schemas.Loss && w.t.canLoseTwoBrokers():
		w.loseRecords()
		return false // end the run: two brokers are destroyed
	}
	return true
}

// compactHighestID deletes the schema with the highest id, and rolls the segment so that compaction can remove it.
func (w *registryClients) compactHighestID() bool {
	d := w.t.world.Draws("registry/highest")
	if !w.register(d, "highest") || !w.delete(d, "highest", false) {
		return false
	}
	w.t.host.Clock.Sleep(400 * time.Millisecond)
	defer w.t.host.Clock.Sleep(2 * time.Second)
	return w.change(d, "setting the mode", func(m *schemas.Image) ([]schemas.Record, error) {
		return m.SetMode("", schemas.ReadWrite, false)
	})
}

func (w *registryClients) coverage(counts map[string]int) {
	counts["(schemas) registered"] = len(w.owners)
}
