package cleaning

import (
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// compactionHolds returns the readers for which the compaction of a partition waits. Every replica applies them,
// because each compacts by itself, and may become the leader from which they read.
func (o *Options) compactionHolds(
	image *catalog.Image, in *shard.Shard, id partition.ID, settings *shard.Settings,
) (holds []partition.Hold) {
	if settings.TableHoldBytes > 0 && !o.spaceLow() {
		holds = append(holds, partition.Hold{
			From: tableOffset(image, id), Bytes: settings.TableHoldBytes, Reason: "the topic's table lacks its records",
		})
	}
	if o.RetentionHold == nil {
		return holds
	}
	for group, q := range in.Queues(id).All {
		if bytes := o.RetentionHold(image, group, id.Topic); bytes > 0 {
			holds = append(holds, partition.Hold{
				Group: group, From: q.Start, Bytes: bytes, Reason: "a share group has not finished its records",
			})
		}
	}
	return holds
}

// Holds returns the readers for which the compaction of a local partition waits, by the local metadata.
func (c *Cleaner) Holds(in *shard.Shard, id partition.ID) []partition.Hold {
	policy := c.policies.Local()
	settings, _ := c.o.settingsUnder(policy, id.Topic)
	return c.o.compactionHolds(policy.Image, in, id, &settings)
}
