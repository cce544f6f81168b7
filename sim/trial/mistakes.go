package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "recovery mistakes" gives a cluster of its own to an operator who has wrong information. Outages,
// metadata changes and recovery commands follow each other at random (mistakes_steps.go, mistakes_commands.go). No disk
// is destroyed meanwhile, so every acknowledged record must stay on one (mistakes_records.go). Then all brokers return,
// and the operator follows the manual (mistakes_end.go).

// mistakes is the state of that procedure.
type mistakes struct {
	t        *trial
	d        *sim.Draws
	machines []*machine
	topics   []*operatedTopic
	records  []*ackedRecord
	// sparesQuorum makes most outages leave three of five brokers, so that partitions lose their quorum but the
	// controller does not.
	sparesQuorum bool
	// powerCuts is how often the power may still fail while a copy is set aside.
	powerCuts int
	// lossy names the partitions for which a loss was accepted, and disputed those of them that were so before the
	// last recovery of the controller quorum.
	lossy, disputed []string
	elections       []completedElection
	// recovered is the broker on which the controller quorum was recovered last, or nil. generation is the generation
	// of the metadata that this has created.
	recovered  *machine
	generation uint64
}

// machine is a broker, with what the operator has done to it.
type machine struct {
	*broker
	// index and generation are those of its metadata when it was last seen. Each recovery adds a generation.
	index, generation uint64
	// isolated means that it reaches clients, but no other broker.
	isolated bool
	// named is set once a command has named it as lost. gone is set if that has succeeded, until a cluster that lacks
	// the declaration admits the broker again.
	named, gone bool
}

// operatedTopic is a topic whose creation was requested. Names are never reused.
type operatedTopic struct {
	name string
	// expiring means that it was created with a short retention, which the operator may raise later.
	expiring bool
	// deleted is set once its deletion was requested.
	deleted bool
}

const (
	mistakesSession = 2 * time.Second
	// mistakesTimeoutMs is the timeout of a recovery command.
	mistakesTimeoutMs = 3000
)

func makeRecoveryMistakes(r *round) {
	x := &mistakes{t: r.t, d: r.d, sparesQuorum: r.d.Chance(0.3), powerCuts: sim.Pick(r.d, 0, 10)}
	nodes := 5
	if !x.sparesQuorum && r.d.Chance(0.4) {
		nodes = 3
	}
	balances := r.d.Chance(0.25)
	s := r.t.newSite("recovery-", nodes, func(b *broker, c *node.Config) {
		c.Properties = map[string]string{
			"broker.session.timeout.ms": fmt.Sprint(mistakesSession.Milliseconds()),
			balanceConfig:               fmt.Sprint(balances),
		}
		if b.joins {
			others := slices.Delete(c.Peers, b.id-1, b.id)
			c.Peers, c.PeerListen = nil, b.node.Name()+":9093"
			c.Join = func() ([]node.Peer, error) { return others, nil }
		}
	})
	for _, b := range s.own {
		m := &machine{broker: b}
		b.mayBeRefused = func() bool { return x.t.exempt(checks.ExemptRefusedDirectory, m.named || m.refused()) }
		x.machines = append(x.machines, m)
	}
	if !x.run() {
		x.logShards()
		r.err = errors.New("the recovery has failed")
		return
	}
	s.destroy()
}

func (x *mistakes) run() bool {
	if !x.awaitBrokers(x.machines) {
		return false
	}
	for range x.d.Between(2, 4) {
		x.createTopic()
	}
	for range x.d.Between(5, 25) {
		if x.d.Chance(0.8) {
			x.write()
		}
		x.drawStep()()
		x.idle(time.Duration(x.d.Skewed(20, 4000)) * time.Millisecond)
		x.giveUpRefused()
		if !x.checkLastCopies() {
			return false
		}
	}
	return x.finishRecovery() && x.checkService() && x.replaceNamed() && x.checkOrdinaryChanges()
}

func (x *mistakes) sleep(d time.Duration) {
	x.t.host.Clock.Sleep(d)
	x.observe()
}

// log puts a step among the brokers' log lines. Result.Reached counts it by its message.
func (x *mistakes) log(message string, args ...any) { x.t.host.Log.Info("operator: "+message, args...) }

// logShards adds each broker's replicas, and their fences in its metadata, to the log of a failed run.
func (x *mistakes) logShards() {
	for _, m := range x.where((*machine).up) {
		for _, s := range readDiskContents(m).final {
			fence := node.Newest(m.running).Fence(s.Shard)
			x.t.host.Log.Info("final replica", "broker", m.id, "directory", s.Directory, "shard", s.Shard,
				"migration", s.Passage, "checkpointed", s.End, "logged", len(s.Batches), "promise", s.Fence,
				"fence", fmt.Sprintf("%+v", fence))
		}
	}
}

// connect returns a new client of one broker. An older one would remember leader epochs that a recovery has undone.
func (x *mistakes) connect(m *machine) *client.Client {
	return client.New(x.t.host, client.Options{
		Name: "recovery-operator", Brokers: []string{m.addr()}, Timeout: 8 * time.Second, Coders: x.t.coders,
		Violated: func(err error) { x.t.violate(clientCheck(err), "recovery: %w", err) },
	})
}

// where returns the machines that satisfy a condition.
func (x *mistakes) where(condition func(*machine) bool) []*machine {
	return filter(x.machines, condition)
}

func (m *machine) String() string  { return m.node.Name() }
func (m *machine) down() bool      { return !m.node.Running() }
func (m *machine) reachable() bool { return m.up() && !m.isolated }
func (m *machine) trusted() bool   { return !m.named }

func machineIDs(list []*machine) (ids []int32) {
	for _, m := range list {
		ids = append(ids, int32(m.id))
	}
	return ids
}

// filter returns the elements that satisfy a condition.
func filter[T any](list []T, condition func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(element T) bool { return !condition(element) })
}

// pickSome returns up to n elements of a list, in random order.
func pickSome[T any](d *sim.Draws, list []T, n int) []T {
	list = slices.Clone(list)
	for i := range list {
		j := i + int(d.Below(int64(len(list)-i)))
		list[i], list[j] = list[j], list[i]
	}
	return list[:min(n, len(list))]
}
