package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"millrace/internal/system/ctxtime"
	"millrace/net/wire"
)

// makeTopic makes a topic and waits until the broker serves all of its partitions.
func (s *subject) makeTopic(args []string) error {
	if len(args) < 2 {
		return fmt.Errorf("a topic needs a name and a number of partitions")
	}
	partitions, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	q := wire.NewCreateTopicsRequest()
	t := wire.CreateTopicsRequestCreatableTopic{Name: args[0], NumPartitions: int32(partitions), ReplicationFactor: 1}
	for _, c := range args[2:] {
		name, value, _ := strings.Cut(c, "=")
		t.Configs = append(t.Configs, wire.CreateTopicsRequestCreatableTopicConfig{Name: name, Value: &value})
	}
	q.Topics = append(q.Topics, t)
	m, err := s.call(q, 7)
	if err != nil {
		return err
	}
	if a := m.(*wire.CreateTopicsResponse).Topics[0]; a.ErrorCode != wire.ErrNone {
		return fmt.Errorf("%v", a.ErrorCode)
	}
	s.vars["id"+letters(args[0])] = m.(*wire.CreateTopicsResponse).Topics[0].TopicId.String()
	s.names.learn("topic", m.(*wire.CreateTopicsResponse).Topics[0].TopicId.String(), args[0])
	return s.until(func() (bool, error) { return s.topicReady(args[0], partitions) })
}

// letters is a name as a variable's may be: letters and digits.
func letters(name string) string {
	return strings.NewReplacer("-", "", ".", "", "_", "").Replace(name)
}

func (s *subject) topicReady(name string, partitions int) (bool, error) {
	q := wire.NewMetadataRequest()
	q.Topics = []wire.MetadataRequestTopic{{Name: &name}}
	q.AllowAutoTopicCreation = false
	m, err := s.call(q, 12)
	if err != nil {
		return false, err
	}
	for _, t := range m.(*wire.MetadataResponse).Topics {
		if t.ErrorCode != wire.ErrNone || len(t.Partitions) != partitions {
			return false, nil
		}
		for _, p := range t.Partitions {
			if p.ErrorCode != wire.ErrNone || p.LeaderId < 0 {
				return false, nil
			}
		}
	}
	return s.leads(name, partitions)
}

// leads reports whether the broker serves all partitions of a topic. Kafka names a leader in Metadata before that leader has
// opened the log, and returns NOT_LEADER_OR_FOLLOWER meanwhile.
func (s *subject) leads(name string, partitions int) (bool, error) {
	topic := wire.ListOffsetsRequestTopic{Name: name}
	for i := range int32(partitions) {
		topic.Partitions = append(topic.Partitions, wire.ListOffsetsRequestPartition{PartitionIndex: i, CurrentLeaderEpoch: -1, Timestamp: -1})
	}
	m, err := s.call(&wire.ListOffsetsRequest{ReplicaId: -1, Topics: []wire.ListOffsetsRequestTopic{topic}}, 7)
	if err != nil {
		return false, err
	}
	for _, t := range m.(*wire.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != wire.ErrNone {
				return false, nil
			}
		}
	}
	return true, nil
}

// awaitGroup waits until groups of these names have a coordinator that has read what it knows of them.
func (s *subject) awaitGroup(ids []string) error {
	for _, id := range ids {
		err := s.until(func() (bool, error) {
			q := wire.NewFindCoordinatorRequest()
			q.CoordinatorKeys = []string{id}
			m, err := s.call(q, 4)
			if err != nil || m.(*wire.FindCoordinatorResponse).Coordinators[0].ErrorCode != wire.ErrNone {
				return false, err
			}
			f := wire.NewOffsetFetchRequest()
			g := wire.NewOffsetFetchRequestGroup()
			g.GroupId = id
			f.Groups = append(f.Groups, g)
			if m, err = s.call(f, 9); err != nil {
				return false, err
			}
			return m.(*wire.OffsetFetchResponse).Groups[0].ErrorCode == wire.ErrNone, nil
		})
		if err != nil {
			return fmt.Errorf("group %s: %w", id, err)
		}
	}
	return nil
}

// awaitTransactions waits until transactional ids have a coordinator, and what was decided there is carried out.
func (s *subject) awaitTransactions(ids []string) error {
	for _, id := range ids {
		err := s.until(func() (bool, error) {
			q := wire.NewFindCoordinatorRequest()
			q.KeyType, q.CoordinatorKeys = 1, []string{id}
			m, err := s.call(q, 4)
			if err != nil || m.(*wire.FindCoordinatorResponse).Coordinators[0].ErrorCode != wire.ErrNone {
				return false, err
			}
			if m, err = s.call(&wire.DescribeTransactionsRequest{TransactionalIds: []string{id}}, 0); err != nil {
				return false, err
			}
			one := m.(*wire.DescribeTransactionsResponse).TransactionStates[0]
			return one.ErrorCode == wire.ErrTransactionalIdNotFound || (one.ErrorCode == wire.ErrNone && !strings.HasPrefix(one.TransactionState, "Prepare")), nil
		})
		if err != nil {
			return fmt.Errorf("transactional id %s: %w", id, err)
		}
	}
	return nil
}

// newInstance begins a new instance of a transactional producer, which ends what the one before has open.
func (s *subject) newInstance(id string) error {
	return s.until(func() (bool, error) {
		q := wire.NewInitProducerIdRequest()
		q.TransactionalId, q.TransactionTimeoutMs = &id, 60_000
		m, err := s.call(q, 4)
		if err != nil {
			return false, err
		}
		a := m.(*wire.InitProducerIdResponse)
		s.vars["pid"], s.vars["e"] = strconv.FormatInt(a.ProducerId, 10), strconv.Itoa(int(a.ProducerEpoch))
		return a.ErrorCode == wire.ErrNone, nil
	})
}

// awaitProducerIDs waits until the broker has producer ids to give: Kafka answers the first who ask that it has none yet.
func (s *subject) awaitProducerIDs() error {
	return s.until(func() (bool, error) {
		m, err := s.call(wire.NewInitProducerIdRequest(), 4)
		if err != nil {
			return false, err
		}
		return m.(*wire.InitProducerIdResponse).ErrorCode == wire.ErrNone, nil
	})
}

// until calls so until it reports true or fails, for at most patience.
func (s *subject) until(so func() (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), patience, fmt.Errorf("not so after %v", patience))
	defer cancel()
	return ctxtime.Poll(ctx, 10*time.Millisecond, func() (bool, error) {
		ok, err := so()
		return ok || err != nil, err
	})
}
