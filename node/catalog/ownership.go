package catalog

import (
	"millrace/net/wire"
)

// Ownership says which cluster takes the writes of a topic that exists in several clusters.
type Ownership struct {
	// Cluster is the owner's ID, and Since the time of the record in Unix milliseconds.
	Cluster string
	Since   int64
	// Failovers counts the changes of owner. Of two clusters, the one with the higher count has the newer history.
	Failovers uint64
	// Millrace means that the owner of a mirrored topic has Millrace's own topic configs.
	Millrace bool
	// Fenced topics refuse producers without being mirrors. Attempt orders the fences of one Cluster.
	Fenced  bool
	Attempt uint64
}

// SetOwner records the owner of a topic. It needs feature level 7.
type SetOwner struct {
	Topic ID
	Owner Ownership
}

// ImportOf returns a topic's import, active or not. It is zero if there never was one.
func (i *Image) ImportOf(topic ID) Import {
	if x, ok := i.Imports.Get(topic); ok {
		return *x
	}
	return Import{}
}

func (c SetOwner) apply(i *Image) Result {
	if _, ok := i.StoredTopic(c.Topic); !ok {
		return refuse(wire.ErrUnknownTopicId, "There is no topic with id %s.", c.Topic)
	}
	x := i.ImportOf(c.Topic)
	switch {
	case x.Active && (c.Owner.Fenced || c.Owner.Cluster == i.ClusterID):
		return refuse(Conflict, "the topic is importing records")
	case x.Owner.Fenced && !c.Owner.Fenced && c.Owner.Attempt < x.Owner.Attempt:
		return refuse(Conflict, "the topic was fenced again")
	case x.Owner.Fenced && c.Owner.Fenced:
		c.Owner.Attempt = max(c.Owner.Attempt, x.Owner.Attempt)
	case x.Owner.Fenced != c.Owner.Fenced:
		x.Number = i.Index
	}
	x.Owner = c.Owner
	i.Imports = i.Imports.Set(c.Topic, &x)
	return Result{}
}

func (SetOwner) kind() byte { return kindSetOwner }

func (c SetOwner) put(w *writer) {
	w.id(c.Topic)
	c.Owner.put(w)
}

func (o Ownership) put(w *writer) {
	w.string(o.Cluster)
	w.int(o.Since)
	w.uint(o.Failovers)
	w.bool(o.Millrace)
	w.bool(o.Fenced)
	w.uint(o.Attempt)
}

func getOwnership(r *reader) Ownership {
	return Ownership{r.string(), r.Signed(), r.Unsigned(), r.bool(), r.bool(), r.Unsigned()}
}

// getImportRecord reads an import of a checkpoint, which ends with its owner if it has one.
func getImportRecord(r *reader) *Import {
	x := getImport(r)
	if len(r.Left) > 0 {
		x.Owner = getOwnership(r)
	}
	return x
}
