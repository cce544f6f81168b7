package recordapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/rest"
)

// position has the next offset to read in each partition, sorted by partition. Its text is "0:17,1:4".
type position []cursor

type cursor struct {
	partition int32
	offset    int64
}

func parsePosition(text string) (position, error) {
	var p position
	for part := range strings.SplitSeq(text, ",") {
		before, after, _ := strings.Cut(part, ":")
		partition, err1 := strconv.ParseUint(before, 10, 31)
		offset, err2 := strconv.ParseUint(after, 10, 63)
		if err1 != nil || err2 != nil {
			return nil, invalid("%.100q is not PARTITION:OFFSET, as in the position 0:17,1:4", part)
		}
		p = append(p, cursor{int32(partition), int64(offset)})
	}
	slices.SortFunc(p, func(a, b cursor) int { return cmp.Compare(a.partition, b.partition) })
	for i := 1; i < len(p); i++ {
		if p[i].partition == p[i-1].partition {
			return nil, invalid("the position has partition %d twice", p[i].partition)
		}
	}
	return p, nil
}

func (p position) appendTo(b []byte) []byte {
	for i, c := range p {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(c.partition), 10)
		b = strconv.AppendInt(append(b, ':'), c.offset, 10)
	}
	return b
}

func (p position) String() string { return string(p.appendTo(nil)) }

// find returns a partition's cursor, or nil.
func (p position) find(partition int32) *cursor {
	if i := p.index(partition); i >= 0 {
		return &p[i]
	}
	return nil
}

// index returns the place of a partition's cursor, or -1.
func (p position) index(partition int32) int {
	if i := int(partition); 0 <= i && i < len(p) && p[i].partition == partition { // most positions have all partitions
		return i
	}
	i, ok := slices.BinarySearchFunc(p, partition, func(c cursor, n int32) int { return cmp.Compare(c.partition, n) })
	if !ok {
		return -1
	}
	return i
}

// start is where a read begins: at the position, and in other partitions at the time.
type start struct {
	position position
	// time is in milliseconds, or rest.Earliest or rest.Latest.
	time int64
}

// parseStart parses the parameter from.
func parseStart(text string, now time.Time) (start, error) {
	switch text {
	case "", "earliest":
		return start{time: rest.Earliest}, nil
	case "latest":
		return start{time: rest.Latest}, nil
	}
	if t, ok := parseTime(text, now); ok {
		return start{time: admin.ListOffsetsTime(t)}, nil
	}
	if strings.Contains(text, ":") && !strings.Contains(text, "-") {
		p, err := parsePosition(text)
		return start{p, rest.Earliest}, err
	}
	return start{}, invalid("from must be earliest, latest, a position such as 0:17,1:4, or a time such as 2026-01-31T12:00:00Z or -15m, not %.100q", text)
}

// parseTime parses a time in a query string.
func parseTime(text string, now time.Time) (_ time.Time, ok bool) {
	if text == "0" { // more likely an offset than an age
		return time.Time{}, false
	}
	t, err := human.ParseTime(text, now)
	// The + of a time zone arrives as a space unless the client escapes it.
	if i := strings.LastIndexByte(text, ' '); err != nil && i > 0 {
		t, err = human.ParseTime(text[:i]+"+"+text[i+1:], now)
	}
	return t, err == nil
}

// seek sets the reader's position, in one partition or in all. It returns the partitions' high watermarks.
func (r *reader) seek(ctx context.Context, from start, only int32) (ends position, err error) {
	var partitions []rest.TopicPartition
	for _, p := range r.topic.Partitions {
		if only == anyPartition || only == p.Partition {
			partitions = append(partitions, rest.TopicPartition{Topic: *r.topic.Topic, Partition: p.Partition})
		}
	}
	last := only
	if n := len(from.position); n > 0 {
		last = max(last, from.position[n-1].partition)
	}
	if err := checkPartition(r.topic, last); err != nil {
		return nil, err
	}
	if r.position, err = r.listOffsets(ctx, partitions, from.time, r.committed); err != nil {
		return nil, err
	}
	if ends, err = r.listOffsets(ctx, partitions, rest.Latest, false); err != nil {
		return nil, err
	}
	for i := range r.position {
		at := &r.position[i]
		if given := from.position.find(at.partition); given != nil {
			if given.offset > ends[i].offset {
				return nil, beyondEnd(*given)
			}
			r.noteDeleted(*given, at.offset)
			at.offset = max(at.offset, given.offset)
		}
	}
	return ends, nil
}

func beyondEnd(at cursor) error {
	return refuse(http.StatusConflict, "offset %d is beyond the end of partition %d; the topic may have been deleted and created again", at.offset, at.partition)
}

// listOffsets returns the first offsets at or after a time; for a partition without such a record, its end.
func (r *reader) listOffsets(ctx context.Context, partitions []rest.TopicPartition, at int64, committed bool) (position, error) {
	var ends position
	if at >= 0 { // first, so that a record that arrives in between is not skipped
		var err error
		if ends, err = r.listOffsets(ctx, partitions, rest.Latest, committed); err != nil {
			return nil, err
		}
	}
	offsets, err := rest.ListOffsets(ctx, r.kafka, partitions, at, committed)
	if err != nil {
		return nil, err
	}
	p := make(position, len(partitions))
	for i, partition := range partitions {
		if p[i] = (cursor{partition.Partition, offsets[partition]}); p[i].offset < 0 && ends != nil {
			p[i] = ends[i]
		}
	}
	return p, nil
}
