package catalog

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/node/quota"
)

// Record is one keyed part of a checkpoint. A nil Value is a deletion.
type Record struct {
	Key   string
	Value []byte
}

// MaxRecordKey is the longest key of a Record, in bytes. A longer one would fail the WAL of every broker.
const MaxRecordKey = 1<<15 - 8

// boundedKey replaces the name in a key that is too long by its hash. Clients choose the names of users, quota entities
// and config resources, and those records repeat the name in their value.
func boundedKey(key string) string {
	if len(key) <= MaxRecordKey {
		return key
	}
	kind, _, _ := strings.Cut(key, "/")
	return fmt.Sprintf("%s/%x", kind, sha256.Sum256([]byte(key)))
}

// recordVersion is the version in which a cluster of some level has records of a kind; it begins the value. Older ones are
// still read.
func recordVersion(kind string, at level.Level) byte {
	if kind == "deleted" { // it begins with a topic's record
		kind = "topic"
	}
	switch {
	case kind == "topic" && at >= level.Six:
		return 3
	case kind == "topic" && at >= level.Five:
		return 2
	case kind == "move" && at >= level.Ten, kind == "reason" && at >= level.Ten:
		return 1
	case kind == "shard" && at >= level.Ten:
		return 3
	case kind == "shard" && at >= level.Eight:
		return 2
	case kind == "shard" && at >= level.Five:
		return 1
	case kind == "topic" && at >= level.Four:
		return 1
	case kind == "broker" && at >= level.Four:
		return 2
	case kind == "image" && at >= level.Three:
		return 3
	case kind == "image" && at >= level.Two:
		return 2
	case kind == "image", kind == "broker":
		return 1
	}
	return 0
}

// recordLevel is the level of the cluster from which on there are records of a kind.
func recordLevel(kind string) level.Level {
	switch kind {
	case "user", "token", "quota", "acl":
		return level.Three
	case "move", "gone", "reason":
		return level.Four
	case "deleted", "former", "document", "import":
		return level.Six
	case "use":
		return level.Thirteen
	}
	return level.One
}

var errUnknownKind = errors.New("record kind is unknown to this release")

// Records returns the difference between the checkpoints of two images. The checkpoint of Empty has no
// records, and a change to one topic is one record.
func Records(before, after *Image) []Record {
	var records []Record
	emit := func(key string, absent bool, put func(*writer)) {
		if absent {
			records = append(records, Record{Key: boundedKey(key)})
			return
		}
		w := &writer{at: after.Level()}
		kind, _, _ := strings.Cut(key, "/")
		w.byte(recordVersion(kind, after.Level()))
		put(w)
		records = append(records, Record{Key: boundedKey(key), Value: w.b})
	}
	if before.Index != after.Index {
		emit("image", false, after.putCounters)
	}
	ordered.Diff(before.byID, after.byID, func(id ID, was, is **Topic) {
		emit("topic/"+id.String(), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Brokers, after.Brokers, func(node ordered.Int, _, is **Broker) {
		emit(fmt.Sprintf("broker/%d", node), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Shards, after.Shards, func(id ordered.Int, _, is **Shard) {
		emit(fmt.Sprintf("shard/%d", id), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Resources, after.Resources, func(key ordered.String, _, is **Resource) {
		emit("config/"+string(key), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Features, after.Features, func(name ordered.String, _, is *int16) {
		emit("feature/"+string(name), is == nil, func(w *writer) { w.int(int64(*is)) })
	})
	ordered.Diff(before.Quotas, after.Quotas, func(entity quota.Entity, _, is **quota.Entry) {
		emit("quota/"+entity.String(), is == nil, func(w *writer) { putQuotas(w, *is) })
	})
	ordered.Diff(before.ACLs, after.ACLs, func(id ID, _, is **ACL) {
		emit("acl/"+id.String(), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Moves, after.Moves, func(id PartitionID, _, is **Move) {
		emit(fmt.Sprintf("move/%s/%d", id.Topic, id.Index), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Gone, after.Gone, func(id ID, _, is *int32) {
		emit("gone/"+id.String(), is == nil, func(w *writer) {
			w.id(id)
			w.int(int64(*is))
		})
	})
	ordered.Diff(before.Reasons, after.Reasons, func(number ordered.Int, _, is **Reason) {
		emit(fmt.Sprintf("reason/%d", number), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Tokens, after.Tokens, func(id ordered.String, _, is **Token) {
		emit("token/"+string(id), is == nil, func(w *writer) { (*is).put(w) })
	})
	ordered.Diff(before.Users, after.Users, func(name ordered.String, _, is **User) {
		emit("user/"+string(name), is == nil, func(w *writer) { (*is).put(w) })
	})
	deletionRecords(before, after, emit)
	importRecords(before, after, emit)
	useRecords(before, after, emit)
	return records
}

// Restore builds an image from all records of a checkpoint, in any order, as a release that supports the
// given level would.
func Restore(records []Record, knows level.Level) (*Image, error) {
	image := Empty()
	var topics []*Topic
	collect := func(t *Topic) { topics = append(topics, t) }
	for _, record := range records {
		if err := image.restore(record, knows, collect); err != nil {
			return nil, fmt.Errorf("catalog: restore checkpoint record %q: %w", record.Key, err)
		}
	}
	image.Topics = ordered.Build(topics, func(t *Topic) ordered.String { return ordered.String(t.Name) })
	image.byID = ordered.Build(topics, func(t *Topic) ID { return t.ID })
	image.byMetric = ordered.Build(topics, func(t *Topic) ordered.String { return metricName(t.Name) })
	return image, nil
}

// restore adds a record to the image, except that it passes a topic to addTopic.
func (i *Image) restore(record Record, knows level.Level, addTopic func(*Topic)) error {
	r := readerOf(record.Value)
	kind, name, _ := strings.Cut(record.Key, "/")
	version := r.Byte()
	if newest := recordVersion(kind, knows); version > newest && !r.Bad {
		return fmt.Errorf("record has version %d, but this release supports up to %d", version, newest)
	}
	if recordLevel(kind) > knows {
		return errUnknownKind
	}
	switch kind {
	case "image":
		i.getCounters(r, version)
	case "topic":
		addTopic(getTopic(r, version))
	case "deleted", "former":
		i.restoreDeletion(kind, r, version)
	case "broker":
		b := getBroker(r)
		if version >= 1 {
			b.Boots = r.Unsigned()
		}
		if version >= 2 {
			b.Machine, b.Peer = r.string(), r.string()
		}
		i.Brokers = i.Brokers.Set(ordered.Int(b.Node), b)
	case "shard":
		i.setShard(getShardRecord(r, version))
	case "config":
		c := &Resource{Type: ResourceType(r.int8()), Name: r.string(), Configs: r.configs()}
		i.Resources = i.Resources.Set(ResourceKey(c.Type, c.Name), c)
	case "document":
		i.setDocument(name, &Document{r.Unsigned(), []byte(r.string())})
	case "import":
		i.Imports = i.Imports.Set(r.ID(), getImportRecord(r))
	case "use":
		i.restoreUse(r)
	case "feature":
		i.Features = i.Features.Set(ordered.String(name), r.int16())
	case "quota":
		e := getQuotas(r)
		i.Quotas = i.Quotas.Set(e.Entity, e)
	case "acl":
		i.addACL(getACL(r))
	case "token":
		t := getToken(r)
		i.Tokens = i.Tokens.Set(ordered.String(t.ID), t)
	case "gone":
		id := r.ID()
		i.Gone = i.Gone.Set(id, r.Int32())
	case "move":
		m := getMove(r, version)
		i.Moves = i.Moves.Set(m.ID, m)
	case "reason":
		reason := getReason(r, version)
		i.Reasons = i.Reasons.Set(ordered.Int(reason.Number), reason)
	case "user":
		u := getUser(r)
		i.Users = i.Users.Set(ordered.String(u.Name), u)
	default:
		return errUnknownKind
	}
	return r.done(kind)
}

func getShardRecord(r *reader, version byte) *Shard {
	s := getShard(r)
	if version >= 1 {
		s.Fence = getFence(r, version >= 3)
	}
	if version >= 2 {
		s.Route = getRoute(r)
	}
	if version >= 3 {
		s.Grant = getGrant(r)
	}
	return s
}

func (i *Image) putCounters(w *writer) {
	w.uint(i.Index)
	w.string(i.ClusterID)
	w.int(i.NextProducerID)
	w.uint(i.NextShard)
	w.uint(i.NextReplica)
	putList(w, i.Controllers, putMember)
	if i.Level() >= level.Two {
		w.uint(i.Generation)
	}
	if i.Level() >= level.Three {
		w.uint(i.Access)
		w.b = append(w.b, i.LoginSecret[:]...)
	}
}

func (i *Image) getCounters(r *reader, version byte) {
	i.Index, i.ClusterID, i.NextProducerID = r.Unsigned(), r.string(), r.Signed()
	i.NextShard, i.NextReplica = r.Unsigned(), r.Unsigned()
	if version >= 1 {
		i.Controllers = getList(r, getMember)
	}
	if version >= 2 {
		i.Generation = r.Unsigned()
	}
	if version >= 3 {
		i.Access, i.LoginSecret = r.Unsigned(), r.secret()
	}
}

// usualPartitionBytes is the encoded size of a reassigned partition with three replicas.
const usualPartitionBytes = 16

func (t *Topic) put(w *writer) {
	w.id(t.ID)
	w.string(t.Name)
	w.b = slices.Grow(w.b, len(t.Partitions)*usualPartitionBytes)
	putList(w, t.Partitions, func(w *writer, p *Partition) {
		w.uint(p.Shard)
		w.nodes(p.Replicas)
		if w.at >= level.Four {
			w.int(int64(p.Base))
			w.uint(p.Moved)
			w.bool(p.Unborn)
		}
		if w.at >= level.Five {
			w.int(int64(p.Wants))
		}
	})
	w.configs(t.Configs)
	if w.at >= level.Four {
		w.bool(t.Grows)
	}
	if w.at >= level.Six {
		w.bool(t.Assigned)
	}
}

// getTopic reads a topic; version is that of its record.
func getTopic(r *reader, version byte) *Topic {
	t := &Topic{ID: r.ID(), Name: r.string()}
	t.Partitions = getList(r, func(r *reader) *Partition {
		p := &Partition{Shard: r.Unsigned(), Replicas: r.nodes()}
		if version >= 1 {
			p.Base, p.Moved, p.Unborn = r.Int32(), r.Unsigned(), r.bool()
		}
		if version >= 2 {
			p.Wants = r.Int32()
		}
		return p
	})
	t.Configs = r.configs()
	t.Grows = version >= 1 && r.bool()
	t.Assigned = version >= 3 && r.bool()
	return t
}

func (b *Broker) put(w *writer) {
	RegisterBroker{
		Node: b.Node, Incarnation: b.Incarnation, Directory: b.Directory, Rack: b.Rack, Listeners: b.Listeners, Lanes: b.Lanes,
	}.putOldest(w)
	w.int(b.Epoch)
	w.bool(b.Fenced)
	w.uint(b.Boots)
	if w.at >= level.Four {
		w.string(b.Machine)
		w.string(b.Peer)
	}
}

func getBroker(r *reader) *Broker {
	c := getRegisterBroker(r)
	return &Broker{
		Node: c.Node, Incarnation: c.Incarnation, Directory: c.Directory, Rack: c.Rack, Listeners: c.Listeners, Lanes: c.Lanes,
		Epoch: r.Signed(), Fenced: r.bool(),
	}
}

func (s *Shard) put(w *writer) {
	w.uint(s.ID)
	w.int(int64(s.Preferred))
	w.int(int64(s.Partitions))
	putList(w, s.Members, putMember)
	if w.at >= level.Five {
		putFence(w, s.Fence)
	}
	if w.at >= level.Eight {
		w.byte(byte(s.Route))
	}
	if w.at >= level.Ten {
		s.Grant.put(w)
	}
}

func putMember(w *writer, m Member) {
	w.int(int64(m.Node))
	w.id(m.Directory)
	w.uint(m.Replica)
	w.uint(uint64(m.Generation))
}

func getMember(r *reader) Member {
	return Member{Node: r.Int32(), Directory: r.ID(), Replica: r.Unsigned(), Generation: uint32(r.Unsigned())}
}

func getShard(r *reader) *Shard {
	return &Shard{
		ID: r.Unsigned(), Preferred: r.Int32(), Partitions: r.Int32(),
		Members: getList(r, getMember),
	}
}

func (c *Resource) put(w *writer) {
	w.int(int64(c.Type))
	w.string(c.Name)
	w.configs(c.Configs)
}
