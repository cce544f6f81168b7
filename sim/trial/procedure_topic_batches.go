package trial

import (
	"cmp"
	"fmt"

	"millrace/net/wire"
)

// changeTopicsTogether creates, grows and deletes several topics in one request each (O14). The creation and the deletion
// include a topic that only the controller rejects.
func changeTopicsTogether(r *round) {
	names := []string{r.name, r.name + "-b", r.name + "-c", r.name + "-d"}
	rejected := r.name + "-rejected"
	ids := createTogether(r, names, rejected)
	written := r.write("after the creation", r.records(2)...)

	grow := &wire.CreatePartitionsRequest{TimeoutMs: 4000, Topics: []wire.CreatePartitionsRequestTopic{
		{Name: names[1], Count: 2}, {Name: names[2], Count: 2},
	}}
	r.change("add partitions", func() error {
		return request(r.c, r.c.Any(), grow, func(a *wire.CreatePartitionsResponse) error {
			return cmp.Or(a.Results[0].ErrorCode.Err(), a.Results[1].ErrorCode.Err())
		})
	})
	remove := &wire.DeleteTopicsRequest{TimeoutMs: 4000, Topics: []wire.DeleteTopicsRequestDeleteTopicState{
		{Name: &names[1]}, {Name: &rejected}, {Name: &names[3]},
	}}
	r.change("delete", func() error {
		return request(r.c, r.c.Any(), remove, func(a *wire.DeleteTopicsResponse) error {
			return cmp.Or(a.Responses[0].ErrorCode.Err(), a.Responses[2].ErrorCode.Err(),
				mustRefuse(a.Responses[1].ErrorCode.Err(), wire.ErrUnknownTopicOrPartition))
		})
	})
	delete(ids, names[1])
	delete(ids, names[3])
	r.checkNowAndLater(func() {
		for _, name := range append(names, rejected) {
			expectTopicID(r, name, ids[name])
		}
		query(r, &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{Name: &names[2]}}}, func(a *wire.MetadataResponse) error {
			return differs("partitions", len(a.Topics[0].Partitions), 2)
		})
		r.expectRecords(r.name, written)
	})
}

// createTogether returns the ids of the new topics.
func createTogether(r *round, names []string, rejected string) map[string]wire.UUID {
	q := &wire.CreateTopicsRequest{TimeoutMs: 4000}
	at := int(r.d.Below(int64(len(names))))
	for i, name := range names {
		q.Topics = append(q.Topics, wire.CreateTopicsRequestCreatableTopic{
			Name: name, NumPartitions: 1, ReplicationFactor: r.t.plan.workloadReplicas(),
		})
		if i == at {
			q.Topics = append(q.Topics, wire.CreateTopicsRequestCreatableTopic{Name: rejected, NumPartitions: 1, ReplicationFactor: 30_000})
		}
	}
	ids := map[string]wire.UUID{}
	r.change("create", func() error {
		return request(r.c, r.c.Any(), q, func(a *wire.CreateTopicsResponse) error {
			for _, t := range a.Topics {
				err := t.ErrorCode.Err()
				if t.Name == rejected {
					err = mustRefuse(err, wire.ErrInvalidReplicationFactor)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", t.Name, err)
				}
				ids[t.Name] = t.TopicId
			}
			return mustEqual("results", len(ids), len(q.Topics))
		})
	})
	return ids
}
