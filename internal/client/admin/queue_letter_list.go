package admin

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Letter is what a list of records shows of a dead letter.
type Letter struct {
	// Group has given up the record at Offset of the partition.
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Reason    string `json:"reason"`
	// AwaitsReplay is false once a replay has replayed the letter or found that it never can, or a reset has discarded
	// it. It is nil if unknown. LetterStates.Add sets it.
	AwaitsReplay *bool `json:"awaitsReplay,omitempty"`

	// own is the place of the letter itself.
	own *kgo.Record
}

// LetterOf returns nil for a record that is no dead letter. The result does not refer to the record's memory.
func LetterOf(r *kgo.Record) *Letter {
	const maxText = 300
	l, ok := parseLetter(r)
	if !ok {
		return nil
	}
	shortened := func(text string) string { return strings.Clone(text[:min(len(text), maxText)]) }
	letter := &Letter{Group: shortened(l.queue.group), Topic: l.queue.Topic, Partition: l.queue.Partition,
		Offset: l.Offset, own: &kgo.Record{Partition: r.Partition, Offset: r.Offset}}
	for _, h := range r.Headers {
		if h.Key == letterPrefix+"message" {
			letter.Reason = shortened(string(h.Value))
		}
	}
	return letter
}

// LetterStates finds out which letters of a topic await a replay. It keeps the positions that it has read.
type LetterStates struct {
	Client Client
	Topic  string
	// MayDescribe reports whether the caller may describe the replay group of a queue, since a denial is audited.
	MayDescribe func(queue string) bool

	log       *letterLog
	commits   map[string]map[int32]kadm.OffsetResponse
	positions map[queueID]*replayPosition
}

// Add sets AwaitsReplay where that can be found out in time.
func (s *LetterStates) Add(ctx context.Context, letters []*Letter) {
	if len(letters) == 0 {
		return
	}
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	if s.log == nil {
		log, err := s.Client.openLetters(ctx, s.Topic)
		if err != nil {
			return
		}
		s.log = &log
		s.commits, s.positions = map[string]map[int32]kadm.OffsetResponse{}, map[queueID]*replayPosition{}
	}
	for _, l := range letters {
		position := s.position(ctx, l.Group, l.own.Partition)
		if position == nil {
			continue
		}
		queue := queueID{l.Group, TopicPartition{l.Topic, l.Partition}}
		state := position.state(&deadLetter{record: l.own, queue: queue})
		if state != letterUncopied || !position.loose {
			l.AwaitsReplay = new(state != letterSettled)
		}
	}
}

// position returns nil if the replay position of a queue is unknown.
func (s *LetterStates) position(ctx context.Context, queue string, partition int32) *replayPosition {
	id := queueID{queue, TopicPartition{s.Topic, partition}}
	if position, read := s.positions[id]; read {
		return position
	}
	commits, read := s.commits[queue]
	if !read && s.MayDescribe(queue) {
		commits, _ = s.Client.replayCommits(ctx, queue, s.Topic) // nil leaves the states unknown
		s.commits[queue] = commits
	}
	for _, p := range s.log.partitions {
		if p.Partition != partition || commits == nil {
			continue
		}
		if position, verified := s.log.position(ctx, p, commits[partition], false); verified {
			s.positions[id] = position
		}
	}
	return s.positions[id]
}
