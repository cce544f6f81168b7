package recordapi

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/rest"
)

// checkpoint is the id of a group's event: all that another broker needs to commit it.
type checkpoint struct {
	position             position
	generation           int32
	topic, member, group string
}

// idSuffix follows the position. Its characters need no escaping in a URL or a shell.
func (p *checkpoint) idSuffix() string {
	return fmt.Sprintf(".%d.%s", p.generation, base64.RawURLEncoding.EncodeToString([]byte(p.topic+" "+p.member+" "+p.group)))
}

func parseCheckpoint(id string) (*checkpoint, error) {
	if parts := strings.SplitN(id, ".", 3); len(parts) == 3 {
		at, err1 := parsePosition(parts[0])
		generation, err2 := strconv.ParseUint(parts[1], 10, 31)
		text, err3 := base64.RawURLEncoding.DecodeString(parts[2])
		names := strings.SplitN(string(text), " ", 3)
		if cmp.Or(err1, err2, err3) == nil && len(names) == 3 && !slices.Contains(names, "") {
			return &checkpoint{at, int32(generation), names[0], names[1], names[2]}, nil
		}
	}
	return nil, invalid("id must be the id of an event from a stream with ?group=, not %.100q", id)
}

// store commits the position. The coordinator refuses it if the generation has ended.
func (p *checkpoint) store(ctx context.Context, k *kgo.Client) error {
	t, err := rest.TopicForProduce(ctx, k, p.topic, p.position[len(p.position)-1].partition, http.StatusNotFound)
	if err != nil {
		return err
	}
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group, q.Generation, q.MemberID = p.group, p.generation, p.member
	q.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: p.topic, TopicID: t.TopicID}}
	for _, at := range p.position {
		if err := checkPartition(t, at.partition); err != nil {
			return err
		}
		one := kmsg.NewOffsetCommitRequestTopicPartition()
		one.Partition, one.Offset = at.partition, at.offset
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, one)
	}
	a, err := q.RequestWith(ctx, k)
	if err != nil {
		return err
	}
	for _, t := range a.Topics {
		for _, one := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(one.ErrorCode))
		}
	}
	return err
}

func generationEnded(err error) bool {
	k, _ := errors.AsType[*kerr.Error](err)
	return k == kerr.IllegalGeneration || k == kerr.UnknownMemberID || k == kerr.RebalanceInProgress || k == kerr.StaleMemberEpoch || k == kerr.GroupIDNotFound
}

// commit serves POST /t/TOPIC/done.
func (c *call) commit() error {
	p, err := parseCheckpoint(c.query.Get("id"))
	if err != nil {
		return err
	}
	if p.topic != c.topic || (c.query.Has("group") && c.query.Get("group") != p.group) {
		return invalid("the id belongs to topic %.250q and group %.250q", p.topic, p.group)
	}
	k, err := c.user.Kafka()
	if err != nil {
		return err
	}
	if err := p.store(c.Context(), k); generationEnded(err) {
		return refuse(http.StatusConflict, "too late: the group has rebalanced or the stream has ended; events that were not committed are delivered again")
	} else if err != nil {
		return err
	}
	rest.Write(c.w, jsonType, http.StatusOK, map[string]string{"group": p.group, "committed": p.position.String()})
	return nil
}

// member is a stream's membership in a group. Its client only joins and sends heartbeats; the stream's reader fetches.
//
// The assignors are eager, so every generation starts again at the committed offsets. That redelivers the events whose ids the
// rebalance has invalidated.
type member struct {
	kafka        *kgo.Client
	topic, group string
	// initial is where partitions without a commit start.
	initial position
	// changed has an element after a change of the following fields.
	changed chan struct{}

	mu       sync.Mutex
	assigned *checkpoint // nil once taken
	err      error
}

func (c *call) join(initial position) (*member, error) {
	m := &member{topic: c.topic, group: c.query.Get("group"), initial: initial, changed: make(chan struct{}, 1)}
	revoke := func(context.Context, *kgo.Client, map[string][]int32) { m.update(&checkpoint{}, nil) }
	m.mu.Lock() // the callbacks may run before NewKafka returns
	defer m.mu.Unlock()
	var err error
	m.kafka, err = c.user.NewKafka(kgo.ConsumerGroup(m.group), kgo.ConsumeTopics(m.topic), kgo.DisableAutoCommit(),
		kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer()), kgo.SessionTimeout(15*time.Second), kgo.HeartbeatInterval(time.Second),
		kgo.OnPartitionsRevoked(revoke), kgo.OnPartitionsLost(revoke), kgo.AdjustFetchOffsetsFn(m.assign), kgo.WithHooks(m))
	return m, err
}

// assign receives the committed offsets of a new assignment. It returns none, so that the client does not fetch.
func (m *member) assign(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	m.mu.Lock()
	k := m.kafka
	m.mu.Unlock()
	a := checkpoint{topic: m.topic, group: m.group}
	a.member, a.generation = k.GroupMetadata()
	first := a
	for _, partition := range slices.Sorted(maps.Keys(offsets[m.topic])) {
		at := cursor{partition, offsets[m.topic][partition].EpochOffset().Offset}
		if at.offset < 0 {
			at = *cmp.Or(m.initial.find(partition), &cursor{partition: partition})
			first.position = append(first.position, at)
		}
		a.position = append(a.position, at)
	}
	// Without this commit, the next member with from=latest would skip the events that this one has not finished.
	if len(first.position) > 0 {
		if err := first.store(ctx, k); err != nil {
			return nil, err
		}
	}
	m.update(&a, nil)
	return map[string]map[int32]kgo.Offset{}, nil
}

// OnGroupManageError implements kgo.HookGroupManageError. Errors that joining again does not cure end the stream.
func (m *member) OnGroupManageError(err error) {
	if k, ok := errors.AsType[*kerr.Error](err); ok && !k.Retriable && !generationEnded(err) {
		m.update(nil, fmt.Errorf("group %s: %w", m.group, err))
	}
}

func (m *member) update(assigned *checkpoint, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.assigned, m.err = assigned, cmp.Or(m.err, err)
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// takeAssignment returns the assignment if it has changed since the last call.
func (m *member) takeAssignment() (*checkpoint, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.assigned
	m.assigned = nil
	return a, m.err
}
