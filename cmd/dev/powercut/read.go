//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/rawclient"
)

// check reads everything back while no load runs. An error means that it could not.
func (c *cluster) check(ctx context.Context, h *history, found *findings) error {
	ends, err := c.stableEnds(ctx)
	if err != nil {
		return err
	}
	for p := range int32(partitions) {
		var first []*kgo.Record
		for i, id := range c.assigned[p] {
			name := fmt.Sprintf("partition %d on broker %d", p, id)
			records, err := readReplica(ctx, c.Nodes[id-1].Listen, p, ends[p])
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			found.checkReplica(name, records, h.acknowledged[p])
			if i == 0 {
				first = records
			}
			found.checkSame(name, records, first)
		}
	}
	visible, err := c.readCommitted(ctx, ends)
	if err != nil {
		return err
	}
	found.checkTransactions(h.transactions, visible)
	fetched, err := c.fetchCommits(ctx, h.commits)
	if err != nil {
		return err
	}
	found.checkCommits(h.commits, fetched)
	return nil
}

// stableEnds returns each partition's end offset, once no transaction is open.
func (c *cluster) stableEnds(ctx context.Context) (ends [partitions]int64, err error) {
	err = retry(ctx, "listing the end offsets", func() error {
		return c.withAdmin(func(admin *kadm.Client) error {
			stable, err := admin.ListCommittedOffsets(ctx, topic)
			if err != nil {
				return err
			}
			latest, err := admin.ListEndOffsets(ctx, topic)
			if err := errors.Join(err, stable.Error(), latest.Error()); err != nil {
				return err
			}
			for p := range int32(partitions) {
				end, ok := latest.Lookup(topic, p)
				if !ok || stable[topic][p].Offset != end.Offset {
					return fmt.Errorf("partition %d has the last stable offset %d, want its end %d", p, stable[topic][p].Offset, end.Offset)
				}
				ends[p] = end.Offset
			}
			return nil
		})
	})
	return ends, err
}

// readReplica reads one broker's copy of a partition. It waits for a follower that is catching up.
func readReplica(ctx context.Context, address string, partition int32, end int64) (records []*kgo.Record, err error) {
	next := int64(0)
	err = retry(ctx, "reading", func() error {
		conn, err := rawclient.Dial(ctx, address)
		if err != nil {
			return err
		}
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		for next < end {
			if err := conn.SendFetch(topic, partition, next, 4<<20); err != nil {
				return err
			}
			batches, err := conn.ReadFetched()
			if err != nil {
				return fmt.Errorf("offset %d: %w", next, err)
			}
			options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: next, Topic: topic, Partition: partition}
			fetched, after := kgo.ProcessFetchPartition(options, &kmsg.FetchResponseTopicPartition{RecordBatches: batches}, kgo.DefaultDecompressor(), nil)
			if fetched.Err != nil {
				return fmt.Errorf("offset %d: %w", next, fetched.Err)
			}
			if after == next {
				return fmt.Errorf("the replica ends at offset %d, want %d", next, end)
			}
			records, next = append(records, fetched.Records...), after
		}
		return nil
	})
	return slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= end }), err
}

// readCommitted returns the records that a consumer with read_committed gets.
func (c *cluster) readCommitted(ctx context.Context, ends [partitions]int64) (map[recordID]bool, error) {
	// With the markers, the last offset of each partition is returned.
	client, err := newClient(c.Brokers(), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	visible := map[recordID]bool{}
	var next [partitions]int64
	for p := range partitions {
		for next[p] < ends[p] {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return nil, fmt.Errorf("read_committed reached the offsets %v of %v: %w", next, ends, err)
			}
			for r := range fetches.RecordsAll() {
				next[r.Partition] = r.Offset + 1
				visible[idOf(r)] = true
			}
		}
	}
	return visible, nil
}

func (c *cluster) fetchCommits(ctx context.Context, commits []commitID) (fetched kadm.FetchOffsetsResponses, err error) {
	groups := map[string]bool{}
	for _, id := range commits {
		groups[id.group()] = true
	}
	err = retry(ctx, "fetching the committed offsets", func() error {
		return c.withAdmin(func(admin *kadm.Client) error {
			fetched = admin.FetchManyOffsets(ctx, slices.Collect(maps.Keys(groups))...)
			return fetched.Error()
		})
	})
	return fetched, err
}
