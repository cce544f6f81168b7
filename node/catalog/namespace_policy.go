package catalog

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// TopicDefaults are a broker's values for the configs that a topic does not set. They may come from its static
// configs, which the catalog does not know.
type TopicDefaults struct {
	RetentionMs   int64
	CleanupPolicy string
}

// WithinLimits applies a command unless it makes a topic break a limit of its namespace, or break it further. The
// changes of clients take this form. Those of mirrors, restores and repairs do not, since they are never refused.
type WithinLimits struct {
	Defaults TopicDefaults
	Command  Command
}

// Limit returns the form in which a client's command is proposed.
func (i *Image) Limit(c Command, defaults TopicDefaults) Command {
	if i.Namespaces.Len() == 0 {
		return c
	}
	switch c := c.(type) {
	case CreateTopic, CreateTopicOnce, CreatePartitions, UndeleteTopic, MovePartitions:
	case SetConfigs:
		if c.Type != ResourceTopic {
			return c
		}
	default:
		return c
	}
	return WithinLimits{defaults, c}
}

func (c WithinLimits) apply(i *Image) Result {
	if move, ok := c.Command.(MovePartitions); ok {
		for _, m := range move.Moves {
			if refused := i.CheckMoveLimits(m); refused.Error != wire.ErrNone {
				return refused
			}
		}
	}
	after, result := Apply(i, i.Index, c.Command)
	if result.Error == wire.ErrNone && result.Topic != nil {
		if why := newViolation(c.Defaults, i, after, result.Topic); why != "" {
			return policyViolation(result.Topic, why)
		}
	}
	*i = *after
	return result
}

func policyViolation(t *Topic, why string) Result {
	return refuse(wire.ErrPolicyViolation, "Topic '%s' is refused: %s.", t.Name, why)
}

// CheckMoveLimits refuses a reassignment that lowers a partition's replicas below the minimum of its namespace.
func (i *Image) CheckMoveLimits(m Reassignment) Result {
	t, p, ok := i.Partition(m.ID)
	if !ok || len(m.Replicas) >= len(p.Replicas) {
		return Result{}
	}
	if why := replicasViolation(i.NamespaceOf(t.Name), len(m.Replicas)); why != "" {
		return policyViolation(t, why)
	}
	return Result{}
}

// newViolation returns which limit a change of a topic breaks, or "". What the topic broke before does not count, so
// that it keeps working, can be corrected in steps, and can return after a deletion.
//
// As a method of TopicDefaults it would let every command's package reach Image, and compile its generic methods again.
func newViolation(d TopicDefaults, before, after *Image, t *Topic) string {
	n := after.NamespaceOf(t.Name)
	if n == nil {
		return ""
	}
	was, existed := before.StoredTopic(t.ID)
	if !existed || before.NamespaceOf(was.Name) != n {
		was, existed = &Topic{}, false
	}
	if added := t.Partitions[len(was.Partitions):]; len(added) > 0 {
		if why := replicasViolation(n, fewestReplicas(added)); why != "" {
			return why
		}
	}
	if why := d.retentionViolation(n, t); why != "" && (!existed || d.retentionOf(t) > d.retentionOf(was)) {
		return why
	}
	if why := d.timestampViolation(n, t); why != "" && d.timestampLeadOf(t) > d.timestampLeadOf(was) {
		return why
	}
	added := int64(len(t.Partitions) - len(was.Partitions))
	if n.MaxPartitions == 0 || added == 0 {
		return ""
	}
	if why := n.PartitionsViolation(before.PartitionsIn(n), added); why != "" {
		return why + before.DeletedPartitionsNote(n)
	}
	return ""
}

// PartitionsViolation returns why a namespace that has some partitions cannot take more, or "".
func (n *Namespace) PartitionsViolation(have, added int64) string {
	if n.MaxPartitions == 0 || have+added <= n.MaxPartitions {
		return ""
	}
	return fmt.Sprintf("%v allows at most %d partitions; it has %d, and this would add %d",
		n, n.MaxPartitions, have, added)
}

// Violations returns the limits on replicas and retention that a topic breaks.
func (i *Image) Violations(t *Topic, d TopicDefaults) []string {
	n := i.NamespaceOf(t.Name)
	if n == nil {
		return nil
	}
	return n.Violations(t.Name, fewestReplicas(t.Partitions), t.Configs, d)
}

// Violations is Image.Violations for a topic of this namespace that need not exist.
func (n *Namespace) Violations(topic string, replicas int, configs Configs, d TopicDefaults) []string {
	t := &Topic{Name: topic, Configs: configs}
	all := []string{replicasViolation(n, replicas), d.retentionViolation(n, t), d.timestampViolation(n, t)}
	return slices.DeleteFunc(all, func(why string) bool { return why == "" })
}

// fewestReplicas returns the lowest replication factor of some partitions. Replicas that await their repair count.
func fewestReplicas(partitions []*Partition) int {
	fewest := math.MaxInt
	for _, p := range partitions {
		fewest = min(fewest, max(len(p.Replicas), int(p.Wants)))
	}
	return fewest
}

func replicasViolation(n *Namespace, replicas int) string {
	if n == nil || int64(replicas) >= n.MinReplicas {
		return ""
	}
	return fmt.Sprintf("%v requires at least %d replicas, not a replication factor of %d", n, n.MinReplicas, replicas)
}

// streamsInternal matches the names that Kafka Streams gives its internal topics, as its reset tool does. Streams sets
// their retention itself, and loses state or records if that is shorter. The last forms are of foreign-key joins.
var streamsInternal = regexp.MustCompile(`-(changelog|repartition|subscription-(registration|response)-topic|` +
	`KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`)

const (
	retentionPaused = "millrace.retention.paused"
	timestampLead   = "message.timestamp.after.max.ms"
	// defaultTimestampLead is Kafka's default of timestampLead, which every limit on retention allows.
	defaultTimestampLead = 3_600_000
	forever              = math.MaxInt64
)

// retentionOf returns how long a topic keeps records, in milliseconds, or 0 if the limit on retention spares it.
func (d TopicDefaults) retentionOf(t *Topic) int64 {
	ms, _ := d.retentionAndCause(t)
	return ms
}

// retentionAndCause is retentionOf, and also returns the config that decides, or "" for a topic that is spared.
func (d TopicDefaults) retentionAndCause(t *Topic) (ms int64, cause string) {
	policy, set := t.Configs.Get("cleanup.policy")
	if !set {
		policy = d.CleanupPolicy
	}
	policies := splitList(policy)
	deletes := slices.Contains(policies, "delete")
	paused, _ := t.Configs.Get(retentionPaused)
	switch {
	case streamsInternal.MatchString(t.Name), !deletes && slices.Contains(policies, "compact"):
		return 0, ""
	case !deletes:
		return forever, "an empty cleanup.policy"
	case paused == "true":
		return forever, retentionPaused + "=true"
	}
	ms, cause = d.RetentionMs, "the broker's default of retention.ms="
	if text, set := t.Configs.Get("retention.ms"); set {
		ms, _ = strconv.ParseInt(text, 10, 64) // the proposer has validated it
		cause = "retention.ms="
	}
	cause += strconv.FormatInt(ms, 10)
	if ms < 0 {
		return forever, cause
	}
	return ms, cause
}

func (d TopicDefaults) retentionViolation(n *Namespace, t *Topic) string {
	if n.MaxRetentionMs == 0 {
		return ""
	}
	ms, cause := d.retentionAndCause(t)
	if ms <= n.MaxRetentionMs {
		return ""
	}
	return fmt.Sprintf("%v allows a retention of at most %s (retention.ms=%d), but %s keeps records longer",
		n, wholeUnits(n.MaxRetentionMs), n.MaxRetentionMs, cause)
}

// timestampLeadOf returns by how many milliseconds a topic's own config lets records be dated ahead. It is 0 without
// that config, or if the limit on retention spares the topic.
func (d TopicDefaults) timestampLeadOf(t *Topic) int64 {
	text, set := t.Configs.Get(timestampLead)
	if !set {
		return 0
	}
	if _, cause := d.retentionAndCause(t); cause == "" {
		return 0
	}
	ms, _ := strconv.ParseInt(text, 10, 64) // the proposer has validated it
	return ms
}

// timestampViolation limits how far records are dated ahead, because retention counts from their timestamps.
func (d TopicDefaults) timestampViolation(n *Namespace, t *Topic) string {
	ms, allowed := d.timestampLeadOf(t), max(n.MaxRetentionMs, defaultTimestampLead)
	if n.MaxRetentionMs == 0 || ms <= allowed {
		return ""
	}
	return fmt.Sprintf("%v allows a retention of at most %s, and so %s up to %d, but %d keeps records longer",
		n, wholeUnits(n.MaxRetentionMs), timestampLead, allowed, ms)
}

// wholeUnits formats milliseconds in the largest unit that divides them.
func wholeUnits(ms int64) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}} {
		if each := unit.length.Milliseconds(); ms%each == 0 {
			return fmt.Sprint(ms/each, unit.name)
		}
	}
	return fmt.Sprint(ms, "ms")
}

func (WithinLimits) kind() byte { return kindWithinLimits }

func (c WithinLimits) put(w *writer) {
	w.int(c.Defaults.RetentionMs)
	w.string(c.Defaults.CleanupPolicy)
	w.string(string(Encode(c.Command, w.at)))
}

func getWithinLimits(r *reader, knows level.Level) WithinLimits {
	c := WithinLimits{Defaults: TopicDefaults{r.Signed(), r.string()}}
	inner := r.Sized()
	if len(inner) == 0 || inner[0] == kindWithinLimits || inner[0] == kindChecked || inner[0] == kindAtomic {
		r.Fail()
		return c
	}
	var err error
	if c.Command, err = DecodeCommand(inner, knows); err != nil {
		r.Fail()
	}
	return c
}
