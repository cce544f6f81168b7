package trial

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
)

// Some transactions also write to transient topics, which are created and deleted during the load. Their contents are
// not checked, but the transactions must still complete.

// churnTopics is the task that creates and deletes transient topics, each with a new name.
func (g *txnWorkload) churnTopics(name string, a ActorPlan) {
	t, d, c := g.t, g.t.world.Draws("actor/"+name), g.t.newClient(name, a)
	defer c.Close()
	c.SetReplicas(g.replicas())
	for n := 0; !t.stop; n++ {
		topic := fmt.Sprint("passing-", n)
		err := c.Retry(t.host.Clock.Now().Add(transactionPatience), func() error { return c.CreateTopic(topic, 1) })
		if err != nil && !client.IsCode(err, wire.ErrTopicAlreadyExists) {
			continue
		}
		g.transientTopic = topic
		t.pause(d, a)
		if d.Chance(0.5) {
			g.transientTopic = "" // otherwise producers keep writing to the deleted topic
		}
		err = c.Retry(t.host.Clock.Now().Add(transactionPatience), func() error { return c.DeleteTopic(topic) })
		t.world.Note("oracle: %s is deleted: %v", topic, err)
		t.pause(d, a)
	}
	g.transientTopic = ""
}

// writeToTransientTopic sometimes adds a record for the current transient topic to the open transaction.
func (x *txnProducer) writeToTransientTopic(d *sim.Draws) error {
	if x.g.transientTopic == "" || !d.Chance(0.3) {
		return nil
	}
	x.g.reached["a topic that passes takes part"]++
	return x.Send(&client.Batch{
		Topic:   x.g.transientTopic,
		Records: []client.Record{{Value: []byte("stray"), Timestamp: x.g.t.host.Clock.Wall().UnixMilli()}},
	})
}

// drawTransientTopics returns the actor for TransactionsPlan.Passer in a quarter of the plans, and otherwise the zero
// value.
func drawTransientTopics(d *sim.Draws, p *Plan) ActorPlan {
	if !d.Chance(0.25) {
		return ActorPlan{}
	}
	return ActorPlan{
		Kind:  "passer",
		Pause: time.Duration(d.Skewed(5_000, 1_000_000)) * time.Microsecond,
		First: int(d.Below(int64(p.Nodes))),
	}
}
