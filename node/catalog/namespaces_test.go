package catalog

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

const dayMs = 86_400_000

// teamCluster is a cluster of three brokers whose commands pass their encoding, as those of clients do.
type teamCluster struct {
	*testing.T
	image *Image
}

var shop = Namespace{
	Prefix: "shop.", Owner: "team-shop", MaxBytes: 1000, MaxPartitions: 6, MinReplicas: 2, MaxRetentionMs: dayMs,
}

func newTeamCluster(t *testing.T, at level.Level) *teamCluster {
	c := &teamCluster{t, Empty()}
	c.accepts(Format{ClusterID: "teams", Level: at})
	for node := range int32(3) {
		c.accepts(RegisterBroker{Node: node + 1, Directory: ID{byte(node + 1)}})
	}
	return c
}

func (c *teamCluster) try(command Command) Result {
	c.Helper()
	limited := c.image.Limit(command, TopicDefaults{RetentionMs: 7 * dayMs, CleanupPolicy: "delete"})
	decoded, err := DecodeCommand(Encode(limited, level.Newest), level.Newest)
	if err != nil {
		c.Fatalf("%+v: got %v, want it decoded", limited, err)
	}
	var result Result
	c.image, result = Apply(c.image, c.image.Index+1, decoded)
	return result
}

func (c *teamCluster) accepts(command Command) {
	c.Helper()
	if result := c.try(command); result.Error != wire.ErrNone {
		c.Errorf("%+v: got %v (%s), want success", command, result.Error, result.Message)
	}
}

func (c *teamCluster) refuses(command Command, limit string) {
	c.Helper()
	before := c.image
	result := c.try(command)
	named := strings.Contains(result.Message, limit) && strings.Contains(result.Message, shop.Owner)
	if result.Error != wire.ErrPolicyViolation || !named {
		c.Errorf("%+v: got %v (%s), want POLICY_VIOLATION with %q and the owner",
			command, result.Error, result.Message, limit)
	}
	if changed := Records(before, c.image); len(changed) != 1 {
		c.Errorf("%+v: got %d changed records, want only that of the index", command, len(changed))
	}
}

// teamTopic takes its configs as names and values, sorted by name.
func teamTopic(name string, partitions int32, replicas int16, configs ...string) CreateTopic {
	sum := sha256.Sum256([]byte(name))
	c := CreateTopic{ID: ID(sum[:16]), Name: name, Partitions: partitions, Replication: replicas}
	for i := 0; i < len(configs); i += 2 {
		c.Configs = append(c.Configs, Config{configs[i], configs[i+1]})
	}
	return c
}

func configure(topic, name, value string) SetConfigs {
	return SetConfigs{Type: ResourceTopic, Name: topic, Changes: []ConfigChange{{Name: name, Value: value}}}
}

func TestTheLongestPrefixApplies(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	word := func() (text string) {
		for range 1 + r.IntN(6) {
			text += string("ab."[r.IntN(3)])
		}
		return text
	}
	c := newTeamCluster(t, level.Newest)
	for range 60 {
		c.accepts(SetNamespace{Namespace{Prefix: word(), Owner: "o"}})
		for range 100 {
			var want *Namespace
			name := word()
			for _, n := range c.image.Namespaces.All {
				if strings.HasPrefix(name, n.Prefix) {
					want = n
				}
			}
			if got := c.image.NamespaceOf(name); got != want {
				t.Fatalf("%s: got %v, want %v", name, got, want)
			}
		}
	}
}

func TestOwnTopicsBelongToNoNamespace(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(SetNamespace{Namespace{Prefix: "_", Owner: shop.Owner, MaxPartitions: 1}})
	for _, name := range []string{"__consumer_offsets", "__transaction_state", SchemasTopic, ApplyTopic} {
		c.accepts(teamTopic(name, 2, 1))
	}
	c.accepts(teamTopic("_mine", 1, 1))
	c.refuses(teamTopic("_more", 1, 1), "at most 1 partitions")
}

func TestLimitsOnNewTopics(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(SetNamespace{shop})
	c.accepts(SetNamespace{Namespace{Prefix: "shop.big.", Owner: "other"}})
	c.accepts(teamTopic("shop.big.t", 50, 1))
	c.accepts(teamTopic("shopping", 50, 1))
	c.refuses(teamTopic("shop.a", 7, 2, "retention.ms", "1"), "at most 6 partitions")
	c.refuses(teamTopic("shop.a", 1, 1, "retention.ms", "1"), "at least 2 replicas")
	assigned := teamTopic("shop.a", -1, -1, "retention.ms", "1")
	assigned.Assignments = [][]int32{{1}}
	c.refuses(assigned, "at least 2 replicas")
	for _, configs := range [][]string{
		{}, {"retention.ms", "-1"}, {"retention.ms", "86400001"}, {"cleanup.policy", "compact,delete"},
		{"cleanup.policy", "", "retention.ms", "1"}, {retentionPaused, "true", "retention.ms", "1"},
	} {
		c.refuses(teamTopic("shop.a", 1, 2, configs...), "at most 1d")
	}
	c.refuses(teamTopic("shop.a-topic", 1, 2), "at most 1d")
	for _, name := range []string{
		"shop.a-changelog", "shop.a-repartition", "shop.a-subscription-response-topic",
		"shop.a-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic",
	} {
		c.accepts(teamTopic(name, 1, 2, "retention.ms", "-1"))
	}
	c.accepts(teamTopic("shop.compacted", 1, 2, "cleanup.policy", "compact"))
	last := CreateTopicOnce{CreateTopic: teamTopic("shop.a", 1, 2, "retention.ms", "86400000")}
	c.accepts(last)
	c.accepts(last) // a retry adds nothing
	c.refuses(CreatePartitions{Name: "shop.a", Count: 2}, "at most 6 partitions")
	c.accepts(BeginImport{Topic: teamTopic("shop.mirrored", 9, 1)})
}

func TestLimitsOnChanges(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(SetNamespace{shop})
	topic := teamTopic("shop.a", 1, 3, "retention.ms", "1000")
	c.accepts(topic)
	c.refuses(configure("shop.a", "retention.ms", "-1"), "at most 1d")
	c.refuses(SetConfigs{Type: ResourceTopic, Name: "shop.a", Full: true}, "the broker's default")
	c.accepts(configure("shop.a", "cleanup.policy", "compact"))
	c.accepts(configure("shop.a", "retention.ms", "-1"))
	c.refuses(configure("shop.a", "cleanup.policy", "delete"), "at most 1d")
	moveTo := func(replicas ...int32) Command {
		return MovePartitions{Moves: []Reassignment{{PartitionID{Topic: topic.ID}, replicas}}}
	}
	c.refuses(moveTo(1), "at least 2 replicas")
	c.accepts(moveTo(1, 2))
}

func TestExistingViolatorsKeepWorking(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	topic := teamTopic("shop.old", 4, 1, "retention.ms", "-1")
	c.accepts(topic)
	c.accepts(SetNamespace{shop})
	old, _ := c.image.Topic("shop.old")
	if got := c.image.Violations(old, TopicDefaults{CleanupPolicy: "delete"}); len(got) != 2 {
		t.Errorf("got the violations %q, want those of the replicas and the retention", got)
	}
	c.accepts(configure("shop.old", "segment.ms", "1000"))
	c.accepts(configure("shop.old", "retention.ms", fmt.Sprint(30*dayMs)))
	c.refuses(configure("shop.old", "retention.ms", fmt.Sprint(31*dayMs)), "at most 1d")
	c.refuses(CreatePartitions{Name: "shop.old", Count: 5}, "at least 2 replicas")
	c.accepts(MovePartitions{Moves: []Reassignment{{PartitionID{Topic: topic.ID}, []int32{2}}}})

	remove := func(id ID) Deletion {
		c.accepts(SoftDeleteTopic{ID: id, Until: NoExpiry})
		return Deletion{id, c.image.Index}
	}
	c.accepts(UndeleteTopic{remove(topic.ID), "shop.old"})
	outside := teamTopic("other", 1, 2)
	c.accepts(outside)
	c.refuses(UndeleteTopic{remove(outside.ID), "shop.other"}, "at most 1d")
}

func TestDeletedTopicsKeepTheirPartitionsUntilPurged(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(SetNamespace{shop})
	remove := func(id ID) Deletion {
		c.accepts(SoftDeleteTopic{ID: id, Until: NoExpiry})
		return Deletion{id, c.image.Index}
	}
	first, next := teamTopic("shop.a", 4, 2, "retention.ms", "1"), teamTopic("shop.b", 3, 2, "retention.ms", "1")
	c.accepts(first)
	deletion := remove(first.ID)
	c.refuses(next, "it has 4, and this would add 3; deleted topics have 4 of them")
	c.accepts(teamTopic("shop.c", 2, 2, "retention.ms", "1"))
	c.accepts(UndeleteTopic{deletion, "shop.renamed"})

	outside := teamTopic("other", 1, 2, "retention.ms", "1")
	c.accepts(outside)
	c.refuses(UndeleteTopic{remove(outside.ID), "shop.other"}, "it has 6, and this would add 1")
	c.accepts(PurgeTopic{remove(first.ID)})
	c.accepts(next)
}

func TestDeadLettersBelongToTheNamespaceOfTheirQueue(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(SetNamespace{shop})
	c.accepts(SetNamespace{Namespace{Prefix: "dlq.shop.own", Owner: "other"}})
	for _, name := range []string{"shop.jobs", "dlq.shop.w", "dlq.shop.own", "dlq.other"} {
		c.accepts(teamTopic(name, 3, 2, "retention.ms", "1"))
	}
	n, _ := c.image.Namespace(shop.Prefix)
	var got []string
	for _, topic := range c.image.TopicsIn(n) {
		got = append(got, topic.Name)
	}
	if want := []string{"dlq.shop.w", "shop.jobs"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got the topics %q, want %q", got, want)
	}
	c.refuses(teamTopic("dlq.shop.x", 1, 2, "retention.ms", "1"), "it has 6, and this would add 1")
}

func TestTheLimitOnRetentionBoundsFutureTimestamps(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(teamTopic("shop.old", 1, 2, timestampLead, fmt.Sprint(9*dayMs), "retention.ms", "1"))
	c.accepts(SetNamespace{shop})
	const limit = timestampLead + " up to 86400000"
	c.accepts(configure("shop.old", timestampLead, fmt.Sprint(8*dayMs)))
	c.refuses(configure("shop.old", timestampLead, fmt.Sprint(9*dayMs)), limit)
	c.refuses(teamTopic("shop.a", 1, 2, timestampLead, "86400001", "retention.ms", "1"), limit)
	c.accepts(teamTopic("shop.a", 1, 2, timestampLead, "86400000", "retention.ms", "1"))
	c.accepts(teamTopic("shop.c", 1, 2, "cleanup.policy", "compact", timestampLead, "86400001", "retention.ms", "1"))
	c.refuses(configure("shop.c", "cleanup.policy", "delete"), limit)

	c.accepts(SetNamespace{Namespace{Prefix: "brief.", Owner: shop.Owner, MaxRetentionMs: 1000}})
	c.accepts(teamTopic("brief.a", 1, 1, timestampLead, "3600000", "retention.ms", "1"))
	c.refuses(configure("brief.a", timestampLead, "3600001"), timestampLead+" up to 3600000")
}

func TestVerdictsOnBudgets(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	c.accepts(SetNamespace{shop})
	var stale Command
	for _, step := range []struct {
		bytes   int64
		changes bool
		want    BudgetState
	}{
		{799, false, BudgetFree}, {800, true, BudgetFilling}, {999, false, BudgetFilling}, {0, true, BudgetFree},
		{1000, true, BudgetFull}, {5000, false, BudgetFull},
	} {
		command, changes := c.image.RecordBudgets(map[string]int64{shop.Prefix: step.bytes})
		if changes {
			c.accepts(command)
		}
		if step.bytes == 0 {
			stale = command
		}
		if got := c.image.BudgetOf(&shop); got != step.want || changes != step.changes {
			t.Errorf("%d bytes: got the verdict %d and a change %v, want %+v", step.bytes, got, changes, step)
		}
	}
	if got := c.try(stale).Error; got != Conflict {
		t.Errorf("a late verdict: got %v, want %v", got, Conflict)
	}
	restored, err := Restore(Records(Empty(), c.image), level.Newest)
	if err != nil || restored.FullNamespaceOf("shop.a") == nil || restored.FullNamespaceOf("other") != nil {
		t.Errorf("a checkpoint: got %v, want only shop. full", err)
	}
	raised := shop
	raised.MaxBytes *= 2
	c.accepts(SetNamespace{raised})
	if got := c.image.FullNamespaceOf("shop.a"); got != nil {
		t.Errorf("after a raise: got %v full, want none", got)
	}
}

func TestPortableRecordsCarryNamespacesWithoutVerdicts(t *testing.T) {
	from := newTeamCluster(t, level.Newest)
	from.accepts(SetNamespace{shop})
	full, _ := from.image.RecordBudgets(map[string]int64{shop.Prefix: shop.MaxBytes})
	from.accepts(full)
	for at, want := range map[level.Level]*Namespace{level.Twelve: nil, level.Thirteen: &shop} {
		to := newTeamCluster(t, at)
		to.accepts(RestoreRecords{from.image.PortableRecords()})
		got := to.image.NamespaceOf("shop.a")
		if !reflect.DeepEqual(got, want) || to.image.FullNamespaceOf("shop.a") != nil {
			t.Errorf("level %d: got %v, want %v without a verdict", at, got, want)
		}
	}
}

func TestInvalidNamespacesAreRefused(t *testing.T) {
	c := newTeamCluster(t, level.Newest)
	for _, n := range []Namespace{
		{Owner: "o"}, {Prefix: "a*", Owner: "o"}, {Prefix: "a", Owner: " "}, {Prefix: "a", Owner: "a\nb"},
		{Prefix: "a", Owner: strings.Repeat("o", maxOwner+1)}, {Prefix: "a", Owner: "o", MaxRetentionMs: -1},
	} {
		if got := c.try(SetNamespace{n}).Error; got != wire.ErrInvalidRequest {
			t.Errorf("%#v: got %v, want INVALID_REQUEST", n, got)
		}
	}
	if got := c.try(DeleteNamespace{"a"}).Error; got != wire.ErrResourceNotFound {
		t.Errorf("the deletion of an unknown namespace: got %v, want RESOURCE_NOT_FOUND", got)
	}
}
