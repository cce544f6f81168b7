package trial

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"millrace/node/shard"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/story"
	"millrace/wal"
)

// The formats of the trace notes that mark the plan's faults and crashes. The recorder recognizes events by these
// strings.
const (
	noteFaultBegins = "plan: fault %d: %s"
	noteFaultOver   = "plan: fault %d is over"
	noteCrashArmed  = "plan: crash %d of %s: %s"
)

// Recorder records the events of a run for a failure report, without affecting the run.
type Recorder struct {
	// InspectAt are the simulated times at which the replicas' contents are recorded, in addition to the end of the run.
	InspectAt []time.Duration
	Tale      story.Tale

	trial   *trial
	ends    map[string][2]int64
	targets map[int][]int // by fault index: the brokers that it affected
	failed  bool          // a violation was recorded, so later events are dropped
}

// watch returns the world's event callback; nil without a Recorder.
func (x *Recorder) watch() func(sim.Happening) {
	if x == nil {
		return nil
	}
	return x.onEvent
}

// startRecording attaches the Recorder of the options, if there is one.
func (t *trial) startRecording(o Options) {
	x := o.Recorder
	if x == nil {
		return
	}
	x.trial, x.ends, x.targets = t, make(map[string][2]int64), make(map[int][]int)
	x.Tale = story.Tale{
		Seed:    t.plan.Seed,
		Nodes:   t.plan.Nodes,
		Target:  t.plan.Target,
		Setting: t.plan.describeSetup(),
		Weather: t.plan.World.describeFaults(),
		Faults:  t.plan.describeFaults(),
	}
	for _, at := range x.InspectAt {
		t.world.After(at-t.world.Now(), func() { x.inspect() })
	}
}

// end records the replicas' final contents and the totals of the run.
func (x *Recorder) end(t *trial) {
	if x == nil {
		return
	}
	x.inspect()
	x.Tale.End, x.Tale.Acked = t.world.Now(), t.oracle.acked
}

func (x *Recorder) add(h sim.Happening, kind story.Kind, e story.Event) {
	if x.failed {
		return
	}
	x.failed = kind == story.Violation
	e.At, e.Number, e.Kind = h.At, h.Event, kind
	if e.Node == "" {
		e.Node = h.Node
	}
	if e.Text == "" {
		e.Text = fmt.Sprintf(h.Format, h.Args...)
	}
	x.Tale.Events = append(x.Tale.Events, e)
}

// onEvent converts a trace note to a report event. Unrecognized formats become a story.Note.
func (x *Recorder) onEvent(h sim.Happening) {
	switch h.Format {
	case "boot %s #%d":
		x.add(h, story.Boot, story.Event{
			Node: h.Args[0].(string), Text: fmt.Sprintf("%s starts, for the %s time", h.Args[0], nth(h.Args[1].(int))),
		})
	case "end %s #%d: %v":
		x.add(h, story.End, story.Event{
			Node: h.Args[0].(string), Text: fmt.Sprintf("%s %s", h.Args[0], crashKindText[h.Args[2].(sim.End)]),
		})
	case "pause %s for %v":
		x.add(h, story.Pause, story.Event{
			Node: h.Args[0].(string), Text: fmt.Sprintf("%s is paused for %v", h.Args[0], h.Args[1]),
		})
	case "resume %s":
		x.add(h, story.Resume, story.Event{Node: h.Args[0].(string), Text: fmt.Sprintf("%s resumes", h.Args[0])})
	case "fault %s":
		if kind := h.Args[0].(string); kind != "pause" && !strings.HasPrefix(kind, "crash/") {
			x.add(h, story.World, story.Event{Text: describeWorldFault(h.Node, kind), Disk: isDisk(kind)})
		}
	case "failed: %v":
		x.add(h, story.Violation, story.Event{})
	default:
		if !x.addPlanEvent(h) && !x.addOracleEvent(h) {
			x.add(h, story.Note, story.Event{})
		}
	}
}

// addPlanEvent records a note about a fault or crash of the plan, and reports whether h was one.
func (x *Recorder) addPlanEvent(h sim.Happening) bool {
	p := x.trial.plan
	switch h.Format {
	case noteFaultBegins, noteFaultOver:
		i := h.Args[0].(int)
		f := p.Faults[i]
		f.From, f.To = x.resolveTargets(i, f.From), x.trial.resolveNodes(f.To)
		e := story.Event{Fault: len(p.Crashes) + i + 1, Disk: isDisk(f.Kind) || f.Files != ""}
		e.Node = nodeName(f.From[0])
		if len(f.From) == 1 {
			e.Other = nodeNames(f.To)
		} else {
			e.Other = nodeNames(append(slices.Clone(f.From[1:]), f.To...))
		}
		kind := story.Fault
		e.Text = f.describe()
		if h.Format == noteFaultOver {
			kind, e.Text = story.Over, "over: "+f.describe()
		}
		x.add(h, kind, e)
	case noteCrashArmed:
		x.add(h, story.Armed, story.Event{
			Fault: h.Args[0].(int) + 1, Node: h.Args[1].(string), Text: p.Crashes[h.Args[0].(int)].describe(),
		})
	default:
		return false
	}
	return true
}

// resolveTargets resolves currentLeader in a fault's targets once, so that the fault's start and end name the same
// broker.
func (x *Recorder) resolveTargets(fault int, from []int) []int {
	if x.targets[fault] == nil {
		x.targets[fault] = x.trial.resolveNodes(from)
	}
	return x.targets[fault]
}

// addOracleEvent records a note about a client's observation or a broker's exit, and reports whether h was one.
func (x *Recorder) addOracleEvent(h sim.Happening) bool {
	switch {
	case h.Format == "oracle: %v: batch of %v (%d records) %v at %d: %v":
		log, n, at := fmt.Sprint(h.Args[0]), int64(h.Args[2].(int)), h.Args[4].(int64)
		e := story.Event{Log: log, From: at, To: at + n}
		switch h.Args[3].(client.Outcome) {
		case client.Acked:
			e.Text = fmt.Sprintf("%s: record %v and %d more acknowledged at %s",
				log, h.Args[1], n-1, describeOffsets(at, at+n))
			if n == 1 {
				e.Text = fmt.Sprintf("%s: record %v acknowledged at %d", log, h.Args[1], at)
			}
			x.add(h, story.Ack, e)
		case client.Refused:
			e.From, e.To = 0, 0
			e.Text = fmt.Sprintf("%s: record %v (%d in its batch) refused: %v", log, h.Args[1], n, h.Args[5])
			x.add(h, story.Refused, e)
		default:
			e.From, e.To = 0, 0
			e.Text = fmt.Sprintf("%s: record %v (%d in its batch) has no response: %v", log, h.Args[1], n, h.Args[5])
			x.add(h, story.Unknown, e)
		}
	case h.Format == "oracle: %v: %d holds %.12q":
		x.read(h, fmt.Sprint(h.Args[0]), h.Args[1].(int64))
	case h.Format == "oracle: %v: %s: start %d, end %d; at least %d and %d":
		x.watermarks(h, fmt.Sprint(h.Args[0]), [2]int64{h.Args[2].(int64), h.Args[3].(int64)})
	case strings.HasSuffix(h.Format, "node %d leads in epoch %d") && len(h.Args) == 5:
		x.add(h, story.Lead, story.Event{
			Node: fmt.Sprintf("n%d", h.Args[3]),
			Log:  fmt.Sprintf("%v-%v", h.Args[0], h.Args[1]),
			From: int64(h.Args[4].(int32)),
			Text: fmt.Sprintf("%v-%v: n%d leads in epoch %d", h.Args[0], h.Args[1], h.Args[3], h.Args[4]),
		})
	case strings.HasPrefix(h.Format, "admin: "):
		x.add(h, story.Admin, story.Event{Text: strings.TrimPrefix(fmt.Sprintf(h.Format, h.Args...), "admin: ")})
	case h.Format == "%s ends: %v":
		x.add(h, story.Gone, story.Event{Node: fmt.Sprint(h.Args[0])})
	default:
		return false
	}
	return true
}

// read records a fetched offset. Consecutive offsets of one fetch are merged into one event.
func (x *Recorder) read(h sim.Happening, log string, offset int64) {
	if n := len(x.Tale.Events); n > 0 {
		if e := &x.Tale.Events[n-1]; e.Kind == story.Read && e.Log == log && e.To == offset && e.At == h.At {
			e.To++
			e.Text = fmt.Sprintf("%s: %s read", log, describeOffsets(e.From, e.To))
			return
		}
	}
	x.add(h, story.Read, story.Event{
		Log: log, From: offset, To: offset + 1, Text: fmt.Sprintf("%s: %d read", log, offset),
	})
}

// watermarks records a partition's reported start and end offsets if they have changed.
func (x *Recorder) watermarks(h sim.Happening, log string, ends [2]int64) {
	previous, known := x.ends[log]
	now := previous
	for i, v := range ends {
		if v >= 0 {
			now[i] = v
		}
	}
	if known && now == previous {
		return
	}
	x.ends[log] = now
	text := fmt.Sprintf("%s: a broker reports end offset %d", log, now[1])
	if now[0] > 0 {
		text = fmt.Sprintf("%s: a broker reports offsets %d to %d", log, now[0], now[1])
	}
	x.add(h, story.Ends, story.Event{Log: log, From: now[0], To: now[1], Text: text})
}

// inspect records the current contents of all replicas.
func (x *Recorder) inspect() {
	look := story.Look{At: x.trial.world.Now()}
	for _, b := range x.trial.brokers {
		look.Replicas = append(look.Replicas, b.describeReplicas()...)
	}
	x.Tale.Looks = append(x.Tale.Looks, look)
}

// describeReplicas returns the batches of each partition on the broker's disk, both synced and unsynced.
func (b *broker) describeReplicas() []story.Replica {
	var synced, seen [][]byte
	for _, name := range b.node.Files() {
		if isLogFile(name) {
			synced, seen = append(synced, b.node.Synced(name)), append(seen, b.node.Contents(name))
		}
	}
	durable := shard.SurveyOf(wal.Survey(synced))
	all := shard.SurveyOf(wal.Survey(seen))
	var list []story.Replica
	logs := b.trial.partitions()
	for i, owner := range b.trial.oracle.shards.owners(logs) {
		l := logs[i]
		r := story.Replica{
			Node: b.node.Name(), Log: l.String(), State: b.condition(),
		}
		mine := func(s shard.Survey) bool {
			return s.Partition.Topic == l.topic.id && s.Partition.Index == l.index &&
				(owner.shard == 0 || owner.shard == s.Shard)
		}
		i, j := slices.IndexFunc(durable, mine), slices.IndexFunc(all, mine)
		if i < 0 && j < 0 {
			continue
		}
		if i >= 0 {
			s := durable[i]
			r.Term = s.HardState.Term
			r.Vote = s.HardState.Vote
			r.Commit = s.HardState.Commit
			r.Start = s.Start
			r.Checkpoint = s.End
			r.Batches = append(b.segmentContents(s.Directory, s.End), walBatches(s)...)
		}
		if j >= 0 {
			for _, e := range walBatches(all[j]) {
				e.Synced = false
				if i < 0 || !slices.ContainsFunc(r.Batches,
					func(x story.Batch) bool { return x.From == e.From && x.CRC == e.CRC }) {
					r.Batches = append(r.Batches, e)
				}
			}
		}
		list = append(list, r)
	}
	return list
}

// walBatches converts a partition's batches in the WAL to the report's format, marked as synced.
func walBatches(s shard.Survey) []story.Batch {
	var list []story.Batch
	for _, b := range s.Batches {
		list = append(list, story.Batch{
			From: b.Base, To: b.Base + int64(b.Count), Epoch: s.EpochBase + int32(b.Term), CRC: b.CRC, Synced: true,
		})
	}
	return list
}

// segmentContents reads the batches below a checkpoint's end from the segments of a directory.
func (b *broker) segmentContents(dir string, end int64) []story.Batch {
	var list []story.Batch
	for _, name := range b.node.Files() {
		if !strings.Contains(name, dir+"/") || !isSegment(name) {
			continue
		}
		data, stable := b.node.Contents(name), b.node.Synced(name)
		for at := 0; len(data)-at >= batch.HeaderSize; {
			size := int(binary.BigEndian.Uint32(data[at+8:])) + batch.Overhead
			if size < batch.HeaderSize || size > len(data)-at {
				break
			}
			one := data[at : at+size]
			base := int64(binary.BigEndian.Uint64(one))
			if base >= end || base < segmentBaseOffset(name) {
				break
			}
			x := story.Batch{
				From:    base,
				To:      base + int64(binary.BigEndian.Uint32(one[23:])) + 1,
				Epoch:   int32(binary.BigEndian.Uint32(one[12:])),
				CRC:     binary.BigEndian.Uint32(one[17:]),
				Segment: true,
			}
			x.Synced = at+size <= len(stable) && string(stable[at:at+size]) == string(one) &&
				crc32.Checksum(one[21:], castagnoli) == x.CRC
			list = append(list, x)
			at += size
		}
	}
	slices.SortStableFunc(list, func(a, b story.Batch) int { return int(a.From - b.From) })
	return list
}

func describeOffsets(from, to int64) string {
	if to == from+1 {
		return fmt.Sprint("offset ", from)
	}
	return fmt.Sprintf("offsets %d-%d", from, to-1)
}
