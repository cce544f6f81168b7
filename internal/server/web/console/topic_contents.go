package console

import (
	"context"
	"sync"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
	"millrace/node"
	"millrace/node/config"
)

// topicContents is what a topic holds. A total is -1 unless it is known for every partition.
type topicContents struct {
	// MaxRecords is the number of offsets, which includes those of compacted records and of transaction markers.
	MaxRecords int64 `json:"maxRecords"`
	admin.PartitionSize
	// Subjects are those of the topic's keys and values that exist and that the user may see.
	Subjects []string `json:"subjects"`
	// Stored is the size of all replicas, as its namespace counts it. It is for a user who may not see the others.
	Stored    *adminapi.StoredSize `json:"stored,omitempty"`
	HasTable  bool                 `json:"hasTable"`
	Retention admin.TopicHolds     `json:"retention"`

	// Tiered means that some partition is known to have remote bytes.
	Tiered bool `json:"-"`
	// SeesSizes is false if the user's ACLs hide them, and Incomplete true if a figure is missing for another reason.
	SeesSizes, Incomplete bool `json:"-"`
}

type partitionRow struct {
	admin.Partition
	admin.PartitionSize
	// MaxRecords is the distance from the start to the end, or -1.
	MaxRecords int64 `json:"maxRecords"`
	State      badge `json:"-"`
}

// tableLookup limits the wait for the controller, which a topic's page does not otherwise need.
const tableLookup = 3 * time.Second

// describeContents asks for everything at once, so that a broker that hangs delays the page only once.
func (q *request) describeContents(k admin.Client, t *admin.Topic) (topicContents, []partitionRow) {
	c := topicContents{Subjects: []string{}, SeesSizes: q.seesCluster()}
	var sizes []admin.PartitionSize
	withOffsets := append([]admin.Partition{}, t.Partitions...)
	var running sync.WaitGroup
	running.Go(func() { k.AddLogOffsets(q.ctx, t.Name, withOffsets) })
	running.Go(func() { c.HasTable = q.hasTable(k, t.Name) })
	running.Go(func() { c.Retention = q.visibleHolds(k.TopicHolds(q.ctx, t.Name)) })
	if c.SeesSizes { // a denied request would be audited at each refresh
		running.Go(func() { sizes = k.MeasurePartitions(q.ctx, t) })
	} else if n := q.image().NamespaceOf(t.Name); n != nil {
		running.Go(func() {
			for _, used := range q.usageOf(k, n.Prefix).Topics {
				if used.Topic == t.Name {
					c.Stored = &used.StoredSize
				}
			}
		})
	}
	for _, part := range []serde.Part{serde.Key, serde.Value} {
		if _, err := q.schemas.Versions(q.ctx, q.user, part.Subject(t.Name), false); err == nil {
			c.Subjects = append(c.Subjects, part.Subject(t.Name))
		}
	}
	running.Wait()
	rows := make([]partitionRow, len(withOffsets))
	for i, at := range withOffsets {
		row := partitionRow{at, admin.PartitionSize{LocalBytes: -1, RemoteBytes: -1}, -1, partitionsState(at)}
		if at.LogStart >= 0 && at.LogEnd >= 0 {
			row.MaxRecords = at.LogEnd - at.LogStart
		}
		if sizes != nil {
			row.PartitionSize = sizes[i]
		}
		rows[i] = row
		c.add(row)
	}
	return c, rows
}

func (c *topicContents) add(p partitionRow) {
	sum := func(total, part int64) int64 {
		if total < 0 || part < 0 {
			return -1
		}
		return admin.AddOffsets(total, part)
	}
	c.MaxRecords = sum(c.MaxRecords, p.MaxRecords)
	c.LocalBytes, c.RemoteBytes = sum(c.LocalBytes, p.LocalBytes), sum(c.RemoteBytes, p.RemoteBytes)
	c.Tiered = c.Tiered || p.RemoteBytes > 0
	c.Incomplete = c.MaxRecords < 0 || (c.SeesSizes && min(c.LocalBytes, c.RemoteBytes) < 0)
}

// hasTable also finds a stopped table. DESCRIBE on the topic, which the caller has checked, covers its table.
func (q *request) hasTable(k admin.Client, topic string) bool {
	stored, exists := node.Newest(q.server.Broker()).Topic(topic)
	if exists && config.TableEnabled(stored.Configs) {
		return true
	}
	ctx, cancel := context.WithTimeout(q.ctx, tableLookup)
	defer cancel()
	_, err := k.DescribeTable(ctx, topic)
	return err == nil
}
