package trial

import (
	"cmp"
	"fmt"
	"time"

	"millrace/sim"
	"millrace/sim/client"
)

// TransactionsPlan describes txnTopic with its transactional producers and its consumers.
type TransactionsPlan struct {
	Partitions int32
	// Replicas is the replication factor; 0 selects that of the plan's first topic.
	Replicas int16
	Configs  []string `json:",omitempty"`
	// Keys is the number of distinct keys if the topic is compacted; 0 gives every record its own key.
	Keys        int64 `json:",omitempty"`
	Transactors []TransactorPlan
	Readers     []ActorPlan
	// Group selects how input partitions are assigned in the consume-transform-produce loop: staticAssignment, or a
	// group protocol. "" disables the loop.
	Group   string    `json:",omitempty"`
	Orderer ActorPlan `json:",omitzero"`
	// Plain[i] makes Readers[i] use read_uncommitted instead of read_committed.
	Plain []bool
	// Zombie resends the producers' old requests. An empty Kind disables it.
	Zombie ActorPlan `json:",omitzero"`
	// LastEpoch is the producer epoch at which the coordinator switches to a new producer id; 0 means Kafka's limit.
	LastEpoch int16 `json:",omitempty"`
	// Expiration is transactional.id.expiration.ms; 0 keeps the default, which is longer than any run.
	Expiration time.Duration `json:",omitempty"`
	// Passer creates and deletes topics that take part in transactions. An empty Kind disables it.
	Passer ActorPlan `json:",omitzero"`
}

// TransactorPlan describes a transactional producer. Two producers may share an ID, and then fence each other.
type TransactorPlan struct {
	ActorPlan
	ID      string
	Library client.Library
	// Longest is transaction.timeout.ms.
	Longest time.Duration
	// Takes makes the producer consume ordersTopic and commit the offsets in its transactions.
	Takes bool `json:",omitempty"`
	// Restless is the probability, after each batch, that the producer crashes, stalls, or is replaced while it keeps
	// running.
	Restless float64
}

// txnTopic is the output topic of the transactional producers.
const txnTopic = "moves"

func addTransactions(d *sim.Draws, p *Plan) {
	x := &TransactionsPlan{Partitions: int32(d.Between(2, 5))}
	segments, clean := fmt.Sprint(d.Skewed(400, 8<<10)), time.Duration(d.Skewed(200, 5000))*time.Millisecond
	x.drawClients(d, p)
	if d.Chance(0.6) {
		x.Group = sim.Pick(d, staticAssignment, staticAssignment, client.Eager, client.Cooperative, client.Consumer)
		x.Orderer = ActorPlan{
			Kind:    "orderer",
			Records: d.Skewed(1, 5),
			Pause:   time.Duration(d.Skewed(10_000, 200_000)) * time.Microsecond,
			First:   int(d.Below(int64(p.Nodes))),
		}
		for i := range x.Transactors {
			x.Transactors[i].Takes = i == 0 || d.Chance(0.7)
		}
	}
	if d.Chance(0.5) {
		x.Zombie = ActorPlan{
			Kind:  "zombie",
			Pause: time.Duration(d.Skewed(1000, 50_000)) * time.Microsecond,
			First: int(d.Below(int64(p.Nodes))),
		}
	}
	if d.Chance(0.3) {
		x.LastEpoch = int16(d.Skewed(3, 40))
	}
	if d.Chance(0.2) {
		x.Expiration = time.Duration(d.Skewed(300, 10_000)) * time.Millisecond
	}
	x.Passer = drawTransientTopics(d, p)
	x.drawCompaction(sim.NewDraws(p.Seed, "transactions/compaction"))
	for _, b := range p.brokers() {
		b.cloneProperties()
		b.Properties["transaction.state.log.num.partitions"] = "2"
		b.Properties["transaction.state.log.segment.bytes"] = segments
		if x.Expiration > 0 {
			b.Properties["transactional.id.expiration.ms"] = fmt.Sprint(x.Expiration.Milliseconds())
			b.Properties["transaction.remove.expired.transaction.cleanup.interval.ms"] = "100"
		}
		if b.Properties["group.initial.rebalance.delay.ms"] == "" {
			b.Properties["group.initial.rebalance.delay.ms"] = "100"
		}
		b.CleanInterval = cmp.Or(b.CleanInterval, clean)
	}
	p.Transactions = x
}

// drawClients adds one to three transactional producers, and one to three consumers.
func (x *TransactionsPlan) drawClients(d *sim.Draws, p *Plan) {
	for i := range d.Between(1, 3) {
		a := TransactorPlan{
			ID: fmt.Sprint("id-", i),
			Library: sim.Pick(d, client.JavaSecond, client.JavaSecond, client.JavaFirst, client.LibrdkafkaTransacts,
				client.Sarama),
			Longest:  time.Duration(d.Skewed(1000, 20_000)) * time.Millisecond,
			Restless: float64(d.Skewed(5, 100)) / 1000,
		}
		if i > 0 && d.Chance(0.2) {
			a.ID = "id-0"
		}
		a.ActorPlan = ActorPlan{
			Kind:       "transactor",
			Records:    d.Skewed(1, 5),
			Bytes:      d.Skewed(20, 800),
			Pause:      time.Duration(d.Skewed(300, 30_000)) * time.Microsecond,
			First:      int(d.Below(int64(p.Nodes))),
			OldVersion: d.Chance(0.2),
			Epochs:     d.Chance(0.5),
		}
		x.Transactors = append(x.Transactors, a)
	}
	for i := range d.Between(1, 3) {
		a := ActorPlan{
			Kind:       "reader",
			Back:       0.03,
			Jump:       float64(d.Skewed(2, 200)) / 1000,
			Sessions:   d.Chance(0.6),
			OldVersion: d.Chance(0.2),
			Pause:      time.Duration(d.Skewed(1, 20_000)) * time.Microsecond,
			Bytes:      d.Skewed(100, 1<<20),
			First:      int(d.Below(int64(p.Nodes))),
		}
		if p.Broker.Racks > 0 && d.Chance(0.7) {
			a.Rack = rack(int(d.Below(int64(p.Broker.Racks))))
		}
		x.Readers, x.Plain = append(x.Readers, a), append(x.Plain, i > 0 && d.Chance(0.5))
	}
}

// fewerTransactions returns variants of p without transactions, without single features, and with fewer producers or
// consumers.
func fewerTransactions(p *Plan) []*Plan {
	if p.Transactions == nil {
		return nil
	}
	plans := []*Plan{p.clone(func(c *Plan) { c.Transactions = nil })}
	if p.Transactions.Zombie.Kind != "" {
		plans = append(plans, p.clone(func(c *Plan) { c.Transactions.Zombie = ActorPlan{} }))
	}
	if p.Transactions.Configs != nil {
		plans = append(plans, p.clone(func(c *Plan) { c.Transactions.Configs, c.Transactions.Keys = nil, 0 }))
	}
	if p.Transactions.Passer.Kind != "" {
		plans = append(plans, p.clone(func(c *Plan) { c.Transactions.Passer = ActorPlan{} }))
	}
	plans = append(plans, without(p, len(p.Transactions.Transactors), func(c *Plan, from, to int) {
		x := c.Transactions
		x.Transactors = append(x.Transactors[:from], x.Transactors[to:]...)
	})...)
	return append(plans, without(p, len(p.Transactions.Readers), func(c *Plan, from, to int) {
		x := c.Transactions
		x.Readers, x.Plain = append(x.Readers[:from], x.Readers[to:]...), append(x.Plain[:from], x.Plain[to:]...)
	})...)
}
