package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// start returns the start offset in the client library's form.
func (o *consumeOptions) start() (kgo.Offset, error) {
	switch {
	case o.from != "" && admin.ListOffsetsTime(o.fromTime) >= 0:
		return kgo.NewOffset().AfterMilli(o.fromTime.UnixMilli()), nil
	case o.from != "", o.fromBeginning, o.offset == "earliest":
		return kgo.NewOffset().AtStart(), nil
	case o.atEnd():
		return kgo.NewOffset().AtEnd(), nil
	}
	n, err := strconv.ParseInt(o.offset, 10, 64)
	if err != nil {
		return kgo.Offset{}, fmt.Errorf("--offset %s: must be a number, earliest or latest", o.offset)
	}
	if n < 0 {
		return kgo.NewOffset().AtEnd().Relative(n), nil
	}
	return kgo.NewOffset().At(n), nil
}

// atEnd reports whether only new records are read.
func (o *consumeOptions) atEnd() bool {
	return o.from == "" && !o.fromBeginning && (o.offset == "" || o.offset == "latest")
}

// resolveOffsets finds the offset range to read in each partition.
func (c *consumer) resolveOffsets(ctx context.Context, a *kadm.Client, partitions map[string][]int32) error {
	starts, err := listOffsets(ctx, a.ListStartOffsets, partitions)
	if err != nil {
		return fmt.Errorf("listing start offsets: %w", err)
	}
	end := a.ListEndOffsets
	if c.o.committed && !c.o.untilEnd && strings.HasPrefix(c.o.offset, "-") {
		end = a.ListCommittedOffsets // count back from the last record that can be read
	}
	ends, err := listOffsets(ctx, end, partitions)
	if err != nil {
		return fmt.Errorf("listing end offsets: %w", err)
	}
	timed := ends
	if c.o.from != "" {
		byTime := func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return a.ListOffsetsAfterMilli(ctx, admin.ListOffsetsTime(c.o.fromTime), topics...)
		}
		if timed, err = listOffsets(ctx, byTime, partitions); err != nil {
			return fmt.Errorf("listing offsets by timestamp: %w", err)
		}
	}
	c.begin, c.ends = map[string]map[int32]int64{}, map[string]map[int32]int64{}
	for topic, list := range partitions {
		c.begin[topic] = map[int32]int64{}
		for _, p := range list {
			var at [3]int64 // start, end, and the offset for --from
			for i, from := range []kadm.ListedOffsets{starts, ends, timed} {
				if at[i], err = admin.LookupOffset(from, topic, p); err != nil {
					return err
				}
			}
			from := c.o.beginAt(at[0], at[1], at[2])
			c.begin[topic][p] = from
			// Scripts give 0 for the beginning, wherever that is.
			if asked, err := strconv.ParseInt(c.o.offset, 10, 64); err == nil && asked > 0 && asked < at[0] {
				c.deletions.expect(topic, p, asked)
				c.deletions.resume(topic, p, at[0])
			}
			if c.o.untilEnd && at[1] > from {
				if c.ends[topic] == nil {
					c.ends[topic] = map[int32]int64{}
				}
				c.ends[topic][p] = at[1]
				c.total += at[1] - from
			}
		}
	}
	return nil
}

// electionWait is how long a partition may be without a leader before its offsets count as unavailable.
var electionWait = ctxtime.Retry{Pause: 100 * time.Millisecond, For: 5 * time.Second}

// listOffsets lists the offsets of the partitions to read; the topics' other partitions may be offline. It waits for
// an election, because the client library does not repeat a request for a partition that has no leader.
func listOffsets(
	ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), partitions map[string][]int32,
) (listed kadm.ListedOffsets, err error) {
	err = electionWait.Do(ctx, func() (done bool, err error) {
		if listed, err = list(ctx, slices.Sorted(maps.Keys(partitions))...); !lacksOffsets(listed, err, partitions) {
			return true, nil
		}
		return !errors.Is(err, kerr.LeaderNotAvailable), err
	})
	return listed, err
}

// lacksOffsets reports whether the error of a listing concerns the partitions to read. Others may be offline.
func lacksOffsets(listed kadm.ListedOffsets, err error, partitions map[string][]int32) bool {
	if _, partial := errors.AsType[*kadm.ShardErrors](err); !partial {
		return err != nil
	}
	for topic, list := range partitions {
		for _, p := range list {
			if _, ok := listed.Lookup(topic, p); !ok {
				return true
			}
		}
	}
	return false
}

// beginAt returns the first offset to read, clamped to the partition's range. The client would reset an out-of-range offset to
// the start.
func (o *consumeOptions) beginAt(start, end, timed int64) int64 {
	n, err := strconv.ParseInt(o.offset, 10, 64)
	switch {
	case o.from != "" && timed >= 0:
		return timed
	case o.fromBeginning, o.offset == "earliest":
		return start
	case err != nil: // latest, or no record is that recent
		return end
	case n < 0:
		n = admin.AddOffsets(end, n)
	}
	return min(max(n, start), end)
}
