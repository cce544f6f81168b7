package trial

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/partition/explain"
	"millrace/sim"
	"millrace/sim/client"
)

// lookUpOffsets writes records with unordered timestamps, and compares lookups by time and by offset with a linear
// search, before and after DeleteRecords (O8).
func lookUpOffsets(r *round) {
	// The lag keeps compaction from removing records. Only a compacted topic reports which record supersedes another.
	r.createTopic(r.name, 1, "cleanup.policy", "compact,delete", "min.compaction.lag.ms", "86400000")
	var log []batch.Record
	for range r.d.Between(3, 8) {
		records := r.records(int(r.d.Between(1, 5)))
		for i := range records {
			records[i].Key = fmt.Append(nil, r.d.Below(6))
			records[i].Timestamp -= r.d.Below(60_000)
		}
		log = append(log, r.write("unordered timestamps", records...)...)
	}
	compareLookups(r, log)
	log = log[r.d.Below(int64(len(log))):]
	r.atLeader("delete records", func(string) error {
		_, err := r.c.DeleteRecords(r.name, 0, log[0].Offset)
		return err
	})
	r.checkNowAndLater(func() { compareLookups(r, log) })
}

func compareLookups(r *round, log []batch.Record) {
	lookUp := func(timestamp, atLeast int64) {
		want := [2]int64{-1, -1}
		if i := slices.IndexFunc(log, func(x batch.Record) bool { return x.Timestamp >= atLeast }); i >= 0 {
			want = [2]int64{log[i].Offset, log[i].Timestamp}
		}
		r.atLeader(fmt.Sprint("list the offset of timestamp ", timestamp), func(string) error {
			offset, at, err := r.c.ListOffset(r.name, 0, timestamp)
			return cmp.Or(err, r.unlessCorrupt(mustEqual("offset and timestamp", [2]int64{offset, at}, want)))
		})
	}
	newest := slices.MaxFunc(log, func(a, b batch.Record) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	lookUp(client.MaxTimestamp, newest.Timestamp)
	for range 3 {
		timestamp := sim.Pick(r.d, log...).Timestamp + r.d.Between(-1, 1)
		lookUp(timestamp, timestamp)
	}
	i := r.d.Below(int64(len(log)))
	record, later, superseded := log[i], log[i+1:], int64(-1)
	if j := slices.IndexFunc(later, func(x batch.Record) bool { return string(x.Key) == string(record.Key) }); j >= 0 {
		superseded = later[j].Offset
	}
	r.explain(record.Offset, func(e *explain.Explanation) error {
		return cmp.Or(
			differs("the end", e.End, log[len(log)-1].Offset+1),
			mustEqual("the timestamp", e.Timestamp, record.Timestamp),
			differs("the next offset with the key", e.Superseded, superseded))
	})
}

// explain passes the explanation of an existing record to check. Any replica responds, so it may be out of date.
func (r *round) explain(offset int64, check func(*explain.Explanation) error) {
	q := &wire.DescribeLogDirsRequest{
		Topics:          []wire.DescribeLogDirsRequestDescribableLogDirTopic{{Topic: r.name, Partitions: []int32{0}}},
		MillraceExplain: binary.BigEndian.AppendUint64(nil, uint64(offset)),
	}
	r.atLeader(fmt.Sprint("explain offset ", offset), func(addr string) error {
		return request(r.c, addr, q, func(a *wire.DescribeLogDirsResponse) error {
			var e explain.Explanation
			if err := json.Unmarshal(a.MillraceExplained, &e); err != nil {
				return err
			}
			if err := differs("the state", e.State, "there"); err != nil {
				return err
			}
			return r.unlessCorrupt(check(&e))
		})
	})
}
