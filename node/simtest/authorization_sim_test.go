package simtest_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// TestRightsUnderLoad has an administrator grant and revoke while a user reads and writes through all brokers. Clients are told
// apart by their addresses. What the user gets must have been allowed at some moment between the request and the answer, and
// what was allowed all the time must not be refused.
func TestRightsUnderLoad(t *testing.T) {
	for seed := range seedsOf(6) {
		if err := runRights(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

const adminHost = "10.0.0.1"

// rightsRun is one such run. All tasks are in one thread.
type rightsRun struct {
	*simBrokers
	draws    *sim.Draws
	versions []rightsVersion
	over     bool
	seen     [2]int // answers with, and refusals without, rights
}

// rightsVersion are access entries and when they may have held: from when the change was sent to when the next was answered.
type rightsVersion struct {
	entries     access.Entries
	from, until time.Duration
}

func (x *rightsRun) below(n int) int { return int(x.draws.Below(int64(n))) }

const always = time.Duration(1<<63 - 1)

func runRights(seed uint64) error {
	x := &rightsRun{simBrokers: newSimBrokers(seed, 10*time.Minute, 3, node.Config{Lanes: 1, Properties: map[string]string{
		"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
	}})}
	x.draws = x.world.Draws("rights")
	ready := false
	for i, use := range []func(string, *client.Client) error{x.look, x.write, x.read, x.read} {
		who := fmt.Sprint("10.0.0.", i+2)
		x.world.AddNode(who).Boot(func(h host.Host) {
			c := client.New(h, client.Options{Name: fmt.Sprint("user", i), Brokers: x.listens, Timeout: time.Minute, Violated: x.world.Fail})
			defer c.Close()
			for !ready {
				h.Clock.Sleep(100 * time.Millisecond)
			}
			for !x.over {
				if err := use(who, c); err != nil {
					x.world.Fail(err)
					return
				}
				h.Clock.Sleep(time.Duration(x.below(20)) * time.Millisecond)
			}
		})
	}
	err := x.driveFrom(adminHost, time.Minute, func() error {
		defer func() { x.over = true }()
		if err := errors.Join(x.awaitBrokers(), x.eventually("the first entries", x.begin)); err != nil {
			return err
		}
		for _, name := range rightsTopics {
			if err := x.createTopic(name, 1); err != nil {
				return err
			}
		}
		ready = true
		for range 60 {
			if err := x.change(); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && (x.seen[0] < 50 || x.seen[1] < 50) {
		err = fmt.Errorf("only %d things were allowed and %d refused", x.seen[0], x.seen[1])
	}
	return err
}

var rightsTopics = []string{"aa", "aab", "b"}

func (x *rightsRun) entry(from string, on access.Resource, name string) access.Entry {
	return access.Entry{Resource: on, Pattern: access.Literal, Name: name, Principal: access.Anonymous, Host: from, Operation: access.All, Allow: true}
}

// begin gives the administrator everything, and with that nobody else anything.
func (x *rightsRun) begin() error {
	own := []access.Entry{x.entry(adminHost, access.Cluster, access.ClusterName), x.entry(adminHost, access.Topic, access.Anything)}
	x.versions = []rightsVersion{{access.Of(own...), x.world.Now(), always}}
	return x.send(own, nil)
}

// change makes or removes one entry, and writes to each topic.
func (x *rightsRun) change() error {
	last := &x.versions[len(x.versions)-1]
	var add, remove []access.Entry
	next := last.entries
	if own := slices.Collect(last.entries.All); len(own) > 2 && x.below(2) == 0 {
		if e := own[x.below(len(own))]; e.Host != adminHost {
			next, remove = next.Without(e), []access.Entry{e}
		}
	} else {
		host := []string{"10.0.0.2/31", "10.0.0.3", "10.0.0.4/31"}[x.below(3)]
		e := x.entry(host, access.Topic, []string{"a", "aa", "aab", "aabb", "b"}[x.below(5)])
		e.Operation = []access.Operation{access.All, access.Read, access.Write, access.Describe}[x.below(4)]
		e.Allow = x.below(4) > 0
		if x.below(2) == 0 {
			e.Pattern = access.Prefixed
		}
		next, add = next.With(e), []access.Entry{e}
	}
	if add != nil || remove != nil {
		x.versions = append(x.versions, rightsVersion{next, x.world.Now(), always})
		// One broker may hear of the change late, though soon enough to be waited for.
		slow := x.below(len(x.brokers))
		x.world.Clog(x.brokers[slow], x.brokers[(slow+1)%len(x.brokers)], time.Duration(x.below(100))*time.Millisecond)
		if err := x.eventually("change an entry", func() error { return x.send(add, remove) }); err != nil {
			return err
		}
		x.versions[len(x.versions)-2].until = x.world.Now()
	}
	for range x.below(4) {
		for _, name := range rightsTopics {
			if err := x.eventually("write", func() error { return x.produceTime(x.c, name).Err() }); err != nil {
				return err
			}
		}
		x.h.Clock.Sleep(time.Duration(x.below(200)) * time.Millisecond)
	}
	return nil
}

func (x *rightsRun) send(add, remove []access.Entry) error {
	permission := func(e access.Entry) int8 {
		if e.Allow {
			return 3
		}
		return 2
	}
	addr := x.listens[x.below(len(x.listens))]
	for _, e := range add {
		a, err := x.c.Do(addr, &wire.CreateAclsRequest{Creations: []wire.CreateAclsRequestAclCreation{{ResourceType: int8(e.Resource), ResourceName: e.Name,
			ResourcePatternType: int8(e.Pattern), Principal: e.Principal, Host: e.Host, Operation: int8(e.Operation), PermissionType: permission(e)}}})
		if err != nil {
			return err
		}
		if code := a.(*wire.CreateAclsResponse).Results[0].ErrorCode; code != wire.ErrNone {
			return code.Err()
		}
	}
	for _, e := range remove {
		a, err := x.c.Do(addr, &wire.DeleteAclsRequest{Filters: []wire.DeleteAclsRequestFilter{{ResourceTypeFilter: int8(e.Resource), ResourceNameFilter: &e.Name,
			PatternTypeFilter: int8(e.Pattern), PrincipalFilter: &e.Principal, HostFilter: &e.Host, Operation: int8(e.Operation), PermissionType: permission(e)}}})
		if err != nil {
			return err
		}
		if code := a.(*wire.DeleteAclsResponse).FilterResults[0].ErrorCode; code != wire.ErrNone {
			return code.Err()
		}
	}
	return nil
}

// check holds what a client got against the entries that may have held between two moments.
func (x *rightsRun) check(who string, to access.Operation, topic string, got bool, from time.Duration) error {
	some, all := false, true
	for _, v := range x.versions {
		if v.from > x.world.Now() || v.until < from {
			continue
		}
		may := access.Decide(&access.Rules{Lenient: true}, v.entries, &access.Who{Principals: []string{access.Anonymous}, Host: who}, to, access.Topic, topic).Allowed
		some, all = some || may, all && may
	}
	switch {
	case got && !some:
		return fmt.Errorf("at %v %s could %v %s, which no entries allowed since %v", x.world.Now(), who, to, topic, from)
	case !got && all:
		return fmt.Errorf("at %v %s could not %v %s, which all entries have allowed since %v", x.world.Now(), who, to, topic, from)
	case got:
		x.seen[0]++
	default:
		x.seen[1]++
	}
	return nil
}

// look asks some broker for all topics.
func (x *rightsRun) look(who string, c *client.Client) error {
	began := x.world.Now()
	a, err := c.Do(x.listens[x.below(len(x.listens))], &wire.MetadataRequest{})
	if err != nil {
		return nil //nolint:nilerr // it will ask again
	}
	var names []string
	for _, t := range a.(*wire.MetadataResponse).Topics {
		names = append(names, *t.Name)
	}
	for _, name := range rightsTopics {
		if err := x.check(who, access.Describe, name, slices.Contains(names, name), began); err != nil {
			return err
		}
	}
	return nil
}

// write appends to some topic.
func (x *rightsRun) write(who string, c *client.Client) error {
	began, name := x.world.Now(), rightsTopics[x.below(len(rightsTopics))]
	code := x.produceTime(c, name)
	if code != wire.ErrNone && code != wire.ErrTopicAuthorizationFailed {
		return nil
	}
	return x.check(who, access.Write, name, code == wire.ErrNone, began)
}

// produceTime appends a record that says when it was sent.
func (x *rightsRun) produceTime(c *client.Client, topic string) wire.ErrorCode {
	b, err := batch.Encode(nil, batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1},
		[]batch.Record{{Timestamp: x.h.Clock.Wall().UnixMilli(), Value: fmt.Appendf(nil, "at=%d;", x.world.Now())}}, nil)
	if err != nil {
		return wire.ErrUnknownServerError
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 5000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: topic, TopicId: x.c.Topic(topic).ID,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: b}}}}
	a, err := c.Do(x.c.Leader(topic, 0), q)
	if err != nil {
		return wire.ErrUnknownServerError
	}
	return a.(*wire.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode
}

var writtenAt = regexp.MustCompile(`at=(\d+);`)

// read follows a topic in a session for a while, with long polls. A record is read rightly if that was allowed at some moment
// since it was written.
func (x *rightsRun) read(who string, c *client.Client) error {
	name := rightsTopics[x.below(len(rightsTopics))]
	addr, id := x.c.Leader(name, 0), x.c.Topic(name).ID
	q := wire.NewFetchRequest()
	q.MaxWaitMs, q.MinBytes, q.MaxBytes = 700, 1, 1<<20
	want := wire.NewFetchRequestPartition()
	want.PartitionMaxBytes = 1 << 20
	a, err := c.Do(addr, &wire.ListOffsetsRequest{ReplicaId: -1, Topics: []wire.ListOffsetsRequestTopic{{Name: name,
		Partitions: []wire.ListOffsetsRequestPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}})
	if err != nil {
		return nil //nolint:nilerr // it will ask again
	}
	want.FetchOffset = max(a.(*wire.ListOffsetsResponse).Topics[0].Partitions[0].Offset, 0)
	q.Topics = []wire.FetchRequestTopic{{Topic: name, TopicId: id, Partitions: []wire.FetchRequestPartition{want}}}
	for range 12 {
		began := x.world.Now()
		m, err := c.Do(addr, q)
		if err != nil || m.(*wire.FetchResponse).ErrorCode != wire.ErrNone {
			return nil //nolint:nilerr // it will ask again
		}
		a := m.(*wire.FetchResponse)
		for _, t := range a.Responses {
			for _, p := range t.Partitions {
				if p.ErrorCode == wire.ErrTopicAuthorizationFailed {
					if err := x.check(who, access.Read, name, false, began); err != nil {
						return err
					}
				}
				var records []byte
				for _, part := range p.Records.Parts {
					records = append(records, part.Bytes...)
				}
				for _, at := range writtenAt.FindAllSubmatch(records, -1) {
					written, _ := strconv.ParseInt(string(at[1]), 10, 64)
					if err := x.check(who, access.Read, name, true, max(began, time.Duration(written))); err != nil {
						return err
					}
					want.FetchOffset++
				}
			}
		}
		q.SessionId, q.SessionEpoch = a.SessionId, q.SessionEpoch+1
		q.Topics[0].Partitions[0] = want
	}
	return nil
}
