package trial

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// contents is what consumers can read of a partition in one cluster.
type contents struct {
	start, stable, end int64
	all, committed     []client.Fetched
}

// readContents reads a partition with both isolation levels.
func readContents(c *client.Client, p client.TopicPartition) (x contents, err error) {
	defer c.Turn()
	if err = c.Refresh(p.Topic); err != nil {
		return x, err
	}
	if x.end, _, err = c.ListOffset(p.Topic, p.Partition, client.Latest); err != nil {
		return x, err
	}
	if x.start, _, err = c.ListOffset(p.Topic, p.Partition, client.Earliest); err != nil {
		return x, err
	}
	x.all, _, err = x.read(c, p, false)
	if err == nil {
		x.committed, x.stable, err = x.read(c, p, true)
	}
	return x, err
}

func (x *contents) read(
	c *client.Client, p client.TopicPartition, committed bool,
) (records []client.Fetched, end int64, err error) {
	f := client.NewFetcher(c, client.FetchOptions{
		MaxWait: 100 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 20, Committed: committed,
	})
	at, empty := &client.Position{Topic: p.Topic, Partition: p.Partition, Offset: x.start, Gaps: true}, 0
	f.Add(at)
	end = x.end
	for at.Offset < end && err == nil {
		var deliveries []client.Delivery
		before := at.Offset
		deliveries, err = f.Poll()
		for _, d := range deliveries {
			err = cmp.Or(err, d.Code.Err())
			if err == nil && committed {
				end = min(end, at.Stable)
			}
			records = append(records, d.Records...)
		}
		empty++
		if at.Offset > before {
			empty = 0
		} else if empty > 30 { // allow some empty fetches: a read from tiered storage may wait for cache space
			if committed && end < x.end && len(within(x.all, before, end)) == 0 {
				break // compaction has left no record between here and an open transaction
			}
			err = fmt.Errorf("%v: no records at offset %d of %d", p, before, end)
		}
	}
	return within(records, x.start, end), end, err
}

// within returns the records with from <= offset < to.
func within(records []client.Fetched, from, to int64) []client.Fetched {
	return slices.DeleteFunc(slices.Clone(records), func(r client.Fetched) bool {
		return r.Offset < from || r.Offset >= to
	})
}

func sameRecord(a, b client.Fetched) bool {
	return a.Offset == b.Offset && a.Epoch == b.Epoch && a.Timestamp == b.Timestamp && bytes.Equal(a.Key, b.Key) &&
		bytes.Equal(a.Value, b.Value)
}

// lacking returns the elements of records that are not in others. Both are sorted by offset.
func lacking(records, others []client.Fetched) []client.Fetched {
	return slices.DeleteFunc(slices.Clone(records), func(r client.Fetched) bool {
		i, found := slices.BinarySearchFunc(others, r.Offset, func(o client.Fetched, offset int64) int {
			return cmp.Compare(o.Offset, offset)
		})
		return found && sameRecord(r, others[i])
	})
}

// noneOf returns nil if records is empty, and otherwise an error that names the first record and the problem.
func noneOf(records []client.Fetched, problem string) error {
	if len(records) == 0 {
		return nil
	}
	r := records[0]
	return fmt.Errorf("offset %d (epoch %d, key %q, value %.20q) %s", r.Offset, r.Epoch, r.Key, r.Value, problem)
}

// latestByKey returns the records that a complete compaction would leave.
func latestByKey(records []client.Fetched) []client.Fetched {
	last := map[string]int64{}
	for _, r := range records {
		last[string(r.Key)] = r.Offset
	}
	return slices.DeleteFunc(slices.Clone(records), func(r client.Fetched) bool {
		return r.Value == nil || last[string(r.Key)] != r.Offset
	})
}

// equals checks that the copy x starts no later than the original, and has the same end, last stable offset and, from
// the original's start on, committed records. If compacted is set, only each key's latest record is compared; otherwise
// prefixOf must hold too.
func (x *contents) equals(original *contents, compacted bool) error {
	if x.start > original.start || x.stable != original.stable || x.end != original.end {
		return fmt.Errorf("the copy has start %d, last stable offset %d and end %d, want %d, %d and %d",
			x.start, x.stable, x.end, original.start, original.stable, original.end)
	}
	got, want := within(x.committed, original.start, x.end), original.committed
	if compacted {
		got, want = latestByKey(got), latestByKey(want)
	} else if err := x.prefixOf(original, x.end); err != nil {
		return err
	}
	return cmp.Or(noneOf(lacking(want, got), "is committed only in the original"),
		noneOf(lacking(got, want), "is committed only in the copy"))
}

// prefixOf checks that the copy x has all of the original's records below end, has no record that the original lacks,
// and shows none as committed that the original does not.
func (x *contents) prefixOf(original *contents, end int64) error {
	return cmp.Or(
		noneOf(lacking(within(x.all, original.start, x.end), original.all), "is only in the copy"),
		noneOf(lacking(within(original.all, 0, end), x.all), "is missing from the copy"),
		noneOf(lacking(within(x.committed, original.start, original.stable), original.committed),
			"is committed only in the copy"))
}

// compactedPrefixOf is prefixOf for logs that are compacted independently. The copy x must have the original's final
// records below end, and no other record at an offset that both have.
func (x *contents) compactedPrefixOf(original *contents, end int64) error {
	replaced := slices.DeleteFunc(lacking(x.all, original.all), func(r client.Fetched) bool {
		return len(within(original.all, r.Offset, r.Offset+1)) == 0
	})
	return cmp.Or(noneOf(replaced, "is another record in the original"),
		noneOf(lacking(within(original.final(), 0, end), x.all), "is missing from the copy"))
}

// final returns the records that no compaction may remove: the committed values that are the last record of their key.
func (x *contents) final() []client.Fetched {
	return lacking(latestByKey(x.all), lacking(x.all, x.committed))
}

func (l *partitionLog) name() client.TopicPartition {
	return client.TopicPartition{Topic: l.topic.plan.Name, Partition: l.index}
}

func (p *TopicPlan) compacts() bool {
	return slices.ContainsFunc(p.Configs, func(value string) bool {
		return slices.Contains(strings.Split(value, ","), "compact")
	})
}

// readAll reads the contents of the given partitions, with retries. It returns nil if the run has failed.
func (s *site) readAll(logs []*partitionLog) map[*partitionLog]*contents {
	c, read := s.client("reader"), map[*partitionLog]*contents{}
	defer c.Close()
	for _, l := range logs {
		read[l] = new(contents)
		if !s.t.eventually(checks.D17, fmt.Sprintf("liveness: reading %v in %s", l, s.name), func() (err error) {
			*read[l], err = readContents(c, l.name())
			return err
		}) {
			return nil
		}
	}
	return read
}
