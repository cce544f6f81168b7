package catalog

import (
	"slices"
	"strings"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// MaxPartitions limits the partitions of one topic, so that a command stays small.
const MaxPartitions = 100_000

func (i *Image) createTopic(c CreateTopic) Result {
	if t, ok := i.Topic(c.Name); ok && t.ID == c.ID && c.ID != (ID{}) { // an earlier try, whose answer was lost
		return Result{Topic: t}
	}
	if taken := i.checkNameFree(c.Name); taken.Error != wire.ErrNone {
		return taken
	}
	if i.restoring(c.Name) {
		return refuse(wire.ErrTopicAlreadyExists, "Topic '%s' is being restored from a backup.", c.Name)
	}
	if _, ok := i.StoredTopic(c.ID); ok || c.ID == (ID{}) {
		return refuse(wire.ErrInvalidRequest, "topic ID %s is already in use", c.ID)
	}
	count := int(c.Partitions)
	if len(c.Assignments) > 0 {
		count = len(c.Assignments)
	}
	t := &Topic{ID: c.ID, Name: c.Name, Configs: c.Configs, Grows: c.Grows, Assigned: len(c.Assignments) > 0 && i.Level() >= level.Six}
	partitions, result := i.place(&Topic{Name: c.Name, Configs: c.Configs}, count, int(c.Replication), c.Assignments)
	if result.Error != wire.ErrNone {
		return result
	}
	t.Partitions = partitions
	i.setTopic(t)
	i.beginUse(t.ID, true)
	return Result{Topic: t}
}

// checkNameFree rejects a name that a topic has, or that collides with one. Deleted topics do not hold their names.
func (i *Image) checkNameFree(name string) Result {
	if _, ok := i.Topic(name); ok {
		return refuse(wire.ErrTopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if other, ok := i.byMetric.Get(metricName(name)); ok {
		return refuse(wire.ErrInvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other.Name)
	}
	return Result{}
}

func (i *Image) createPartitions(c CreatePartitions) Result {
	was, ok := i.Topic(c.Name)
	if !ok {
		return refuse(wire.ErrUnknownTopicOrPartition, "There is no topic '%s'.", c.Name)
	}
	have := len(was.Partitions)
	if int(c.Count) <= have {
		return refuse(wire.ErrInvalidPartitions,
			"The topic %s currently has %d partition(s); %d would not be an increase.", c.Name, have, c.Count)
	}
	if n := len(c.Assignments); n > 0 && n != int(c.Count)-have {
		return refuse(wire.ErrInvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", int(c.Count)-have, n)
	}
	replication := max(len(was.Partitions[0].Replicas), int(was.Partitions[0].Wants))
	partitions, result := i.place(was, int(c.Count)-have, replication, c.Assignments)
	if result.Error != wire.ErrNone {
		return result
	}
	t := *was
	t.Partitions = partitions
	i.setTopic(&t)
	return Result{Topic: &t}
}

func (i *Image) deleteTopic(c DeleteTopic) Result {
	result := i.hideTopic(c)
	if result.Error == wire.ErrNone {
		i.releaseTopic(result.Topic)
	}
	return result
}

// hideTopic removes a topic from the view of clients, unless it is protected.
func (i *Image) hideTopic(c DeleteTopic) Result {
	t, ok := i.TopicByID(c.ID)
	if c.ID == (ID{}) {
		t, ok = i.Topic(c.Name)
	}
	switch {
	case !ok && c.ID != (ID{}):
		return refuse(wire.ErrUnknownTopicId, "There is no topic with id %s.", c.ID)
	case !ok:
		return refuse(wire.ErrUnknownTopicOrPartition, "There is no topic '%s'.", c.Name)
	}
	if protected, _ := t.Configs.Get(ProtectionConfig); protected == "true" {
		return refuse(wire.ErrPolicyViolation, "Topic '%s' is protected from deletion: set %s=false first.", t.Name, ProtectionConfig)
	}
	i.unlistTopic(t)
	return Result{Topic: t}
}

func (i *Image) unlistTopic(t *Topic) {
	i.Topics = i.Topics.Delete(ordered.String(t.Name))
	i.byID = i.byID.Delete(t.ID)
	i.byMetric = i.byMetric.Delete(metricName(t.Name))
	i.recordDeletion(t.Name)
}

// releaseTopic takes the partitions of a removed topic out of their shards.
func (i *Image) releaseTopic(t *Topic) {
	for n, p := range t.Partitions {
		i.addLoad(p.Shard, -1)
		i.endMove(PartitionID{t.ID, int32(n)})
	}
	i.notePurged(t)
	i.recordPurge(t.ID)
	i.deleteUse(t.ID)
	i.setFormerNames(t.ID, nil)
	i.Imports = i.Imports.Delete(t.ID)
	i.Documents = i.Documents.Delete(ordered.String(TopicCutover + t.ID.String()))
}

// setTopic puts a topic into all maps that list it.
func (i *Image) setTopic(t *Topic) {
	if was, deleted := i.Deleted.Get(t.ID); deleted {
		d := *was
		d.Topic = t
		i.Deleted = i.Deleted.Set(t.ID, &d)
		return
	}
	i.Topics = i.Topics.Set(ordered.String(t.Name), t)
	i.byID = i.byID.Set(t.ID, t)
	i.byMetric = i.byMetric.Set(metricName(t.Name), t)
}

func metricName(topic string) ordered.String {
	return ordered.String(strings.ReplaceAll(topic, ".", "_"))
}

// addLoad changes the number of partitions of a shard.
func (i *Image) addLoad(shard uint64, d int32) {
	was, _ := i.Shard(shard)
	s := *was
	s.Partitions += d
	i.setShard(&s)
}

// place appends count new partitions to a topic's, on the replicas that assignments list or on chosen ones.
func (i *Image) place(t *Topic, count, replication int, assignments [][]int32) ([]*Partition, Result) {
	existing := t.Partitions
	if count < 1 {
		return nil, refuse(wire.ErrInvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if len(existing)+count > MaxPartitions {
		return nil, refuse(wire.ErrPolicyViolation, "Excessively large number of partitions per request.")
	}
	partitions := slices.Clip(existing)
	placer := i.newPlacer(existing)
	for n := range count {
		var replicas []int32
		var result Result
		if len(assignments) > 0 {
			if len(existing) == 0 {
				replication = len(assignments[0])
			}
			replicas, result = assignments[n], i.checkAssignment(assignments[n], replication)
		} else {
			replicas, result = placer.choose(replication)
		}
		if result.Error != wire.ErrNone {
			return nil, result
		}
		partitions = append(partitions, &Partition{Shard: placer.put(t, replicas), Replicas: replicas, Unborn: i.Level() >= level.Four})
	}
	return partitions, Result{}
}

// checkAssignment says whether a list of replicas is a set of registered brokers, as many as the partitions before have.
// The words are Kafka's.
func (i *Image) checkAssignment(replicas []int32, replication int) Result {
	if result := i.CheckReplicas(replicas); result.Error != wire.ErrNone {
		return result
	}
	if len(replicas) != replication {
		return refuse(wire.ErrInvalidReplicaAssignment, "The manual partition assignment includes a partition with %d replica(s), "+
			"but this is not consistent with previous partitions, which have %d replica(s).", len(replicas), replication)
	}
	if !slices.ContainsFunc(replicas, func(node int32) bool {
		b, _ := i.Broker(node)
		return !b.Fenced
	}) {
		return refuse(wire.ErrInvalidReplicaAssignment, "All brokers specified in the manual partition assignment are fenced.")
	}
	return Result{}
}
