package trial

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/explain"
	"millrace/sim"
)

// largeCommitBytes exceeds every batch that another workload's group writes, so a limit just below it affects no other.
const largeCommitBytes = 16_000

func allowLargeCommits(_ *procedure, _ *broker, c *node.Config) {
	c.Properties["offset.metadata.max.bytes"] = fmt.Sprint(largeCommitBytes)
}

// changeConfigs checks that open connections, partitions and running coordinators obey each change of a config (O1).
func changeConfigs(r *round) {
	id := r.createTopic(r.name, 1)
	r.write("with the defaults", r.records(3)...)
	r.setConfigs(catalog.ResourceTopic, r.name, "max.message.bytes", "70")
	r.writeRefused("above max.message.bytes", wire.ErrMessageTooLarge, r.records(3)...)

	codec := sim.Pick(r.d, "gzip", "snappy", "lz4", "zstd")
	replace := &wire.AlterConfigsRequest{Resources: []wire.AlterConfigsRequestResource{{
		ResourceType: int8(catalog.ResourceTopic), ResourceName: r.name,
		Configs: []wire.AlterConfigsRequestAlterableConfig{{Name: "compression.type", Value: &codec}},
	}}}
	r.change("replace all configs", func() error {
		return request(r.c, r.c.Any(), replace, func(a *wire.AlterConfigsResponse) error {
			return a.Responses[0].ErrorCode.Err()
		})
	})
	written := r.write("without max.message.bytes", r.records(3)...)
	r.explain(written[0].Offset, func(e *explain.Explanation) error {
		return mustEqual("the stored codec", e.Batch.Codec, codec)
	})

	// The oracle checks that these changes do not disturb the load.
	r.setConfigs(catalog.ResourceTopic, r.t.topics[0].plan.Name, "segment.index.bytes", fmt.Sprint(r.d.Skewed(64, 1024)))
	r.setConfigs(catalog.ResourceBroker, "", "log.cleaner.threads", fmt.Sprint(r.d.Between(1, 3)))
	if r.err == nil && !r.sharedInDoubt {
		changeClusterDefault(r)
		changeCoordinatorLimit(r, id)
		r.sharedInDoubt = r.abandoned()
	}
	r.checkNowAndLater(func() {
		r.expectConfig(catalog.ResourceTopic, r.name, "compression.type", codec, config.TopicSource)
		r.expectRecords(r.name, written)
	})
}

func changeClusterDefault(r *round) {
	const name, day = "log.message.timestamp.after.max.ms", int64(24 * time.Hour / time.Millisecond)
	ahead := r.records(1)[0]
	ahead.Timestamp += 2 * day
	r.setConfigs(catalog.ResourceBroker, "", name, fmt.Sprint(day))
	r.writeRefused("beyond the cluster's timestamp limit", wire.ErrInvalidTimestamp, ahead)
	r.setConfigs(catalog.ResourceBroker, "", name, fmt.Sprint(3*day))
	r.write("within the cluster's timestamp limit", ahead)
	r.expectConfig(catalog.ResourceBroker, "", name, fmt.Sprint(3*day), config.ClusterSource)
}

func changeCoordinatorLimit(r *round, id wire.UUID) {
	const topic = "__consumer_offsets"
	large := strings.Repeat("m", largeCommitBytes)
	r.atCoordinator(groupKey, "commit", func(addr string) error { return r.commit(addr, id, 1, "") })
	r.setConfigs(catalog.ResourceTopic, topic, "max.message.bytes", fmt.Sprint(largeCommitBytes))
	r.atCoordinator(groupKey, "commit above max.message.bytes", func(addr string) error {
		return mustRefuse(r.commit(addr, id, 2, large), wire.ErrUnknownServerError) // as in Kafka
	})
	r.setConfigs(catalog.ResourceTopic, topic, "max.message.bytes", "1000000")
	r.atCoordinator(groupKey, "commit within max.message.bytes", func(addr string) error {
		return r.commit(addr, id, 2, large)
	})
	r.step("add partitions to "+topic, func() error { // groups would get other coordinators, and lose their offsets
		return mustRefuse(r.c.CreatePartitions(topic, 1000), wire.ErrPolicyViolation)
	})
}

// expectConfig checks one entry in the description of all configs of a resource. For the cluster's defaults it
// describes the responding broker.
func (r *round) expectConfig(kind catalog.ResourceType, resource, name, value string, source config.Source) {
	r.step("describe "+name, func() error {
		q := &wire.DescribeConfigsRequest{IncludeSynonyms: true, Resources: []wire.DescribeConfigsRequestResource{{
			ResourceType: int8(kind), ResourceName: cmp.Or(resource, fmt.Sprint(r.brokerAt(r.c.Any()).id)),
		}}}
		return request(r.c, r.c.Any(), q, func(a *wire.DescribeConfigsResponse) error {
			var got config.Setting
			for _, c := range a.Results[0].Configs {
				if c.Name == name && c.Value != nil {
					got = config.Setting{Value: *c.Value, Source: config.Source(c.ConfigSource)}
				}
			}
			return cmp.Or(a.Results[0].ErrorCode.Err(), mustEqual(name, got, config.Setting{Value: value, Source: source}))
		})
	})
}
