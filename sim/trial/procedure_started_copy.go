package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/datadir"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const copiedTopic = "notes"

// startedCopy is a cluster of its own, in which a copy of a running broker's disk is started on another machine.
type startedCopy struct {
	*round
	s        *site
	original *broker
	operator *client.Client
	// formed is set once the founders are up, so that the other brokers can join them.
	formed bool
	// acked has the batches that the cluster has acknowledged.
	acked []*client.Batch
}

// startCopy checks that the copy is refused for good, and that the original keeps running and can restart (O21).
func startCopy(r *round) {
	x := &startedCopy{round: r}
	nodes := sim.Pick(r.d, 3, 3, 5, 7) // seven have no full mesh
	x.s = r.t.newSite("copied-", nodes, func(b *broker, c *node.Config) {
		if contacts := c.Peers; b.id > len(contacts) {
			c.Peers, c.PeerListen = nil, b.node.Name()+":9093"
			c.Join = func() ([]node.Peer, error) {
				for !x.formed {
					b.booting.Clock.Sleep(100 * time.Millisecond)
				}
				return contacts, nil
			}
		}
	})
	x.original, x.operator = sim.Pick(r.d, x.s.own...), x.s.client("operator")
	x.original.mayBeRefused = func() bool { return true } // O21 reports its exit
	defer x.operator.Close()
	if !x.run() {
		r.err = errors.New("the start of a copy has failed")
	}
	x.s.destroy()
}

func (x *startedCopy) run() bool {
	x.formed = x.t.eventually(checks.D17, "liveness: the start of the founders", func() error {
		return differs("all are up", all(x.s.own[:founders(len(x.s.own))], (*broker).up), true)
	})
	if !x.formed || !x.awaitHealth() || !x.createTopic() || !x.produce("before") {
		return false
	}
	disk := x.original.node.CopyDisk()
	if !x.produce("after") || !x.startBeside(disk) || !x.awaitHealth() {
		return false
	}
	// The original's next boot count is the one that the copy had, so it is refused if any broker has recorded that.
	x.original.node.Crash(sim.Pick(x.d, sim.Kill, sim.Power))
	x.t.host.Clock.Sleep(time.Duration(x.d.Skewed(1, 1000)) * time.Millisecond)
	x.original.boot()
	return x.awaitHealth() && x.checkStored()
}

func (x *startedCopy) awaitHealth() bool {
	return x.t.eventually(checks.O21, "started copy: the cluster's health", func() error {
		if i := slices.IndexFunc(x.s.own, func(b *broker) bool { return !b.up() }); i >= 0 {
			return errors.New(x.s.own[i].state())
		}
		x.operator.Turn()
		report, err := requestHealth(x.operator, x.operator.Any())
		if err == nil && !report.Healthy {
			return fmt.Errorf("got the problems %+v, want a healthy cluster", report.Problems)
		}
		return err
	})
}

// createTopic gives each broker a partition that no other has, so that the copy lacks records which nothing can repair.
func (x *startedCopy) createTopic() bool {
	x.operator.SetReplicas(1)
	return x.t.eventually(checks.D17, "liveness: creating "+copiedTopic, func() error {
		err := x.operator.CreateTopic(copiedTopic, int32(len(x.s.own)))
		if client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return nil
		}
		return err
	})
}

func (x *startedCopy) produce(value string) bool {
	producer := client.NewProducer(x.operator, client.ProducerOptions{Acks: -1, Delivery: 10 * time.Second})
	for p := range int32(len(x.s.own)) {
		record := client.Record{Value: []byte(value), Timestamp: x.t.host.Clock.Wall().UnixMilli()}
		if !x.t.eventually(checks.D17, "liveness: writing to "+copiedTopic, func() error {
			b := &client.Batch{Topic: copiedTopic, Partition: p, Records: []client.Record{record}}
			producer.Send(b)
			for producer.Pump() {
			}
			if b.Outcome == client.Acked {
				x.acked = append(x.acked, b)
			}
			return differs("the outcome", b.Outcome, client.Acked)
		}) {
			return false
		}
	}
	return true
}

// startBeside starts a disk on a new machine, and checks which of the two processes is left.
func (x *startedCopy) startBeside(disk *sim.Image) bool {
	t, copied := x.t, x.newCopy(disk)
	served := false
	copied.onLostStart = func(*node.Broker) { served = true }
	if x.d.Chance(0.5) { // this broker then knows the original only from the metadata
		other := x.s.own[x.original.id%len(x.s.own)]
		other.node.Crash(sim.Kill)
		other.boot()
	}
	copied.boot()
	defer copied.node.Crash(sim.Power)
	if !t.eventually(checks.O21, "started copy: the refusal", func() error {
		return differs("the copy is still starting", copied.node.Running() && !served, false)
	}) {
		return false
	}
	t.host.Clock.Sleep(2 * time.Second) // a peer that has admitted the copy rejects the original by then
	marked := slices.Contains(copied.node.Files(), datadir.RefusedCopyName)
	if served || !marked || !x.original.up() {
		t.violate(checks.O21, "started copy: got served=%t and marked=%t for the copy, and %s; want only the original to run",
			served, marked, x.original.state())
		return false
	}
	return true
}

// newCopy returns a broker with the original's configuration. Its peer list has its own address, or the original's.
func (x *startedCopy) newCopy(disk *sim.Image) *broker {
	b := &broker{trial: x.t, id: x.original.id, node: x.t.addMachine(x.name), mayBeRefused: func() bool { return true }}
	b.node.RestoreDisk(disk)
	ownAddress := x.d.Chance(0.5)
	b.siteConfig = func() node.Config {
		c := x.original.siteConfig()
		c.Listen, c.PeerListen = b.node.Name()+":9092", b.node.Name()+":9093"
		if ownAddress && c.Join == nil {
			c.Peers[b.id-1].Addr = c.PeerListen
		}
		return c
	}
	return b
}

func (x *startedCopy) checkStored() bool {
	return all(x.acked, func(b *client.Batch) bool {
		return x.t.eventually(checks.O21, "started copy: reading an acknowledged record", func() error {
			if err := x.operator.Refresh(copiedTopic); err != nil {
				return err
			}
			records, err := x.operator.ReadRange(copiedTopic, b.Partition, b.Offset, b.Offset+1, false)
			if err != nil || len(records) == 0 {
				return errors.Join(err, fmt.Errorf("got no record at offset %d of partition %d, want one", b.Offset, b.Partition))
			}
			return differs("the value", string(records[0].Value), string(b.Records[0].Value))
		})
	})
}
