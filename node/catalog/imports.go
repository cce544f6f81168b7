package catalog

import (
	"fmt"
	"math"
	"slices"

	"millrace/net/wire"
)

// Import says that a topic takes its records from another cluster or from a backup, or did so. The leaders of its partitions
// follow it.
type Import struct {
	// Number is the index of the command that began or ended the import, or a fence.
	Number uint64
	// Active topics refuse the writes of clients.
	Active bool
	Kind   ImportKind
	// Mirror is the name of the mirror, and Source the topic's ID in the source cluster, if that has IDs.
	Mirror string
	Source ID
	// MayTruncate permits each partition to drop the records that the source lacks, until it has once matched the source.
	MayTruncate bool
	// Owner is zero until SetOwner.
	Owner Ownership
}

// ImportKind says where the records of an Import come from.
type ImportKind int8

// The kinds of imports.
const (
	// Mirrored topics copy a topic of another cluster.
	Mirrored ImportKind = iota
	// Restored topics are loaded from a backup. They are hidden among the deleted topics until that is complete.
	Restored
	// Truncated topics keep what a mirror has removed from the topic Import.Source.
	Truncated
)

// BeginImport makes a topic read-only, or restarts its import. It creates the topic if Topic has partitions.
type BeginImport struct {
	Topic CreateTopic
	// Import is the new state. Its Number must be that of the current one, or 0 if there is none.
	Import Import
	// Base is as in RaiseEpochs.
	Base int32
	// Owner is a document that must still have a version, unless the key is empty.
	Owner        string
	OwnerVersion uint64
}

// RaiseEpochs raises the epoch base of each partition of an importing topic to at least Base.
type RaiseEpochs struct {
	Topic ID
	Base  int32
}

// EndImports makes importing topics writable and visible. It is atomic with the change of a document, unless its key is empty.
type EndImports struct {
	Topics []ID
	// Mirror, if not empty, adds all topics that this mirror copies, also one that it has created a moment ago.
	Mirror string
	// Stride is added to their epoch bases, so that new records have epochs that the source does not use.
	Stride int32
	// SchemasLost records a SchemaLoss if SchemasTopic is among them.
	SchemasLost bool
	Document    SetDocument
}

// EndRestore is EndImports that also sets millrace.retention.paused on some of the topics, before retention can see them.
// It needs feature level 7.
type EndRestore struct {
	EndImports
	PauseRetention []ID
}

// TruncatePartition starts a reassignment of an importing partition to the same brokers, which leaves out its last records.
type TruncatePartition struct {
	ID PartitionID
	// Import and Moved must still be the number of the import and Partition.Moved.
	Import, Moved uint64
	Begun         int64
	Truncation    Truncation
}

// Truncation is where a reassignment ends a partition, with the transactions that are open there.
type Truncation struct {
	End  int64
	Open []OpenTransaction
}

// OpenTransaction is a transaction without a marker.
type OpenTransaction struct {
	ProducerID int64
	Epoch      int16
	First      int64
}

// MaxEpochBase is the highest epoch base that an import sets. It leaves space for a failover and a few reassignments.
const MaxEpochBase = math.MaxInt32 - 64*EpochStride

// Importing returns the active import of a topic, or nil.
func (i *Image) Importing(topic ID) *Import {
	if x, ok := i.Imports.Get(topic); ok && x.Active {
		return x
	}
	return nil
}

// ReadOnly returns why clients cannot write to a topic, or "".
func (i *Image) ReadOnly(t *Topic) string {
	switch x := i.Importing(t.ID); {
	case x == nil:
		return ""
	case x.Kind == Mirrored:
		return fmt.Sprintf("Topic '%s' is a read-only mirror: write to its source, or run `millrace mirror failover %s`.", t.Name, x.Mirror)
	case x.Kind == Truncated:
		return fmt.Sprintf("Topic '%s' is read-only: it keeps the records that mirror %s has truncated.", t.Name, x.Mirror)
	}
	return fmt.Sprintf("Topic '%s' is being restored from a backup.", t.Name)
}

func (c BeginImport) apply(i *Image) Result {
	id := c.Topic.ID
	was, ok := i.Imports.Get(id)
	importChanged := ok && was.Number != c.Import.Number
	ownerChanged := c.Owner != "" && i.Document(c.Owner, new(struct{})) != c.OwnerVersion
	if importChanged || ownerChanged {
		return refuse(Conflict, "the mirror or the topic was changed concurrently")
	}
	if c.Topic.Partitions > 0 {
		if result := i.createTopic(c.Topic); result.Error != wire.ErrNone {
			return result
		}
		i.beginUse(id, false) // its records have a history elsewhere
	}
	t, ok := i.TopicByID(id)
	if !ok {
		return refuse(wire.ErrUnknownTopicId, "There is no topic with id %s.", id)
	}
	c.Import.Number, c.Import.Active, c.Import.Owner = i.Index, true, Ownership{}
	if was := i.Importing(id); was != nil {
		c.Import.Owner = was.Owner
	}
	i.Imports = i.Imports.Set(id, &c.Import)
	if c.Import.Kind == Restored {
		i.unlistTopic(t)
		i.Deleted = i.Deleted.Set(id, &DeletedTopic{Topic: t, Number: i.Index, Until: NoExpiry})
		i.setFormerNames(id, []string{t.Name})
	}
	return RaiseEpochs{id, c.Base}.apply(i)
}

func (c RaiseEpochs) apply(i *Image) Result {
	switch {
	case i.Importing(c.Topic) == nil:
		return refuse(Conflict, "the topic is not importing records")
	case c.Base > MaxEpochBase:
		return refuse(wire.ErrInvalidRequest, "the source's leader epoch is too close to the protocol's limit of %d", math.MaxInt32)
	}
	i.rebase(c.Topic, func(base int32) int32 { return max(base, c.Base) })
	return Result{}
}

// rebase changes the epoch bases of a topic.
func (i *Image) rebase(topic ID, change func(base int32) int32) {
	t, _ := i.StoredTopic(topic)
	e := edit{image: i}
	for index := range t.Partitions {
		p := e.partition(PartitionID{topic, int32(index)})
		p.Base, p.Unborn = change(p.Base), false
	}
	e.done()
}

func (c EndImports) apply(i *Image) Result {
	topics := slices.Clip(c.Topics)
	for id, x := range i.Imports.All {
		if x.Kind == Mirrored && x.Mirror == c.Mirror {
			topics = append(topics, id)
		}
	}
	for _, id := range topics {
		was := i.Importing(id)
		if was == nil {
			continue
		}
		t, _ := i.StoredTopic(id)
		for index := range t.Partitions {
			if m, ok := i.Moves.Get(PartitionID{id, int32(index)}); ok && m.Truncation != nil && !m.Decided {
				i.endMove(m.ID) // it would drop the records that clients write from now on
			}
		}
		i.Imports = i.Imports.Set(id, &Import{Number: i.Index, Kind: was.Kind, Mirror: was.Mirror})
		i.rebase(id, func(base int32) int32 { return base + min(c.Stride, max(math.MaxInt32-EpochStride-max(base, 0), 0)) })
		if d, hidden := i.Deleted.Get(id); hidden && was.Kind == Restored {
			if result := i.undeleteTopic(UndeleteTopic{Deletion{id, d.Number}, t.Name}); result.Error != wire.ErrNone {
				return result
			}
		}
		if c.SchemasLost {
			i.acceptSchemaLoss(t, i.Index)
		}
	}
	if c.Document.Key == "" {
		return Result{}
	}
	return c.Document.apply(i)
}

func (c EndRestore) apply(i *Image) Result {
	result := c.EndImports.apply(i)
	for _, id := range c.PauseRetention {
		if t, ok := i.TopicByID(id); ok && result.Error == wire.ErrNone {
			pause := []ConfigChange{{Name: retentionPaused, Value: "true"}}
			result = i.setConfigs(SetConfigs{Type: ResourceTopic, Name: t.Name, Changes: pause})
		}
	}
	return result
}

func (c TruncatePartition) apply(i *Image) Result {
	t, p, ok := i.Partition(c.ID)
	x := i.Importing(c.ID.Topic)
	if !ok || x == nil || x.Number != c.Import || p.Moved != c.Moved {
		return refuse(Conflict, "the partition was changed concurrently")
	}
	if _, moving := i.Moves.Get(c.ID); moving {
		return refuse(wire.ErrReassignmentInProgress, "the partition is being reassigned")
	}
	if result := i.CheckReplicas(p.Replicas); result.Error != wire.ErrNone {
		return result
	}
	placer := i.newPlacer(nil)
	placer.avoid = p.Shard
	i.Moves = i.Moves.Set(c.ID, &Move{
		ID: c.ID, Number: i.Index, From: p.Shard, To: placer.put(t, p.Replicas), Replicas: p.Replicas, Was: p.Replicas, Begun: c.Begun,
		Reason: fmt.Sprintf("mirror %s truncates it at offset %d", x.Mirror, c.Truncation.End), Truncation: &c.Truncation,
	})
	return Result{}
}

// restoring reports whether a topic of a name is being restored. Clients must not take the name meanwhile.
func (i *Image) restoring(name string) bool {
	return slices.ContainsFunc(i.FormerlyNamed(name), func(t *Topic) bool {
		x := i.Importing(t.ID)
		return x != nil && x.Kind == Restored
	})
}
