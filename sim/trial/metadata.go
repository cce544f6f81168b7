package trial

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"millrace/linearizability"
	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// In this workload, two or three administrators concurrently create, delete and describe topics with the same few
// names, and set one config of the plan's first topic. Each name, and the config, is checked as a linearizable object.

// kindMetadata is the kind of actor that creates, deletes and describes topics concurrently with others.
const kindMetadata = "metadata"

// The limits keep the history small, since operations with an unknown outcome make the linearizability search
// expensive.
const (
	metadataNames         = 2
	metadataConfig        = "delete.retention.ms"
	maxMetadataUnknowns   = 6 // an actor stops after this many unknown outcomes
	maxMetadataOperations = 40
)

// addMetadata adds two or three actors of kindMetadata.
func addMetadata(d *sim.Draws, p *Plan) {
	pause := time.Duration(d.Skewed(5, 200)) * time.Millisecond
	for range d.Between(2, 3) {
		p.Actors = append(p.Actors, ActorPlan{
			Kind: kindMetadata, OldVersion: d.Chance(0.3), Pause: pause, First: int(d.Below(int64(p.Nodes))),
		})
	}
}

// topicChanges is the workload that runs the actors of kindMetadata.
type topicChanges struct {
	noHooks
	t *trial
}

func newTopicChanges(t *trial) workload {
	if !t.plan.hasActor(kindMetadata) {
		return nil
	}
	return &topicChanges{t: t}
}

func (w *topicChanges) actor(kind string) actorFunc {
	return map[string]actorFunc{kindMetadata: w.run}[kind]
}

// metadataActor is one administrator.
type metadataActor struct {
	trial    *trial
	clientID int
	client   *client.Client
	unknowns int
	values   int
}

func metadataName(i int64) string { return fmt.Sprint("metadata-", i) }

// run is the task of an administrator. It sends random topic and config operations, and records them in the history.
func (w *topicChanges) run(i int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	x := &metadataActor{trial: t, clientID: i, client: t.newClient(name, a)}
	defer x.client.Close()
	x.client.SetReplicas(t.topics[0].plan.Replicas)
	for n := 0; !t.stop && x.unknowns < maxMetadataUnknowns && n < maxMetadataOperations; n++ {
		topic := metadataName(d.Below(metadataNames))
		switch d.Below(6) {
		case 0, 1:
			x.create(topic, false)
		case 2:
			x.delete(topic)
		case 3:
			x.create(topic, true)
		case 4:
			x.set()
		default:
			t.check(topic, "metadata", x.describeTopic(t.brokers[0], topic))
			t.check(t.configLog(), "describe configs", x.get(t.brokers[0]))
		}
		t.pause(d, a)
	}
}

// begin returns a history operation whose call time is now.
func (x *metadataActor) begin(log string, kind linearizability.Kind) linearizability.Operation {
	return linearizability.Operation{
		Log: log, Client: 4000 + x.clientID, Kind: kind, Call: int64(x.trial.host.Clock.Now()),
	}
}

// end adds an operation to the history. The code refused is a definite rejection that reveals whether the topic exists.
// Any other error makes the outcome unknown. A request that was never sent is omitted.
func (x *metadataActor) end(op linearizability.Operation, err error, refused wire.ErrorCode) {
	t := x.trial
	op.Return = int64(t.host.Clock.Now())
	t.world.Note("oracle: metadata: %s of %s by %d: %x, %v", op.Kind, op.Log, x.clientID, op.Records, err)
	var code wire.ErrorCode
	switch {
	case err == nil:
	case refused != wire.ErrNone && client.IsCode(err, refused):
		op.Refused, op.Records = true, nil
	case errors.Is(err, client.ErrUnanswered), errors.As(err, &code):
		// Despite the error, an earlier proposal by the broker may have succeeded.
		t.check(op.Log, string(op.Kind), t.retryIfNoBrokers(err))
		op.Unknown = true
		x.unknowns++
	default:
		t.check(op.Log, string(op.Kind), t.retryIfNoBrokers(err))
		return
	}
	t.world.Reach("(metadata) an operation recorded")
	if op.Refused {
		t.world.Reach("(metadata) another one was faster")
	}
	t.oracle.history = append(t.oracle.history, op)
}

// topicHash condenses a topic id to a value for the history; nil for the zero id.
func topicHash(id wire.UUID) []uint64 {
	if id.IsZero() {
		return nil
	}
	return []uint64{binary.BigEndian.Uint64(id[:8]) ^ binary.BigEndian.Uint64(id[8:])}
}

// create creates a topic. With validate it sends a validate-only request, which acts as a read of whether the topic
// exists.
func (x *metadataActor) create(topic string, validate bool) {
	kind := linearizability.Create
	if validate {
		kind = linearizability.Describe
	}
	op := x.begin(topic, kind)
	id, err := x.client.MakeTopic(topic, 1, validate)
	switch {
	case !validate:
		op.Records = topicHash(id)
	case client.IsCode(err, wire.ErrTopicAlreadyExists):
		op.Kind = linearizability.Create
	case err != nil: // a failed validation has no effect and reveals nothing
		x.trial.check(topic, "validate", x.trial.retryIfNoBrokers(err))
		return
	}
	x.end(op, err, wire.ErrTopicAlreadyExists)
}

func (x *metadataActor) delete(topic string) {
	op := x.begin(topic, linearizability.Delete)
	x.end(op, x.client.DeleteTopic(topic), wire.ErrUnknownTopicOrPartition)
}

// set sets metadataConfig to a unique value.
func (x *metadataActor) set() {
	t := x.trial
	x.values++
	value := fmt.Sprint(86_400_000 + 1000*(x.clientID+1) + x.values)
	op := x.begin(t.configLog(), linearizability.Commit)
	op.Records = []uint64{linearizability.Hash(nil, []byte(value))}
	x.end(op, x.client.AlterTopic(t.topics[0].plan.Name, metadataConfig, &value), wire.ErrNone)
}

// mayReadStale reports whether a broker may lag behind the controller. Reads are then left out of the history.
func (x *metadataActor) mayReadStale() bool {
	t := x.trial
	return t.exempt(checks.ExemptStaleTopicReads, len(t.brokers) > 1 && !t.healed)
}

// describeTopic asks b for a topic's id, and adds the result to the history.
func (x *metadataActor) describeTopic(b *broker, topic string) error {
	if x.mayReadStale() {
		return nil
	}
	op := x.begin(topic, linearizability.Describe)
	id, err := x.client.TopicID(b.addr(), topic)
	if err != nil {
		return err
	}
	op.Records = topicHash(id)
	x.end(op, nil, wire.ErrNone)
	return nil
}

// get asks b for the value of metadataConfig, and adds the result to the history.
func (x *metadataActor) get(b *broker) error {
	if x.mayReadStale() {
		return nil
	}
	t := x.trial
	op := x.begin(t.configLog(), linearizability.Committed)
	value, err := x.client.TopicConfig(b.addr(), t.topics[0].plan.Name, metadataConfig)
	if err != nil {
		return err
	}
	if value != metadataDefault {
		op.Records = []uint64{linearizability.Hash(nil, []byte(value))}
	}
	x.end(op, nil, wire.ErrNone)
	return nil
}

// metadataDefault is the default value of metadataConfig.
const metadataDefault = "86400000"

func (t *trial) configLog() string { return "config of " + t.topics[0].plan.Name }

func (b *broker) addr() string { return b.node.Name() + ":9092" }

// at adds every broker's view to the history, once the cluster has healed and the metadata has had time to propagate.
func (w *topicChanges) at(p phase) bool {
	if p != phaseHealed {
		return true
	}
	t := w.t
	x := &metadataActor{trial: t, clientID: 99, client: t.newClient("metadata at the end", ActorPlan{})}
	defer x.client.Close()
	t.host.Clock.Sleep(metadataPropagationTime)
	return all(t.liveBrokers(), func(b *broker) bool {
		return t.eventually(checks.D17, "liveness: reading the metadata of "+b.node.Name(), func() error {
			err := x.describeAll(b)
			t.check(b.node.Name(), "metadata", err)
			return err
		})
	})
}

// describeAll adds b's view of every topic name and of the config to the history.
func (x *metadataActor) describeAll(b *broker) error {
	for n := range int64(metadataNames) {
		if err := x.describeTopic(b, metadataName(n)); err != nil {
			return err
		}
	}
	return x.get(b)
}

// metadataPropagationTime is how long a metadata change may take to reach all brokers without faults.
const metadataPropagationTime = 5 * time.Second
