package trial

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// Some plans enable the authorizer, and have an actor that creates and deletes ACLs on a topic of its own. After each
// change it lists topics, produces and fetches: brokers must allow exactly what the current ACL allows.
//
// A broker that is cut off from the controller may keep using stale ACLs. So under load, a broker of a cluster is
// checked only if a response since its start shows that it has applied the change. Once faults have ended, each change
// must hold on every broker as soon as it is acknowledged.

// kindACLs is the kind of actor that changes ACLs and checks their effect.
const kindACLs = "rights"

const (
	aclTopics = 6  // maximum topics per actor; it abandons a topic when a change has an unknown outcome
	aclRounds = 40 // maximum ACL changes per actor
)

// addACLs enables the authorizer and adds an ACL actor. Topics without ACLs stay open to all clients.
func addACLs(d *sim.Draws, p *Plan) {
	for _, b := range p.brokers() {
		b.cloneProperties()
		b.Properties["authorizer.class.name"] = config.StandardAuthorizer
		b.Properties["allow.everyone.if.no.acl.found"] = "true"
	}
	p.Actors = append(p.Actors, ActorPlan{
		Kind: kindACLs, Pause: time.Duration(d.Skewed(1, 200)) * time.Millisecond, First: int(d.Below(int64(p.Nodes))),
	})
}

// aclChanges is the workload that runs the actors of kindACLs.
type aclChanges struct {
	noHooks
	t *trial
}

func newACLChanges(t *trial) workload {
	if !t.plan.hasActor(kindACLs) {
		return nil
	}
	return &aclChanges{t: t}
}

func (w *aclChanges) actor(kind string) actorFunc {
	return map[string]actorFunc{kindACLs: w.run}[kind]
}

// aclActor alternately grants itself and revokes one operation on its own topic.
type aclActor struct {
	trial           *trial
	client          *client.Client
	draws           *sim.Draws
	name            string
	topics          int
	topic           string // the topic under test; "" if a new one must be created
	id              wire.UUID
	granted         access.Operation // the operation currently allowed; 0 for none
	previous        access.Operation // value of granted before the latest change
	appliedLatest   map[int]int      // by broker id: the start count of the process that is known to have applied the latest change
	appliedPrevious map[int]int      // like appliedLatest, for the change before it
	healed          bool             // faults have ended, so no broker may use stale ACLs
	sessions        map[string]*aclSession
}

// aclSession is a fetch session with one broker.
type aclSession struct{ id, epoch int32 }

// run is the task of an ACL actor. It repeats round until the load ends or a limit is reached.
func (w *aclChanges) run(_ int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	x := newACLActor(t, name, d, a)
	defer x.client.Close()
	for n := 0; !t.stop && n < aclRounds && (x.topic != "" || x.topics < aclTopics); n++ {
		x.round()
		t.pause(d, a)
	}
}

func newACLActor(t *trial, name string, d *sim.Draws, a ActorPlan) *aclActor {
	x := &aclActor{trial: t, client: t.newClient(name, a), draws: d, name: name}
	x.client.SetReplicas(t.topics[0].plan.Replicas)
	return x
}

// round changes the ACL once, and then checks Describe, Write and Read access.
func (x *aclActor) round() {
	if x.topic == "" && !x.begin() {
		return
	}
	if !x.change() {
		x.topic = ""
		return
	}
	list := x.trial.liveBrokers()
	for range x.draws.Between(1, 4) {
		x.checkDescribe(list[x.draws.Below(int64(len(list)))])
		x.write()
		x.read()
	}
}

// begin creates a topic with one record, and locks the actor out by granting the topic to another principal. It reports
// whether all steps succeeded.
func (x *aclActor) begin() bool {
	x.topics++
	topic := fmt.Sprintf("guarded-%s-%d", x.name, x.topics)
	id, err := x.client.MakeTopic(topic, 1, false)
	x.trial.check(topic, "create topic", x.trial.retryIfNoBrokers(err))
	if err != nil {
		return false
	}
	x.id, x.granted, x.sessions = id, access.All, map[string]*aclSession{}
	err = x.client.Retry(x.trial.host.Clock.Now().Add(10*time.Second), func() error {
		if err := x.client.Refresh(topic); err != nil {
			return err
		}
		return x.produce(topic).Err()
	})
	if err != nil {
		return false
	}
	brokers := x.trial.liveBrokers()
	open := x.probeVisibility(brokers, topic, true)
	if !x.send(topic, "User:owner", access.All, true) {
		return false
	}
	x.topic, x.granted, x.appliedLatest = topic, 0, map[int]int{}
	for i, boots := range x.probeVisibility(brokers, topic, false) {
		if boots != 0 && boots == open[i] {
			x.appliedLatest[brokers[i].id] = boots
		}
	}
	return true
}

// probeVisibility asks each broker whether it lists topic. It returns the broker's start count where the result equals
// want, and 0 elsewhere. A process that first listed the topic and then hides it has applied its first ACL. One that
// never listed it may simply not know the topic. With a single broker or in the healed cluster it sends no requests,
// and returns only zeros.
func (x *aclActor) probeVisibility(brokers []*broker, topic string, want bool) []int {
	starts := make([]int, len(brokers))
	if len(x.trial.brokers) == 1 || x.healed { // checkAccess then tolerates no stale ACLs, so it needs no evidence
		return starts
	}
	for i, b := range brokers {
		if !b.up() {
			continue
		}
		boots := b.node.Boots()
		if seen, err := x.listsTopic(b, topic); err == nil && seen == want && b.node.Boots() == boots {
			starts[i] = boots
		}
	}
	return starts
}

// change revokes the granted operation, or grants a random one if there is none. It returns false if the outcome is
// unknown.
func (x *aclActor) change() bool {
	to, grant := x.granted, x.granted == 0
	if grant {
		to = sim.Pick(x.draws, access.All, access.Read, access.Write, access.Describe)
	}
	x.appliedPrevious, x.appliedLatest = x.appliedLatest, map[int]int{}
	if !x.send(x.topic, access.Anonymous, to, grant) {
		return false
	}
	x.previous, x.granted = x.granted, 0
	if grant {
		x.granted = to
	}
	x.trial.world.Note("oracle: ACL of %s: %v", x.topic, x.granted)
	x.trial.world.Reach("(rights) a change answered")
	return true
}

// send creates (add) or deletes an ACL, and reports whether the request was acknowledged.
func (x *aclActor) send(topic, principal string, to access.Operation, add bool) bool {
	const literal, allow, anyHost = 3, 3, "*"
	addr := x.client.Any()
	if !add {
		host := anyHost
		a, err := x.client.Do(addr, &wire.DeleteAclsRequest{
			Filters: []wire.DeleteAclsRequestFilter{{
				ResourceTypeFilter: int8(access.Topic),
				ResourceNameFilter: &topic,
				PatternTypeFilter:  literal,
				PrincipalFilter:    &principal,
				HostFilter:         &host,
				Operation:          int8(to),
				PermissionType:     allow,
			}},
		})
		if err != nil {
			return false
		}
		r := a.(*wire.DeleteAclsResponse).FilterResults[0]
		x.trial.check(topic, "revoke", r.ErrorCode.Err())
		if r.ErrorCode == wire.ErrNone && len(r.MatchingAcls) != 1 {
			x.trial.violate(checks.D20, "%s: %d ACLs were deleted instead of one", topic, len(r.MatchingAcls))
		}
		return r.ErrorCode == wire.ErrNone
	}
	a, err := x.client.Do(addr, &wire.CreateAclsRequest{
		Creations: []wire.CreateAclsRequestAclCreation{{
			ResourceType:        int8(access.Topic),
			ResourceName:        topic,
			ResourcePatternType: literal,
			Principal:           principal,
			Host:                anyHost,
			Operation:           int8(to),
			PermissionType:      allow,
		}},
	})
	if err != nil {
		return false
	}
	code := a.(*wire.CreateAclsResponse).Results[0].ErrorCode
	x.trial.check(topic, "grant", code.Err())
	return code == wire.ErrNone
}

// implies reports whether an ACL for the operation granted allows the operation to.
func implies(granted, to access.Operation) bool {
	return granted == access.All || granted == to || (granted != 0 && to == access.Describe)
}

// checkAccess compares a broker's authorization decision (got) with the current ACL. boots is the broker's start count
// before the request. A mismatch fails the run, unless the broker may still have stale ACLs.
func (x *aclActor) checkAccess(b *broker, boots int, to access.Operation, got bool) {
	t := x.trial
	allowed := implies(x.granted, to)
	mayLag := t.exempt(checks.ExemptStaleACLs, len(t.brokers) > 1 && !x.healed && x.appliedLatest[b.id] != boots)
	if got == allowed {
		// A broker that lags by two changes can decide like an up-to-date one. So the decision proves that it has the
		// latest change only if it was known to have the previous one.
		if allowed != implies(x.previous, to) && x.appliedPrevious[b.id] == boots {
			x.appliedLatest[b.id] = boots
		}
		t.world.Reach(map[bool]string{true: "(rights) something allowed", false: "(rights) something refused"}[got])
		return
	}
	if mayLag {
		t.world.Reach("(rights) a broker late")
		return
	}
	if got {
		t.violate(checks.D20, "%s: %s allowed %v, contrary to the ACLs", x.topic, b.node.Name(), to)
	} else {
		t.violate(checks.D20, "%s: %s denied %v, contrary to the ACLs", x.topic, b.node.Name(), to)
	}
}

// checkDescribe checks that a broker lists the actor's topic exactly if Describe is allowed.
func (x *aclActor) checkDescribe(b *broker) {
	boots := b.node.Boots()
	if seen, err := x.listsTopic(b, x.topic); err == nil {
		x.checkAccess(b, boots, access.Describe, seen)
	}
}

// listsTopic reports whether a broker includes topic in its response to a Metadata request for all topics.
func (x *aclActor) listsTopic(b *broker, topic string) (seen bool, err error) {
	a, err := x.client.Do(b.addr(), &wire.MetadataRequest{})
	if err != nil {
		return false, err
	}
	for _, t := range a.(*wire.MetadataResponse).Topics {
		seen = seen || (t.Name != nil && *t.Name == topic) || t.TopicId == x.id
	}
	return seen, nil
}

// leader returns the topic's leader according to the actor's cached metadata, or nil.
func (x *aclActor) leader() *broker {
	addr := x.client.Leader(x.topic, 0)
	for _, b := range x.trial.liveBrokers() {
		if b.addr() == addr {
			return b
		}
	}
	return nil
}

func (x *aclActor) write() {
	b := x.leader()
	if b == nil {
		return
	}
	boots := b.node.Boots()
	if code := x.produce(x.topic); code == wire.ErrNone || code == wire.ErrTopicAuthorizationFailed {
		x.checkAccess(b, boots, access.Write, code == wire.ErrNone)
	}
}

// produce sends one record to partition 0 with acks=all and returns the error code, REQUEST_TIMED_OUT if there is no
// response.
func (x *aclActor) produce(topic string) wire.ErrorCode {
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1}
	record := batch.Record{Timestamp: x.trial.host.Clock.Wall().UnixMilli(), Value: []byte(topic)}
	records, err := batch.Encode(nil, h, []batch.Record{record}, nil)
	if err != nil {
		return wire.ErrUnknownServerError
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 1000
	q.TopicData = []wire.ProduceRequestTopicProduceData{
		{Name: topic, TopicId: x.id, PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: records}}},
	}
	a, err := x.client.Do(x.client.Leader(topic, 0), q)
	if err != nil {
		return wire.ErrRequestTimedOut
	}
	return a.(*wire.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode
}

// read fetches the first record and checks the authorization result. It reuses a fetch session, which must not outlive
// a revoked permission.
func (x *aclActor) read() {
	b := x.leader()
	if b == nil {
		return
	}
	boots, s := b.node.Boots(), x.sessions[b.addr()]
	if s == nil {
		s = &aclSession{}
		x.sessions[b.addr()] = s
	}
	q := wire.NewFetchRequest()
	q.MaxWaitMs, q.MinBytes, q.MaxBytes, q.SessionId, q.SessionEpoch = 0, 0, 1000, s.id, s.epoch
	p := wire.NewFetchRequestPartition()
	p.PartitionMaxBytes = 1000
	q.Topics = []wire.FetchRequestTopic{{Topic: x.topic, TopicId: x.id, Partitions: []wire.FetchRequestPartition{p}}}
	m, err := x.client.Do(b.addr(), q)
	if err != nil || m.(*wire.FetchResponse).ErrorCode != wire.ErrNone {
		delete(x.sessions, b.addr())
		return
	}
	a := m.(*wire.FetchResponse)
	s.id, s.epoch = a.SessionId, s.epoch+1
	for _, r := range a.Responses {
		switch one := r.Partitions[0]; {
		case one.ErrorCode == wire.ErrTopicAuthorizationFailed:
			x.checkAccess(b, boots, access.Read, false)
		case one.ErrorCode == wire.ErrNone && one.Records.Size() > 0:
			x.checkAccess(b, boots, access.Read, true)
		}
	}
}

// at changes ACLs in the healed cluster, where each change must hold on every broker once it is acknowledged.
func (w *aclChanges) at(p phase) bool {
	if p != phaseHealed {
		return true
	}
	t := w.t
	x := newACLActor(t, "rights-end", t.world.Draws("rights at the end"), ActorPlan{})
	defer x.client.Close()
	x.healed = true
	t.host.Clock.Sleep(metadataPropagationTime)
	for range 10 {
		if x.topic == "" && !x.begin() {
			continue
		}
		if !x.change() {
			x.topic = ""
			continue
		}
		for _, b := range t.liveBrokers() {
			x.checkDescribe(b)
		}
		x.write()
		x.read()
	}
	if x.topic == "" {
		t.violate(checks.D20, "%s: no ACL can be changed although no fault is active", x.name)
	}
	return x.topic != ""
}
