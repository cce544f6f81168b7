package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// listedMove is a move that is under way.
type listedMove struct {
	node.ToldMove
	// Size is how large the partition is, Left how many bytes its new brokers have yet to get, as far as brokers tell.
	Size int64 `json:"size"`
	Left int64 `json:"left"`
}

func (m *listedMove) place() place { return place{m.Topic, m.Partition} }

// under lists the moves that are under way, by topic and partition.
func (k groupClient) under(ctx context.Context) ([]listedMove, error) {
	told, err := k.toldMoves(ctx, k.client)
	if err != nil {
		return nil, err
	}
	moves := make([]listedMove, len(told))
	for i := range told {
		moves[i].ToldMove = told[i]
	}
	slices.SortFunc(moves, func(a, b listedMove) int { return comparePlaces(a.place(), b.place()) })
	return moves, nil
}

// requestor is a client, or one broker.
type requestor interface {
	Request(context.Context, kmsg.Request) (kmsg.Response, error)
}

// toldMoves asks for moves. A broker that is not Millrace tells less about them.
func (k groupClient) toldMoves(ctx context.Context, of requestor) ([]node.ToldMove, error) {
	q := kmsg.NewPtrListPartitionReassignmentsRequest()
	q.TimeoutMillis = 30_000
	q.UnknownTags.Set(node.TellTag, []byte{1}) // true
	answer, err := of.Request(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	a := answer.(*kmsg.ListPartitionReassignmentsResponse)
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	moves, told := []node.ToldMove{}, false
	a.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == node.TellTag && n > 0 { // the value is bytes, which begin with their length
			told = json.Unmarshal(value[n:], &moves) == nil
		}
	})
	if told {
		return moves, nil
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			gone := func(of []int32) func(int32) bool { return func(b int32) bool { return slices.Contains(of, b) } }
			moves = append(moves, node.ToldMove{Topic: t.Topic, Partition: p.Partition,
				From: slices.DeleteFunc(slices.Clone(p.Replicas), gone(p.AddingReplicas)),
				To:   slices.DeleteFunc(slices.Clone(p.Replicas), gone(p.RemovingReplicas))})
		}
	}
	return moves, nil
}

// measure asks the brokers of moves how much they have of the partitions.
func (k groupClient) measure(ctx context.Context, moves []listedMove) {
	brokers, copies := map[int32]bool{}, map[int32]map[place]node.ToldMove{}
	for _, m := range moves {
		for _, b := range slices.Concat(m.From, m.To) {
			brokers[b] = !slices.Contains(m.Down, b) && !slices.Contains(m.Missed, b)
		}
	}
	for b, up := range brokers {
		if !up {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, optionalTimeout)
		if told, err := k.toldMoves(asking, k.client.Broker(int(b))); err == nil {
			copies[b] = map[place]node.ToldMove{}
			for _, m := range told {
				copies[b][place{m.Topic, m.Partition}] = m
			}
		}
		cancel()
	}
	for i := range moves {
		m := &moves[i]
		for b := range copies {
			if c := copies[b][m.place()]; c.Old != nil {
				m.Size = max(m.Size, c.Old.Bytes)
			}
		}
		for _, b := range m.To {
			if c := copies[b][m.place()].New; !slices.Contains(m.From, b) && (c == nil || !c.Whole) {
				m.Left += m.Size
				if c != nil {
					m.Left -= min(c.Bytes, m.Size)
				}
			}
		}
	}
}

// assignments are the replicas that partitions have, or will have when they are under way, and what the plan needs to know of
// brokers.
type assignments struct {
	replicas map[place][]int32
	bytes    map[place]int64
	free     map[int32]int64 // of the brokers' disks
	brokers  []planBroker
}

// assigned asks where partitions are, with their sizes as far as brokers tell them.
func (k groupClient) assigned(ctx context.Context, partitions map[string][]int32) (*assignments, error) {
	details, err := k.admin.ListTopicsWithInternal(ctx, sortedKeys(partitions)...)
	if err != nil {
		return nil, fmt.Errorf("fetching replica assignments: %w", err)
	}
	d, err := k.describeCluster(ctx)
	if err != nil {
		return nil, err
	}
	moves, err := k.under(ctx)
	if err != nil {
		return nil, err
	}
	a := &assignments{replicas: map[place][]int32{}, bytes: map[place]int64{}, free: map[int32]int64{}}
	for _, b := range d.Brokers {
		a.brokers = append(a.brokers, planBroker{id: b.ID, rack: b.Rack, down: b.Fenced || b.Error != ""})
	}
	wanted := kadm.TopicsSet{}
	for topic, list := range partitions {
		wanted.Add(topic, list...)
		for _, p := range list {
			a.replicas[place{topic, p}] = details[topic].Partitions[p].Replicas
		}
	}
	for _, m := range moves {
		if _, ok := a.replicas[place{m.Topic, m.Partition}]; ok {
			a.replicas[place{m.Topic, m.Partition}] = m.To
		}
	}
	asking, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	if dirs, err := k.admin.DescribeAllLogDirs(asking, wanted); err == nil || len(dirs) > 0 {
		dirs.Each(func(dir kadm.DescribedLogDir) {
			if dir.UsableBytes >= 0 {
				a.free[dir.Broker] += dir.UsableBytes
			}
			dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
				at := place{p.Topic, p.Partition}
				a.bytes[at] = max(a.bytes[at], p.Size)
			})
		})
	}
	return a, nil
}
