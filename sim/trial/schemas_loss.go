package trial

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// reassign moves _schemas a few times. A request that fails is not repeated.
func (w *registryClients) reassign() {
	t := w.t
	c, d := t.newClient("registry-mover", ActorPlan{}), t.world.Draws("actor/registry-mover")
	defer c.Close()
	for n := 0; n < 3 && t.waitDuringLoad(time.Duration(d.Skewed(100, 2000))*time.Millisecond, nil); n++ {
		if client.Reassign(c, c.Any(), schemas.Topic, 0, drawNodes(d, t.plan.Nodes)[:3]) == nil {
			t.world.Struck("reassignment of _schemas")
		}
	}
}

// converge waits for the reassignments. As in Kafka, one to a lost broker does not finish.
func (w *registryClients) converge(time.Duration) bool {
	lost := func(id int32) bool { return w.t.brokers[id-1].lost != "" }
	return w.retry("reassigning "+schemas.Topic, func() error {
		w.t.keepRunning(nil)
		for _, b := range w.t.liveBrokers() {
			if !b.up() {
				return errBrokerDown
			}
			for _, m := range node.Newest(b.running).Moves.All {
				if !w.t.exempt(checks.ExemptSchemasMoveToLostBroker, slices.ContainsFunc(m.Replicas, lost)) {
					return fmt.Errorf("%s still has a reassignment from %v to %v", b.node.Name(), m.Was, m.Replicas)
				}
				w.t.world.Note("a reassignment from %v to %v waits for a lost broker", m.Was, m.Replicas)
			}
		}
		return nil
	})
}

// loseRecords registers a schema while one replica of _schemas is down, destroys the other two, and accepts the data
// loss. The lost schema's id must not be reused.
func (w *registryClients) loseRecords() {
	t := w.t
	d := t.world.Draws("registry/loss")
	if t.exempt(checks.ExemptLossOfAllReplicas, !w.coordinatorsSurvive()) || !w.register(d, "before-loss") {
		return
	}
	topic, _ := node.Newest(t.brokers[0].running).Topic(schemas.Topic)
	replicas := topic.Partitions[0].Replicas
	survivor := t.brokers[replicas[2]-1]
	survivor.node.Crash(sim.Kill)
	if !w.register(d, "lost") {
		return
	}
	t.destroyBrokers(replicas[:2])
	survivor.boot()
	if !w.acceptLoss(replicas[:2]) {
		return
	}
	t.world.Struck("accepted loss of _schemas")
	delete(w.live, "lost")
	w.highest = w.live["before-loss"]
	if !w.retry("a write before the repair",
		func() error { return w.on(sim.Pick(d, t.liveBrokers()...), w.writeUnrepaired) }) {
		return
	}
	repair := func(s node.SchemaStore) error {
		_, err := s.Repair(registryTimeout, 0)
		return err
	}
	if w.retry("the repair", func() error { return w.on(sim.Pick(d, t.liveBrokers()...), repair) }) &&
		w.register(d, "after-loss") {
		w.readBack("after the loss")
	}
}

// coordinatorsSurvive reports whether each partition of __consumer_offsets keeps a replica when two brokers are
// destroyed. The repair needs a group coordinator, and a reassignment may have left fewer than three replicas.
func (w *registryClients) coordinatorsSurvive() bool {
	topic, exists := node.Newest(w.t.brokers[0].running).Topic(offsetsTopic)
	if !exists {
		return true
	}
	for _, p := range topic.Partitions {
		if len(p.Replicas) < 3 {
			return false
		}
	}
	return true
}

// writeUnrepaired tries to register a schema after the data loss and before the repair, which must be refused as
// read-only. Success fails the run. Any other error is returned for a retry.
func (w *registryClients) writeUnrepaired(s node.SchemaStore) error {
	var v *schemas.Version
	_, err := s.Change(registryTimeout, func(m *schemas.Image) (records []schemas.Record, err error) {
		v, records, err = m.Register("unrepaired", schemas.Candidate{
			Type: schemas.Avro, Text: "unrepaired",
		})
		return records, err
	})
	switch {
	case err == nil:
		w.t.violate(checks.D21, "schema registry: id %d was given after a loss and before its repair; it was that of %q",
			v.ID, w.owners[v.ID])
	case !errors.Is(err, schemas.ErrReadOnly):
		return err
	}
	return nil
}

func (w *registryClients) acceptLoss(lost []int32) bool {
	c := w.t.newClient("registry-operator", ActorPlan{})
	defer c.Close()
	return w.retry("accepting the loss", func() error { return requestRecovery(w.t, c, lost) })
}

// requestRecovery waits a second, and does what `millrace recover partitions` does.
func requestRecovery(t *trial, c *client.Client, lost []int32) (err error) {
	t.host.Clock.Sleep(time.Second)
	q := wire.NewElectLeadersRequest()
	if q.MillraceRecover, err = json.Marshal(adminapi.RecoveryRequest{Lost: lost, Do: true}); err != nil {
		return err
	}
	response, err := c.Do(c.Any(), q)
	if err != nil {
		return err
	}
	var result adminapi.RecoveryResult
	if err := json.Unmarshal(response.(*wire.ElectLeadersResponse).MillraceTold, &result); err != nil ||
		result.Refusal == "" {
		return err
	}
	return errors.New(result.Refusal)
}
