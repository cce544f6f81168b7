package admin

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// letterState is what replays have made of a dead letter.
type letterState int8

const (
	letterWaiting  letterState = iota // no replay has taken it up
	letterSettled                     // it was replayed or copied, or never can be
	letterUncopied                    // its record was removed, and the copy in the letter can still be produced
	letterOrphaned                    // its topic or its group's state was missing, and may return
)

// replayPosition has the state of one share group's letters in one partition of a dead letter topic. It is stored as a
// committed offset and its metadata (decision 148). The sets may contain offsets that are not letters of the group.
type replayPosition struct {
	// All letters from next on are waiting. Those before it are settled, unless a set has them.
	next              int64
	waiting, uncopied offsetSet
	// orphaned has a set for each topic that letters name, since the letters of other topics may lie between them.
	orphaned map[string]offsetSet
	// loose is set if uncopied may also have settled letters, which a replay tells by their records being present.
	loose bool
	// replayedAt is when a replay last acted, in Unix milliseconds, or 0 if that is unknown.
	replayedAt int64
	// last is the latest letter that was marked. It shows whether the log is still the one that the position describes.
	last letterMark

	// A run marks the letters in order from began on. marked is the offset after the last one, and markedOf
	// that by topic.
	began, marked int64
	markedOf      map[string]int64
}

// letterMark tells a letter from another that has taken its offset. The zero value matches none.
type letterMark struct {
	offset   int64
	checksum string
}

func (l *deadLetter) mark() letterMark {
	identity := fmt.Appendln(nil, l.record.Timestamp.UnixMilli(), l.queue.group, l.queue.Topic, l.queue.Partition,
		l.Offset)
	return letterMark{l.record.Offset, fmt.Sprintf("%08x", crc32.ChecksumIEEE(identity))}
}

// readPosition is parsePosition for a log that may have lost letters, as in a failover. Mirrors adjust the offset
// but not the metadata, so what that says of later letters holds only if the last of them is still in its place.
func (k Client) readPosition(
	ctx context.Context, t kadm.TopicDetail, index int32, o kadm.OffsetResponse, logStart int64,
) (*replayPosition, error) {
	p, trusted := parsePosition(o.At, o.Metadata, logStart), max(o.At, logStart)
	if p.next == trusted {
		return p, nil
	}
	if p.last.offset >= trusted {
		records, _, err := k.fetchExisting(ctx, t, index, p.last.offset)
		if err != nil {
			return nil, err
		}
		if len(records) > 0 {
			if l, _ := parseLetter(records[0]); l.mark() == p.last {
				trusted = p.last.offset + 1
			}
		}
	}
	p.forgetFrom(trusted)
	return p, nil
}

// forgetFrom makes all letters from an offset on waiting. It is not before the committed one.
func (p *replayPosition) forgetFrom(offset int64) {
	p.next = min(p.next, offset)
	p.waiting, p.uncopied = p.waiting.with(offset, math.MaxInt64, false), p.uncopied.with(offset, math.MaxInt64, false)
	for topic, s := range p.orphaned {
		p.setOrphaned(topic, s.with(offset, math.MaxInt64, false))
	}
	if p.last.offset >= offset {
		p.last = letterMark{}
	}
	p.began = p.firstUnsettled()
	p.marked = p.began
}

// parsePosition reads a commit, and discards what lies before the start of the log. Without metadata, as after a reset
// of the offsets, the letters before the offset are settled.
func parsePosition(committed int64, metadata string, logStart int64) *replayPosition {
	p := &replayPosition{next: max(committed, logStart), orphaned: map[string]offsetSet{}, loose: true}
	set := func(words []string) offsetSet { return parseOffsetSet(words).with(0, logStart, false) }
	for field := range strings.SplitSeq(metadata, ";") {
		name, value, _ := strings.Cut(field, " ")
		words := strings.Fields(value)
		number, _ := strconv.ParseInt(value, 10, 64)
		switch {
		case name == "uncopied":
			p.uncopied = set(words)
		case name == "exact":
			p.loose = false
		case name == "waiting":
			p.waiting = set(words)
		case name == "orphaned" && len(words) > 0:
			p.setOrphaned(words[0], set(words[1:]))
		case name == "next":
			p.next = max(p.next, number)
		case name == "last" && len(words) == 2:
			p.last.offset, _ = strconv.ParseInt(words[0], 10, 64)
			p.last.checksum = words[1]
		case name == "at":
			p.replayedAt = number
		}
	}
	p.loose = p.loose && len(p.uncopied) > 0
	p.began = p.firstUnsettled()
	p.marked, p.markedOf = p.began, map[string]int64{}
	return p
}

func (p *replayPosition) setOrphaned(topic string, s offsetSet) {
	if len(s) == 0 {
		delete(p.orphaned, topic)
	} else {
		p.orphaned[topic] = s
	}
}

// positionBytes is the length to which the metadata is kept. It is half of the default offset.metadata.max.bytes, which
// leaves space for the letters that a failure scatters within one step.
const positionBytes = 2048

// commit returns the offset and metadata to store. The offset is before every letter that a plain replay takes up, so
// that a program which ignores the metadata skips none.
func (p *replayPosition) commit() (offset int64, metadata string) {
	offset = p.firstWaiting()
	var fields []string
	if len(p.waiting) > 0 {
		fields = append(fields, "waiting "+p.waiting.String())
	}
	for _, topic := range sortedKeys(p.orphaned) {
		fields = append(fields, "orphaned "+topic+" "+p.orphaned[topic].String())
	}
	if p.next > offset {
		fields = append(fields, fmt.Sprint("next ", p.next), fmt.Sprint("last ", p.last.offset, " ", p.last.checksum))
	}
	if p.replayedAt > 0 {
		fields = append(fields, fmt.Sprint("at ", p.replayedAt))
	}
	if len(p.uncopied) == 0 {
		return offset, strings.Join(fields, ";")
	}
	uncopied, space := p.uncopied, positionBytes-len(strings.Join(fields, ";")+"uncopied ;exact;")
	for gap := int64(1); len(uncopied) > 2 && len(uncopied.String()) > space; gap = AddOffsets(gap, gap) {
		uncopied = uncopied.bridged(gap)
	}
	if !p.loose && len(uncopied) == len(p.uncopied) {
		fields = append(fields, "exact")
	}
	return offset, strings.Join(slices.Insert(fields, 0, "uncopied "+uncopied.String()), ";")
}

// firstWaiting returns the offset before which no letter is waiting or orphaned.
func (p *replayPosition) firstWaiting() int64 {
	first := p.next
	for _, s := range append(slices.Collect(maps.Values(p.orphaned)), p.waiting) {
		if len(s) > 0 {
			first = min(first, s[0])
		}
	}
	return first
}

// firstUnsettled returns the offset before which all letters are settled.
func (p *replayPosition) firstUnsettled() int64 {
	if len(p.uncopied) > 0 {
		return min(p.firstWaiting(), p.uncopied[0])
	}
	return p.firstWaiting()
}

// unsettled returns a set that has every letter which is not settled.
func (p *replayPosition) unsettled() offsetSet {
	all := offsetSet{}.with(p.next, math.MaxInt64, true)
	for _, s := range append(slices.Collect(maps.Values(p.orphaned)), p.waiting, p.uncopied) {
		for r := range slices.Chunk(s, 2) {
			all = all.with(r[0], r[1], true)
		}
	}
	return all
}

func (p *replayPosition) state(l *deadLetter) letterState {
	switch at := l.record.Offset; {
	case at >= p.next || p.waiting.contains(at):
		return letterWaiting
	case p.orphaned[l.queue.Topic].contains(at):
		return letterOrphaned
	case p.uncopied.contains(at):
		return letterUncopied
	}
	return letterSettled
}

// mark sets the state of the group's next letter. Consecutive letters of one state form one range, whatever lies
// between them, so that the letters of other groups do not lengthen the metadata.
func (p *replayPosition) mark(l *deadLetter, state letterState) {
	at, topic := l.record.Offset, l.queue.Topic
	extend := func(s offsetSet, from int64, member bool) offsetSet {
		from = min(from, at)
		if member && !s.contains(from-1) {
			return s.with(from, at, false).with(at, at+1, true)
		}
		return s.with(from, at+1, member)
	}
	p.waiting = extend(p.waiting, p.marked, state == letterWaiting)
	p.uncopied = extend(p.uncopied, p.marked, state == letterUncopied)
	p.setOrphaned(topic, extend(p.orphaned[topic], p.markedFrom(topic), state == letterOrphaned))
	p.next, p.marked, p.markedOf[topic] = max(p.next, at+1), at+1, at+1
	if at >= p.last.offset {
		p.last = l.mark()
	}
}

func (p *replayPosition) markedFrom(topic string) int64 {
	if from, ok := p.markedOf[topic]; ok {
		return from
	}
	return p.began
}

// finish notes that the group has no further letter before an offset.
func (p *replayPosition) finish(end int64) {
	p.waiting, p.uncopied = p.waiting.with(p.marked, end, false), p.uncopied.with(p.marked, end, false)
	for topic, s := range p.orphaned {
		p.setOrphaned(topic, s.with(p.markedFrom(topic), end, false))
	}
	p.next = max(p.next, end)
}

func (p *replayPosition) clone() *replayPosition {
	c := *p
	c.waiting, c.uncopied, c.markedOf = slices.Clone(p.waiting), slices.Clone(p.uncopied), maps.Clone(p.markedOf)
	c.orphaned = map[string]offsetSet{}
	for topic, s := range p.orphaned {
		c.orphaned[topic] = slices.Clone(s)
	}
	return &c
}
