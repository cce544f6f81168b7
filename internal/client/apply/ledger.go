package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
)

// LedgerTopic records what each owner has declared and created.
const LedgerTopic = adminapi.ApplyTopic

// The types of records; see the package comment.
const (
	recordNamed    = "named"
	recordOwn      = "own"
	recordDropped  = "dropped"
	recordSecret   = "secret"
	recordLocation = "location"
	recordRevision = "revision"
	recordSet      = "secrets"
	recordReplaced = "replaced"
	recordNode     = "node"
)

// claimTypes are the types of the records that relate an owner to an item.
var claimTypes = []string{recordOwn, recordNamed, recordDropped}

const (
	ledgerBatchBytes = 256 << 10
	ledgerReplicas   = 3
)

type recordKey struct {
	Type  string `json:"type"`
	Owner string `json:"owner,omitempty"`
	ID
}

type record struct {
	Cluster string `json:"cluster"`
	source
	TopicID string `json:"topicId,omitempty"`
	Hash    string `json:"hash,omitempty"`
	// Secret means that the hashed value was given by reference.
	Secret bool `json:"secret,omitempty"`
	// Pending means that a start has recorded a revision or a set of secrets, and that Cluster.ApplySecrets has not finished.
	Pending bool `json:"pending,omitempty"`
	// HasSet means that a revision's set of secrets has a record. Release 0.7.0 wrote none.
	HasSet bool `json:"hasSet,omitempty"`
	// Directories has the digests of the directories above a location.
	Directories []string `json:"directories,omitempty"`
	// Since is the first offset of a named record that was rewritten, so that it keeps its rank among rivals.
	Since *int64 `json:"since,omitempty"`
	// Node is the value of a record of type recordNode.
	Node *nodeRecord `json:"node,omitempty"`

	offset int64
}

// entry is a record to write. A nil value deletes the key.
type entry struct {
	key   recordKey
	value *record
}

// ledger is the content of LedgerTopic.
type ledger struct {
	exists  bool
	records map[recordKey]*record
	// claims has the keys of the named, own and dropped records of each item.
	claims map[ID][]recordKey
	// sets has the keys of the records of each owner's sets of secrets.
	sets map[string][]recordKey
	// respelled has the entries that store what respell has changed.
	respelled []entry
}

func (l *ledger) secret(id ID) *record { return l.records[recordKey{Type: recordSecret, ID: id}] }

func revisionKey(f *file) recordKey {
	return recordKey{recordRevision, f.owner, ID{Kind: "file", Name: f.revision()}}
}

// readLedger reads the ledger up to its present end.
func (c *Cluster) readLedger(ctx context.Context) (l *ledger, err error) {
	err = c.retry(ctx, func(ctx context.Context) error {
		l = &ledger{records: map[recordKey]*record{}, claims: map[ID][]recordKey{}, sets: map[string][]recordKey{}}
		return c.fetchLedger(ctx, l)
	})
	if err != nil {
		return nil, ledgerError("read", err)
	}
	l.respell()
	for key := range l.records {
		if slices.Contains(claimTypes, key.Type) {
			l.claims[key.ID] = append(l.claims[key.ID], key)
		} else if key.Type == recordSet {
			l.sets[key.Owner] = append(l.sets[key.Owner], key)
		}
	}
	return l, nil
}

// respell renames the records in which 0.3.0 has kept a file's spelling of an IP address.
func (l *ledger) respell() {
	for old, r := range l.records {
		quoted, isAddress := strings.CutPrefix(old.Name, addressEntity+"=")
		address, err := strconv.Unquote(quoted)
		if old.Kind != kindQuota || !isAddress || err != nil {
			continue
		}
		key := old
		key.Name = quotaName([]admin.QuotaEntity{{Type: addressEntity, Name: &address}})
		if key == old {
			continue
		}
		if l.records[key] == nil {
			l.records[key] = r
			l.respelled = append(l.respelled, entry{key, r})
		}
		delete(l.records, old)
		l.respelled = append(l.respelled, entry{key: old})
	}
}

// claim returns the first record that an owner has for an item, in the order of claimTypes, or nil.
func (l *ledger) claim(owner string, id ID) *record {
	for _, t := range claimTypes {
		if r := l.records[recordKey{t, owner, id}]; r != nil {
			return r
		}
	}
	return nil
}

// erasures returns the entries that remove an owner's records of the given types for an item.
func (l *ledger) erasures(owner string, id ID, types ...string) (entries []entry) {
	for _, t := range types {
		if key := (recordKey{t, owner, id}); l.records[key] != nil {
			entries = append(entries, entry{key: key})
		}
	}
	return entries
}

// declarers returns the owners whose files declared an item when they were last applied.
func (l *ledger) declarers(id ID) (owners []string) {
	for _, key := range l.claims[id] {
		if key.Type == recordNamed {
			owners = append(owners, key.Owner)
		}
	}
	slices.Sort(owners)
	return owners
}

func ledgerError(verb string, err error) error {
	if isDenial(err) {
		return &admin.Error{Kind: admin.Rejected, Code: kerr.TopicAuthorizationFailed.Message,
			Message: "not authorized to " + verb + " the topic " + LedgerTopic + ", which records ownership",
			Hint:    "a dry run needs READ on it; other runs also need WRITE, and the first one CREATE"}
	}
	return fmt.Errorf("cannot %s the topic %s: %w", verb, LedgerTopic, err)
}

func (c *Cluster) fetchLedger(ctx context.Context, l *ledger) error {
	m, err := c.metadata(ctx, []string{LedgerTopic})
	if err != nil {
		return err
	}
	if len(m.Topics) != 1 {
		return fmt.Errorf("the metadata has %d topics instead of 1", len(m.Topics))
	}
	t := m.Topics[0]
	if t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return nil
	}
	if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
		return err
	}
	i := slices.IndexFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == 0 && p.Leader >= 0 })
	if i < 0 {
		return kerr.LeaderNotAvailable
	}
	l.exists = true
	leader := c.Admin.Kafka.Broker(int(t.Partitions[i].Leader))
	// Unlike a fetch, ListOffsets fails while a new leader's high watermark is behind.
	start, err := ledgerOffset(ctx, leader, logread.LogStart)
	if err != nil {
		return err
	}
	end, err := ledgerOffset(ctx, leader, logread.LogEnd)
	if err != nil {
		return err
	}
	r := logread.Reader{Client: c.Admin.Kafka, Topic: LedgerTopic, ID: t.TopicID}
	r.Leaders = map[int32]int32{0: t.Partitions[i].Leader}
	return r.Read(ctx, []logread.Range{{From: start, To: end}}, logread.Options{}, func(records []*kgo.Record) error {
		l.load(records, clusterID(m))
		return nil
	})
}

func ledgerOffset(ctx context.Context, leader *kgo.Broker, timestamp int64) (int64, error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = timestamp
	q := kmsg.NewPtrListOffsetsRequest()
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: LedgerTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	a, err := q.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	if len(a.Topics) != 1 || len(a.Topics[0].Partitions) != 1 {
		return 0, errors.New("the ListOffsets response lacks the partition")
	}
	return a.Topics[0].Partitions[0].Offset, kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
}

// load adds records of the topic. It skips what it cannot parse.
func (l *ledger) load(records []*kgo.Record, cluster string) {
	for _, r := range records {
		var key recordKey
		if json.Unmarshal(r.Key, &key) != nil {
			continue
		}
		value := &record{}
		if json.Unmarshal(r.Value, value) == nil && value.Cluster == cluster {
			value.offset = *cmp.Or(value.Since, &r.Offset)
			l.records[key] = value
		} else {
			delete(l.records, key)
		}
	}
}

// createLedger overrides every broker default that could make the topic reject or lose records, since files can change those.
func (c *Cluster) createLedger(ctx context.Context, brokers int) error {
	const recentConfig = "max.decompressed.message.bytes"
	replicas := min(brokers, ledgerReplicas)
	configs := map[string]*string{
		"cleanup.policy": new("compact"), "segment.bytes": new("16777216"), "delete.retention.ms": new("86400000"),
		"max.message.bytes": new("1048588"), recentConfig: new("1048588"), "compression.type": new("producer"),
		"message.timestamp.type": new("LogAppendTime"), // exempt from the limits on timestamps
		"min.insync.replicas":    new(strconv.Itoa((replicas + 1) / 2)), "unclean.leader.election.enable": new("false"),
	}
	create := func(ctx context.Context) error {
		_, err := c.Admin.CreateTopics(ctx, []string{LedgerTopic}, 1, int16(replicas), configs, true)
		return err
	}
	err := c.retry(ctx, create)
	if refusal, ok := errors.AsType[admin.TopicError](err); ok && strings.Contains(refusal.Detail, recentConfig) { // Kafka has it since 4.4
		delete(configs, recentConfig)
		err = c.retry(ctx, create)
	}
	if err != nil {
		return ledgerError("create", err)
	}
	return nil
}

// writeLedger appends entries in their order.
func (c *Cluster) writeLedger(ctx context.Context, cluster string, entries []entry) error {
	var batch []*kgo.Record
	size := 0
	for i, e := range entries {
		r := &kgo.Record{}
		r.Key, _ = json.Marshal(e.key) // strings cannot fail
		if e.value != nil {
			e.value.Cluster = cluster
			r.Value, _ = json.Marshal(e.value)
		}
		batch = append(batch, r)
		size += len(r.Key) + len(r.Value)
		if size < ledgerBatchBytes && i < len(entries)-1 {
			continue
		}
		err := c.retry(ctx, func(ctx context.Context) error {
			_, err := c.Admin.ProduceBatch(ctx, LedgerTopic, 0, batch...)
			return err
		})
		if err != nil {
			return ledgerError("write", err)
		}
		batch, size = nil, 0
	}
	return nil
}
