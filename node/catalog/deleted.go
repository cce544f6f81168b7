package catalog

import (
	"math"
	"slices"
	"strings"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// ProtectionConfig is the topic config that, if true, makes the catalog reject the topic's deletion.
const ProtectionConfig = "millrace.deletion.protection"

// NoExpiry is the Until of a deleted topic that only an operator purges.
const NoExpiry = math.MaxInt64

// DeletedTopic is a topic that clients no longer see, but whose partitions are still stored and replicated.
type DeletedTopic struct {
	Topic *Topic
	// Number is the index of the command that deleted it. It keeps a late command from acting on a later deletion.
	Number uint64
	// At is the time of the deletion, and Until the time from which the controller purges the topic, in Unix milliseconds.
	At, Until int64
}

// formerNames are the names under which a stored topic was deleted, other than the one that clients see now. Transactions
// name their partitions by topic name, so one that was open at the deletion still refers to a former name.
type formerNames struct{ names []string }

// SoftDeleteTopic is DeleteTopic, except that the topic becomes a DeletedTopic.
type SoftDeleteTopic struct {
	DeleteTopic
	At, Until int64
}

// Deletion identifies one deletion of a topic.
type Deletion struct {
	ID     ID
	Number uint64
}

// UndeleteTopic makes a deleted topic visible again, with its ID, under a name that must be free.
type UndeleteTopic struct {
	Deletion
	Name string
}

// PurgeTopic removes a deleted topic and its data.
type PurgeTopic struct{ Deletion }

// StoredTopics yields the topics whose partitions the brokers store: those that clients see, then the deleted ones.
func (i *Image) StoredTopics(yield func(*Topic) bool) {
	for _, t := range i.Topics.All {
		if !yield(t) {
			return
		}
	}
	for _, d := range i.Deleted.All {
		if !yield(d.Topic) {
			return
		}
	}
}

// StoredTopic is TopicByID, but also finds a deleted topic.
func (i *Image) StoredTopic(id [16]byte) (*Topic, bool) {
	if t, ok := i.TopicByID(id); ok {
		return t, true
	}
	if d, ok := i.Deleted.Get(id); ok {
		return d.Topic, true
	}
	return nil, false
}

// Label returns the name of a stored topic for a message to an operator.
func (i *Image) Label(t *Topic) string {
	if _, deleted := i.Deleted.Get(t.ID); deleted {
		return t.Name + " (deleted)"
	}
	return t.Name
}

// FormerlyNamed returns the stored topics that were deleted under a name and do not have it now.
func (i *Image) FormerlyNamed(name string) []*Topic {
	if i.byFormer.Len() == 0 {
		return nil
	}
	var all []*Topic
	prefix := name + "/"
	i.byFormer.From(ordered.String(prefix), func(key ordered.String, id ID) bool {
		if !strings.HasPrefix(string(key), prefix) {
			return false
		}
		t, _ := i.StoredTopic(id)
		all = append(all, t)
		return true
	})
	return all
}

// HasFormerNames reports whether a topic is deleted, or was restored under another name.
func (i *Image) HasFormerNames(id ID) bool {
	_, ok := i.former.Get(id)
	return ok
}

// formerNamesOf returns a copy of a topic's former names.
func (i *Image) formerNamesOf(id ID) []string {
	if f, ok := i.former.Get(id); ok {
		return slices.Clone(f.names)
	}
	return nil
}

func (i *Image) setFormerNames(id ID, names []string) {
	key := func(name string) ordered.String { return ordered.String(name + "/" + id.String()) }
	for _, name := range i.formerNamesOf(id) {
		i.byFormer = i.byFormer.Delete(key(name))
	}
	for _, name := range names {
		i.byFormer = i.byFormer.Set(key(name), id)
	}
	i.former = i.former.Delete(id)
	if len(names) > 0 {
		i.former = i.former.Set(id, &formerNames{names})
	}
}

func (i *Image) softDeleteTopic(c SoftDeleteTopic) Result {
	result := i.hideTopic(c.DeleteTopic)
	if result.Error != wire.ErrNone {
		return result
	}
	t := result.Topic
	i.Deleted = i.Deleted.Set(t.ID, &DeletedTopic{Topic: t, Number: i.Index, At: c.At, Until: c.Until})
	i.setFormerNames(t.ID, append(i.formerNamesOf(t.ID), t.Name))
	for n := range t.Partitions { // nobody could list or cancel these any more
		if m, ok := i.Moves.Get(PartitionID{t.ID, int32(n)}); ok && Cancellable(i, m) {
			i.endMove(m.ID)
		}
	}
	return result
}

// takeDeleted removes a topic from the deleted ones.
func (i *Image) takeDeleted(c Deletion) Result {
	d, ok := i.Deleted.Get(c.ID)
	if !ok || d.Number != c.Number {
		return refuse(wire.ErrUnknownTopicId, "The deleted topic with id %s was restored or purged in the meantime.", c.ID)
	}
	i.Deleted = i.Deleted.Delete(c.ID)
	return Result{Topic: d.Topic}
}

func (i *Image) undeleteTopic(c UndeleteTopic) Result {
	if x := i.Importing(c.ID); x != nil && x.Kind == Restored && i.Level() >= level.Seven {
		return refuse(wire.ErrPolicyViolation, "The topic is only partly restored from a backup: run `millrace recover bucket` again.")
	}
	result := i.takeDeleted(c.Deletion)
	if result.Error != wire.ErrNone {
		return result
	}
	if taken := i.checkNameFree(c.Name); taken.Error != wire.ErrNone {
		return taken
	}
	t := *result.Topic
	t.Name = c.Name
	i.setTopic(&t)
	i.setFormerNames(t.ID, slices.DeleteFunc(i.formerNamesOf(t.ID), func(name string) bool { return name == c.Name }))
	return Result{Topic: &t}
}

func (i *Image) purgeTopic(c PurgeTopic) Result {
	result := i.takeDeleted(c.Deletion)
	if result.Error == wire.ErrNone {
		i.releaseTopic(result.Topic)
	}
	return result
}

func (SoftDeleteTopic) kind() byte { return kindSoftDeleteTopic }
func (UndeleteTopic) kind() byte   { return kindUndeleteTopic }
func (PurgeTopic) kind() byte      { return kindPurgeTopic }

func (c SoftDeleteTopic) put(w *writer) {
	c.DeleteTopic.put(w)
	w.int(c.At)
	w.int(c.Until)
}

func (c Deletion) put(w *writer) {
	w.id(c.ID)
	w.uint(c.Number)
}

func (c UndeleteTopic) put(w *writer) {
	c.Deletion.put(w)
	w.string(c.Name)
}

// getDeletionCommand reads a SoftDeleteTopic, an UndeleteTopic or a PurgeTopic.
func getDeletionCommand(kind byte, r *reader) Command {
	if kind == kindSoftDeleteTopic {
		return SoftDeleteTopic{ID: r.ID(), Name: r.string(), At: r.Signed(), Until: r.Signed()}
	}
	d := Deletion{ID: r.ID(), Number: r.Unsigned()}
	if kind == kindUndeleteTopic {
		return UndeleteTopic{Deletion: d, Name: r.string()}
	}
	return PurgeTopic{d}
}

// deletionRecords emits the records of deleted topics and former names that differ between two images.
func deletionRecords(before, after *Image, emit func(key string, absent bool, put func(*writer))) {
	ordered.Diff(before.Deleted, after.Deleted, func(id ID, _, is **DeletedTopic) {
		emit("deleted/"+id.String(), is == nil, func(w *writer) {
			d := *is
			d.Topic.put(w)
			w.uint(d.Number)
			w.int(d.At)
			w.int(d.Until)
		})
	})
	ordered.Diff(before.former, after.former, func(id ID, _, is **formerNames) {
		emit("former/"+id.String(), is == nil, func(w *writer) {
			w.id(id)
			putList(w, (*is).names, (*writer).string)
		})
	})
}

// restoreDeletion is the inverse of deletionRecords for one record.
func (i *Image) restoreDeletion(kind string, r *reader, version byte) {
	if kind == "former" {
		i.setFormerNames(r.ID(), getList(r, (*reader).string))
		return
	}
	d := &DeletedTopic{Topic: getTopic(r, version), Number: r.Unsigned(), At: r.Signed(), Until: r.Signed()}
	i.Deleted = i.Deleted.Set(d.Topic.ID, d)
}
