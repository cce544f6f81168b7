package consumer

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"millrace/internal/client/logread"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
)

// Config holds an instance's settings.
type Config struct {
	Group string
	// Reset is auto.offset.reset: "earliest", "latest" or "none".
	Reset                     string
	AutoCommit, ReadCommitted bool
	MinBytes                  int
	MetadataAge               time.Duration
}

// Consumer is one instance. It is safe for concurrent use.
type Consumer struct {
	config  Config
	mu      sync.Mutex // guards the fields below, and is held while the session is replaced
	current *session
	closed  bool
}

// session is one subscription, or the time without one.
type session struct {
	Config
	topics  []string
	pattern string
	client  *kgo.Client // the group member, if subscribed; commits and lists offsets
	ctx     context.Context
	cancel  context.CancelFunc

	polling    chan struct{} // held by the one Poll; guards reader
	reader     *reader
	committing sync.Mutex // orders commits, and keeps a rebalance from overtaking one

	mu        sync.Mutex
	positions map[rest.TopicPartition]*position // a seek replaces the pointer
	version   context.Context                   // ends when the assignment changes or a position is set
	outdate   context.CancelFunc
	groupErr  error
	scheduled bool // an automatic commit
}

// position is the next offset to deliver, or -1 before it is looked up. committed is its value at the last commit.
type position struct{ next, committed int64 }

// closeTimeout limits the last commit, and leaving the group.
const closeTimeout = 5 * time.Second

// New returns an instance, which connects on first use.
func New(c Config) *Consumer { return &Consumer{config: c} }

// ErrGone is the error for an instance that does not exist.
func ErrGone() error { return rest.Errorf(40403, "Consumer instance not found.") }

// ErrMixed is the error for combining topics, a pattern and an assignment. Clients of Karapace know this text.
func ErrMixed() error {
	return rest.Errorf(40903, "IllegalStateError: You must choose only one way to configure your consumer: (1) subscribe to specific topics by name, "+
		"(2) subscribe to topics matching a regex pattern, (3) assign itself specific topic-partitions.")
}

func (c *Consumer) session(u endpoint.User) (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sessionLocked(u)
}

func (c *Consumer) sessionLocked(u endpoint.User) (*session, error) {
	if c.closed {
		return nil, ErrGone()
	}
	if c.current == nil {
		if err := c.open(u, nil, ""); err != nil {
			return nil, err
		}
	}
	return c.current, nil
}

func (c *Consumer) open(u endpoint.User, topics []string, pattern string) (err error) {
	s := &session{Config: c.config, topics: topics, pattern: pattern, polling: make(chan struct{}, 1), positions: map[rest.TopicPartition]*position{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.version, s.outdate = context.WithCancel(s.ctx)
	versions := kversion.Stable() // later versions name topics by id
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	options := []kgo.Opt{kgo.WithContext(s.ctx), kgo.MaxVersions(versions), kgo.MetadataMinAge(min(s.MetadataAge, 250*time.Millisecond))}
	if s.subscribed() {
		options = append(options, s.memberOptions()...)
	}
	if s.client, err = u.NewKafka(append(options, logread.MaxBatchBytes(maxBatchBytes))...); err != nil {
		s.cancel()
		return err
	}
	c.current = s
	return nil
}

func (s *session) subscribed() bool { return len(s.topics) > 0 || s.pattern != "" }

// changed interrupts a Poll and outdates the reader. The caller holds mu.
func (s *session) changed() {
	s.outdate()
	s.version, s.outdate = context.WithCancel(s.ctx)
}

func (s *session) assigned() []rest.TopicPartition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Keys(s.positions), rest.TopicPartition.Compare)
}

// endSession commits, leaves the group and disconnects. The caller holds mu.
func (c *Consumer) endSession() {
	s := c.current
	if s == nil {
		return
	}
	c.current = nil
	s.autoCommit()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if s.subscribed() {
		_ = s.client.LeaveGroupContext(ctx) // otherwise the member's session times out
	}
	s.cancel()
	s.client.Close()
	go func() { // a Poll may be writing to a slow client
		s.polling <- struct{}{}
		s.closeReader()
		<-s.polling
	}()
}

// Close ends the instance.
func (c *Consumer) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.endSession()
}

// Unsubscribe drops the subscription or assignment.
func (c *Consumer) Unsubscribe() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endSession()
}

// Subscribe joins the group for topics, or for those whose whole name matches a pattern.
func (c *Consumer) Subscribe(u endpoint.User, topics []string, pattern string) error {
	if pattern != "" {
		if _, err := regexp.Compile(pattern); err != nil {
			return rest.Errorf(422, "topic_pattern: %v", err)
		}
		pattern = "^(?:" + pattern + ")$"
	}
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch s := c.current; {
	case c.closed:
		return ErrGone()
	case s == nil:
	case !s.subscribed() && len(s.assigned()) > 0:
		return ErrMixed()
	case s.pattern == pattern && slices.Equal(s.topics, topics):
		return nil
	}
	c.endSession()
	return c.open(u, topics, pattern)
}

// Subscription returns the subscribed topics; for a pattern, those that match now.
func (c *Consumer) Subscription(ctx context.Context, u endpoint.User) ([]string, error) {
	s, err := c.session(u)
	if err != nil {
		return nil, err
	}
	topics := append([]string{}, s.topics...)
	if s.pattern == "" {
		return topics, nil
	}
	pattern, err := regexp.Compile(s.pattern)
	if err != nil {
		return nil, err
	}
	all, err := rest.Metadata(ctx, s.client, nil)
	if err != nil {
		return nil, err
	}
	for _, t := range all.Topics {
		if !t.IsInternal && pattern.MatchString(*t.Topic) {
			topics = append(topics, *t.Topic)
		}
	}
	return topics, nil
}

// Assign replaces the manual assignment. Partitions that remain keep their positions.
func (c *Consumer) Assign(u endpoint.User, partitions []rest.TopicPartition) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, err := c.sessionLocked(u)
	if err != nil {
		return err
	}
	if s.subscribed() {
		return ErrMixed()
	}
	s.autoCommit()
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.positions
	s.positions = map[rest.TopicPartition]*position{}
	for _, p := range partitions {
		s.positions[p] = old[p]
		if old[p] == nil {
			s.positions[p] = &position{-1, -1}
		}
	}
	s.changed()
	return nil
}

// Assignment returns the partitions that the instance reads.
func (c *Consumer) Assignment() []rest.TopicPartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil {
		return nil
	}
	return c.current.assigned()
}

func errUnassigned(p rest.TopicPartition) error {
	return rest.Errorf(40903, "Illegal state: partition %v is not assigned to this instance", p)
}

// Seek sets the positions of assigned partitions.
func (c *Consumer) Seek(u endpoint.User, offsets map[rest.TopicPartition]int64) error {
	s, err := c.session(u)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range offsets {
		if s.positions[p] == nil {
			return errUnassigned(p)
		}
	}
	for p, offset := range offsets {
		s.positions[p] = &position{offset, -1}
	}
	s.changed()
	return nil
}

// SeekTo seeks to rest.Earliest or rest.Latest. No partitions means all assigned ones.
func (c *Consumer) SeekTo(ctx context.Context, u endpoint.User, partitions []rest.TopicPartition, at int64) error {
	s, err := c.session(u)
	if err != nil {
		return err
	}
	assigned := s.assigned()
	if len(partitions) == 0 {
		partitions = assigned
	}
	for _, p := range partitions {
		if _, ok := slices.BinarySearchFunc(assigned, p, rest.TopicPartition.Compare); !ok {
			return errUnassigned(p)
		}
	}
	offsets, err := rest.ListOffsets(ctx, s.client, partitions, at, s.ReadCommitted)
	if err != nil {
		return err
	}
	return c.Seek(u, offsets)
}
