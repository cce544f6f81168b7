package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "noisy neighbour" lets one team abuse what a cluster shares: its disks (procedure_neighbours_disk.go)
// and its memory for state (procedure_neighbours_state.go). A quiet team works within its limits meanwhile, and must
// never be refused (procedure_neighbours_quiet.go). Brokers fail between the steps. It has a cluster of its own,
// because that needs a memory limit and small disks.

// neighbours is the state of that procedure.
type neighbours struct {
	outages
	// memory is the brokers' memory limit.
	memory int64
	noisy  *team
	quiet  quietTeam
	// abuse is the name of the latest one.
	abuse string
}

// abuse is something that a team does to its neighbours, mostly by accident.
type abuse struct {
	name   string
	chance float64
	run    func(*neighbours)
}

// neighbourPatience limits the wait for a step, which may follow the restart of all brokers.
const neighbourPatience = time.Minute

func disturbNeighbour(r *round) {
	x := &neighbours{t: r.t, d: r.d, session: 3 * time.Second}
	x.memory = sim.Pick[int64](x.d, smallStateMemory, smallStateMemory, largeStateMemory)
	r.err = x.inCluster("neighbours-", sim.Pick(x.d, 1, 3, 3), x.configureTeams, x.run)
}

func (x *neighbours) configureTeams(b *broker, c *node.Config, _ int) {
	c.Properties = map[string]string{
		balanceConfig: "false", "sasl.enabled.mechanisms": config.Plain,
		"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain." +
			`PlainLoginModule required user_noisy="noisy" user_quiet="quiet";`,
	}
	setSessionTimeout(c, x.session)
	addListener(c, node.Listener{
		Name: "SASL_PLAINTEXT", Protocol: config.SASLPlaintext, Listen: b.node.Name() + saslPort,
	})
	c.Lanes, c.Memory, c.ScrubInterval, c.Rack = 1, x.memory, time.Hour, ""
	configureSmallDisk(c)
}

func (x *neighbours) run() {
	x.settle()
	x.noisy = x.newTeam("noisy")
	defer x.noisy.c.Close()
	x.startQuietTeam()
	defer x.stopQuietTeam()
	for _, a := range x.drawAbuses() {
		if x.failed() {
			return
		}
		x.abuse = a.name
		x.log("abuse: " + a.name)
		a.run(x)
	}
}

// drawAbuses returns at least one abuse. Those of the disks come first and clean up, so that their topics leave the
// reserve for state to the quiet team.
func (x *neighbours) drawAbuses() (drawn []abuse) {
	for len(drawn) == 0 {
		for _, kind := range [][]abuse{diskAbuses(), stateAbuses()} {
			shuffled := pickSome(x.d, kind, len(kind))
			drawn = append(drawn, filter(shuffled, func(a abuse) bool { return x.d.Chance(a.chance) })...)
		}
	}
	return drawn
}

// disturb takes a broker away and brings it back. If the others can work without it, it calls meanwhile.
func (x *neighbours) disturb(meanwhile func()) {
	id := x.drawPresent()
	x.takeAway(id, sim.Pick(x.d, outageStop, outageKill, outagePower))
	if len(x.ids) > 1 {
		meanwhile()
	}
	x.sleep(x.drawDuration())
	x.bringBack(id)
	x.settle()
}

// administer repeats a request of the operator until it succeeds.
func (x *neighbours) administer(request func(*client.Client) error) {
	x.within(neighbourPatience, checks.O24, func() error {
		c := x.connect(5 * time.Second)
		defer c.Close()
		c.SetReplicas(int16(len(x.ids)))
		return request(c)
	})
}

// createTopic creates a topic with a replica on each broker.
func (x *neighbours) createTopic(name string, partitions int32, configs ...string) {
	x.administer(func(c *client.Client) error {
		if _, err := c.MakeTopic(name, partitions, false, configs...); !errors.Is(err, wire.ErrTopicAlreadyExists) {
			return err
		}
		return nil
	})
}

func (x *neighbours) declare(n adminapi.Namespace) {
	n.Owner = "a team"
	x.administer(func(c *client.Client) error {
		q := &adminapi.NamespaceDeclaration{Namespace: n}
		_, err := adminapi.CallNamespaceDeclare.Invoke(adminTransport(c, c.Any()), q)
		return err
	})
}

// team is a client with the principal of a team. It belongs to one task.
type team struct {
	x *neighbours
	c *client.Client
}

func (x *neighbours) newTeam(user string) *team {
	var addresses []string
	for _, id := range x.ids {
		addresses = append(addresses, x.brokers[id].node.Name()+saslPort)
	}
	return &team{x, client.New(x.t.host, client.Options{
		Name: user + "-team", Brokers: addresses, Coders: x.t.coders,
		Login:    &client.Login{Mechanism: config.Plain, User: user, Password: user},
		Violated: func(err error) { x.t.violate(clientCheck(err), "the %s team: %w", user, err) },
	})}
}

// teamRecord is a batch of one record. Its producer is batch.NoProducer, or one that writes nothing else.
type teamRecord struct {
	producer, timestamp int64
	bytes               int
}

// recordNow returns a record of some bytes with the current time, and without a producer.
func (x *neighbours) recordNow(bytes int) teamRecord {
	return teamRecord{batch.NoProducer, x.t.host.Clock.Wall().UnixMilli(), bytes}
}

// send writes batches to a partition in one request. Of several errors, it returns a refusal.
func (m *team) send(topic string, partition int32, records ...teamRecord) error {
	if err := m.c.Refresh(topic); err != nil {
		return err
	}
	data := wire.ProduceRequestTopicProduceData{Name: topic, TopicId: m.c.Topic(topic).ID}
	for _, r := range records {
		h := batch.Header{LeaderEpoch: -1, ProducerID: r.producer}
		if r.producer == batch.NoProducer {
			h.ProducerEpoch, h.BaseSequence = -1, batch.NoSequence
		}
		record := batch.Record{Timestamp: r.timestamp, Value: make([]byte, r.bytes)}
		encoded, err := batch.Encode(nil, h, []batch.Record{record}, m.x.t.coders)
		if err != nil {
			return err
		}
		data.PartitionData = append(data.PartitionData,
			wire.ProduceRequestPartitionProduceData{Index: partition, Records: encoded})
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs, q.TopicData = -1, 4000, []wire.ProduceRequestTopicProduceData{data}
	return request(m.c, m.c.Leader(topic, partition), q, func(a *wire.ProduceResponse) (failure error) {
		for _, r := range a.Responses[0].PartitionResponses {
			if r.ErrorCode == wire.ErrNone || isRefusal(failure) {
				continue
			}
			failure = r.ErrorCode
			if r.ErrorMessage != nil {
				failure = fmt.Errorf("%w: %s", r.ErrorCode, *r.ErrorMessage)
			}
		}
		return failure
	})
}

// initialize uses a transactional id.
func (m *team) initialize(id string) error {
	addr, err := client.TransactionCoordinator(m.c, id)
	if err != nil {
		return err
	}
	q := wire.NewInitProducerIdRequest()
	q.TransactionalId, q.TransactionTimeoutMs = &id, 60_000
	return request(m.c, addr, q, func(a *wire.InitProducerIdResponse) error { return a.ErrorCode.Err() })
}

// isRefusal reports whether a limit on space or state has caused an error. No other fault of this procedure does.
func isRefusal(err error) bool {
	refusals := []error{wire.ErrKafkaStorageError, wire.ErrCoordinatorLoadInProgress}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// attempt repeats a request of the noisy team until it succeeds or is refused, and reports whether it was refused.
func (x *neighbours) attempt(request func() error) (refused bool) {
	x.within(neighbourPatience, checks.O24, func() error {
		err := request()
		if refused = isRefusal(err); err == nil || refused {
			return nil
		}
		x.noisy.c.Turn()
		return err
	})
	return refused
}
