package trial

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/partition/batch"
	"millrace/sim/internal/checks"
)

const (
	quietTopic = "quiet.logs"
	// The quiet topic has more producers, and with largeStateMemory more segments, than every partition may have.
	quietProducers, quietSegments = 140, 85
)

// quietTeam stays within the part of each limit that the manual promises beside a flood.
type quietTeam struct {
	*team
	// timestamp is that of its records. Each hour of it starts a segment.
	timestamp int64
	// added counts its producers, and names its groups and transactional ids.
	added int64
}

// startQuietTeam gives the quiet team its history, and starts a task in which it writes and commits.
func (x *neighbours) startQuietTeam() {
	q := &x.quiet
	q.team, q.timestamp = x.newTeam("quiet"), x.t.host.Clock.Wall().Add(-5*day).UnixMilli()
	x.createTopic(quietTopic, 1, "segment.ms", fmt.Sprint(time.Hour.Milliseconds()))
	if x.d.Chance(0.5) {
		x.declare(adminapi.Namespace{Prefix: "quiet.", MaxBytes: 1 << 30})
	}
	var history []teamRecord
	for range quietProducers {
		history = append(history, q.newProducer())
	}
	for i := 0; i < quietSegments && x.memory == largeStateMemory; i++ {
		history = append(history, q.newSegment())
	}
	x.serveQuiet("its history", func() error { return q.send(quietTopic, 0, history...) })
	x.addQuietState()

	x.writers++
	x.t.host.Tasks.Go("quiet team", func() {
		m, d := x.newTeam("quiet"), x.t.world.Draws("quiet team")
		for offset := int64(0); !x.done; offset++ {
			x.checkQuiet(m, "a record", m.send(quietTopic, 0, teamRecord{batch.NoProducer, q.timestamp, 10}))
			x.checkQuiet(m, "a commit", m.c.CommitOffset("quiet", quietTopic, 0, offset, ""))
			x.sleep(time.Duration(d.Between(200, 1000)) * time.Millisecond)
		}
		m.c.Close()
		x.writers--
	})
}

func (x *neighbours) stopQuietTeam() {
	x.stopLoad()
	x.quiet.c.Close()
}

func (q *quietTeam) newProducer() teamRecord {
	q.added++
	return teamRecord{producer: 1<<40 + q.added, timestamp: q.timestamp}
}

func (q *quietTeam) newSegment() teamRecord {
	q.timestamp += time.Hour.Milliseconds() + 1
	return teamRecord{producer: batch.NoProducer, timestamp: q.timestamp}
}

// addQuietState has the quiet team add one item of each kind of state.
func (x *neighbours) addQuietState() {
	q := &x.quiet
	producer, segment := q.newProducer(), q.newSegment()
	name := fmt.Sprint("quiet-", q.added)
	x.serveQuiet("a new producer", func() error { return q.send(quietTopic, 0, producer) })
	x.serveQuiet("a new segment", func() error { return q.send(quietTopic, 0, segment) })
	x.serveQuiet("a new group", func() error { return q.c.CommitOffset(name, quietTopic, 0, 0, "") })
	x.serveQuiet("a new transactional id", func() error { return q.initialize(name) })
}

// serveQuiet repeats a request of the quiet team while faults make it fail. It must succeed, and never be refused.
func (x *neighbours) serveQuiet(what string, request func() error) {
	x.within(neighbourPatience, checks.O23, func() error {
		err := request()
		x.checkQuiet(x.quiet.team, what, err)
		if err != nil {
			return fmt.Errorf("the quiet team waits for %s: %w", what, err)
		}
		return nil
	})
}

// checkQuiet checks the outcome of a request of the quiet team (O23).
func (x *neighbours) checkQuiet(m *team, what string, err error) {
	if err != nil {
		m.c.Turn()
	}
	if isRefusal(err) && !x.failed() {
		x.violate(checks.O23, "the quiet team was refused %s beside the abuse %q: %v", what, x.abuse, err)
	}
}
