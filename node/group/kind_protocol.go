package group

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

// KindRequest is a request for a share group or a streams group. Body is a request type of the kind's package.
type KindRequest struct {
	GroupID string
	Body    kind.Request
	// Principal is set by SetPrincipal.
	Principal string
}

// KindResponse has an error, or the Body that the request type documents.
type KindResponse struct {
	Error        ErrorCode
	ErrorMessage string // empty: none
	Body         any
}

// kindTimeout and dropTopics are the operations for a timer that has fired and for topics that were purged.
type (
	kindTimeout struct{ key timerKey }
	dropTopics  struct{ group kindID }
)

func (*KindRequest) request()   {}
func (*KindResponse) response() {}
func (*kindTimeout) request()   {}
func (*dropTopics) request()    {}

// kindProtocol evaluates the operations of the groups in a kindTable.
type kindProtocol struct {
	*call
	config     *Config
	timers     *timers
	journal    *journal
	history    *history
	groups     *groups
	classics   *classicProtocol
	operations *operations
	topics     *topicCheck

	cluster     Cluster
	settings    func(groupID string) kind.Settings
	leaderEpoch int32
}

// ServeKinds must precede Elect if the partition can have share groups or streams groups. leaderEpoch is the partition's, and
// settings returns a group's current configs.
func (c *Coordinator) ServeKinds(leaderEpoch int32, settings func(groupID string) kind.Settings) {
	c.kinds.leaderEpoch, c.kinds.settings = leaderEpoch, settings
}

func (p *kindProtocol) env(g *kindGroup) *kind.Env {
	return &kind.Env{
		GroupID: g.id, WallMillis: p.now.WallMillis, Cluster: p.cluster, Settings: p.settings(g.id), Exists: g.exists(),
		// No append of the group is pending while an operation is evaluated, so all its earlier records are below this offset.
		Position:    kind.Position{LeaderEpoch: p.leaderEpoch, Offset: p.journal.image.end + int64(p.operations.staged)},
		Timers:      kindTimers{p.timers, g.kindID},
		CachedBytes: p.groups.kinds.cachedBytes,
		Emit:        func(work any) { p.out.Work = append(p.out.Work, work) },
	}
}

// load makes the leader's copy of a stored group.
func (p *kindProtocol) load(stored *kindGroup) {
	g := stored.clone()
	p.groups.kinds[g.kindID] = g
	g.Resume(p.env(g))
}

// reload resets the leader's groups with this ID to the image. Timers of members that are gone have no effect.
func (p *kindProtocol) reload(id string) {
	for _, k := range kinds {
		delete(p.groups.kinds, kindID{k, id})
		if g := p.journal.image.kinds[kindID{k, id}]; g != nil {
			p.load(g)
		}
	}
}

// dropDeletedTopics removes the state that groups have for purged topics.
func (p *kindProtocol) dropDeletedTopics() {
	for _, g := range p.groups.kinds.all() {
		if slices.ContainsFunc(g.topics(), p.topics.purged) {
			p.operations.enter(g.id, operation{request: &dropTopics{g.kindID}})
		}
	}
}

// handles reports whether evaluate is responsible for an operation.
func (p *kindProtocol) handles(groupID string, r Request) bool {
	switch r.(type) {
	case *KindRequest, *kindTimeout, *dropTopics:
		return true
	case *LeaveRequest: // as for a group that does not exist, each member is unknown
		return false
	case *removeGroup, classicRequest:
		return p.groups.kinds.get(groupID) != nil
	}
	return false
}

func (p *kindProtocol) evaluate(groupID string, op operation) (outcome, *refusal) {
	switch r := op.request.(type) {
	case *KindRequest:
		at := slices.IndexFunc(kinds[:], func(k *kind.Kind) bool { return k.Name == r.Body.Kind() })
		g := p.groups.kinds.open(kindID{kinds[at], groupID})
		env := p.env(g)
		if !env.Exists {
			env.Rival = p.rival(groupID)
		}
		return p.outcome(g, op.tag, r.Body.Evaluate(env, g.Group))
	case *kindTimeout:
		of, timer := r.key.kind.ofKind()
		g := p.groups.kinds[kindID{of, groupID}]
		if g == nil || p.timers.running(r.key) { // it was restarted while the operation waited
			return outcome{}, nil
		}
		return p.outcome(g, 0, g.Expire(p.env(g), timer, r.key.member))
	case *dropTopics:
		g := p.groups.kinds.open(r.group)
		purged := slices.DeleteFunc(g.topics(), func(t Topic) bool { return !p.topics.purged(t) })
		if len(purged) == 0 {
			return outcome{}, nil
		}
		return p.outcome(g, 0, g.Group.(kind.TopicHolder).DropTopics(p.env(g), purged))
	case *removeGroup:
		return p.remove(p.groups.kinds.get(groupID), r)
	case *JoinRequest:
		return p.joinAsClassic(p.groups.kinds.get(groupID), op.tag, r)
	}
	return outcome{}, refuse(wire.ErrUnknownMemberId, "")
}

// outcome converts the outcome of an operation on g.
func (p *kindProtocol) outcome(g *kindGroup, tag uint64, from kind.Outcome) (outcome, *refusal) {
	if from.Refused() {
		return outcome{}, refuse(from.Error, from.Message)
	}
	w := &writer{records: from.Records}
	replaced := p.groups.classic[g.id]
	if from.ReplacesClassic {
		w.records = append([]Record{groupTombstone(g.id)}, w.records...)
	}
	if len(from.Records) > 0 {
		p.groups.kinds[g.kindID] = g // the records must reach the group that Accepted refers to
	}
	out := outcome{reply: &KindResponse{Body: from.Reply}, accepted: func() {
		if from.ReplacesClassic {
			p.classics.end(replaced, wire.ErrRebalanceInProgress)
		}
		if r := from.Rebalance; r != nil {
			cause := r.Why
			if m := r.Member; m != nil {
				cause = label(m.ID, m.InstanceID, m.ClientID, m.ClientHost) + " " + cause
			}
			p.history.note(g.id, g.kind.Name, r.Epoch, cause)
		}
		if from.Accepted != nil {
			from.Accepted()
		}
	}}
	if from.Stored != nil {
		out.stored = func() {
			from.Stored()
			if tag != 0 {
				p.reply(tag, &KindResponse{Body: from.Reply})
			}
		}
	}
	return w.encoded(out)
}

// streamsProtocolName is the protocol of Kafka Streams in a classic group. probeInterval is the longest pause between two attempts
// of one client to join.
const (
	streamsProtocolName = "stream"
	probeInterval       = 10 * time.Second
)

// rival classifies the group that has an ID for which a group of another kind is requested.
//
// A classic Kafka Streams client does not leave its group when it closes, so the group has members until their sessions expire.
// A client that retries finds out whether they are alive: they are if one was heard since its previous attempt.
func (p *kindProtocol) rival(id string) kind.Rival {
	g := p.groups.classic[id]
	switch {
	case !p.groups.has(id):
		return kind.NoRival
	case g != nil && g.state == empty:
		return kind.EmptyClassic
	case g == nil || g.protocolName != streamsProtocolName:
		return kind.OtherRival
	}
	alive := g.heard && g.probed != 0 && p.now.Instant.Sub(g.probed) < probeInterval
	g.heard, g.probed = false, max(p.now.Instant, 1)
	if alive {
		return kind.OtherRival
	}
	return kind.SilentClassic
}

// remove deletes an empty group with its offsets.
func (p *kindProtocol) remove(g *kindGroup, r *removeGroup) (outcome, *refusal) {
	offsets := p.journal.offsetsOf(g.id)
	if !g.empty() || (r.unused && (len(offsets) > 0 || g.committer() == nil)) {
		return outcome{stored: func() { r.done(wire.ErrNonEmptyGroup) }}, nil
	}
	from := g.Delete(p.env(g))
	for _, key := range offsets {
		from.Records = append(from.Records, offsetTombstone(key))
	}
	from.Stored = func() {
		p.history.forget(g.id)
		r.done(wire.ErrNone)
	}
	return p.outcome(g, 0, from)
}

// joinAsClassic lets a classic group replace an empty group, if its kind allows that. The offsets remain.
func (p *kindProtocol) joinAsClassic(g *kindGroup, tag uint64, r *JoinRequest) (outcome, *refusal) {
	switch code := r.check(p.config); {
	case code != wire.ErrNone:
		return outcome{}, refuse(code, "")
	case !g.kind.Migrates || !g.empty():
		return outcome{reply: &JoinResponse{Error: wire.ErrInconsistentGroupProtocol, Generation: -1}}, nil
	case r.MemberID != "":
		return outcome{}, refuse(wire.ErrUnknownMemberId, "")
	}
	from := g.Delete(p.env(g))
	from.Stored = func() { p.classics.request(tag, r) }
	return p.outcome(g, 0, from)
}
