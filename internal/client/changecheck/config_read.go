package changecheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
)

// describedConfigs implements Configs for a front end without a Snapshot.
type describedConfigs struct {
	brokers []string
	configs map[ConfigID]*kmsg.DescribeConfigsResponseResourceConfig
	known   map[ConfigID]bool
	down    map[string]bool
}

func (d *describedConfigs) Brokers() []string { return d.brokers }

func (d *describedConfigs) Described(id ConfigID) *kmsg.DescribeConfigsResponseResourceConfig {
	return d.configs[id]
}

func (d *describedConfigs) Known(resource ConfigID) bool { return d.known[resource] }

func (d *describedConfigs) ReplicaDown(topic string) bool { return d.down[topic] }

func (d *describedConfigs) HasRecords() bool { return true }

// readConfigs reads what checking the changes needs. A resource that cannot be read stays unknown, since the caller may
// be allowed to alter it nevertheless.
func (c *Checker) readConfigs(ctx context.Context, changes []*Config) (Configs, error) {
	d := &describedConfigs{
		configs: map[ConfigID]*kmsg.DescribeConfigsResponseResourceConfig{}, known: map[ConfigID]bool{},
		down: map[string]bool{},
	}
	if err := d.readPlacement(ctx, c.Admin, changes); err != nil {
		return nil, err
	}
	var ids []ConfigID
	add := func(id ConfigID) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	for _, ch := range changes {
		add(ch.ID.resource())
		if ch.ID.Kind == KindBroker || ch.ID.BrokerConfig() != "" {
			for _, broker := range d.brokers {
				add(ConfigID{Kind: KindBroker, Name: broker})
			}
		}
	}
	resources := make([]admin.ConfigResource, len(ids))
	for i, id := range ids {
		kind, err := admin.ConfigKindNamed(id.Kind)
		if err != nil {
			return nil, err
		}
		resources[i] = admin.ConfigResource{ConfigKind: kind, Name: id.Name}
		if id == (ConfigID{Kind: KindBroker, Name: AllBrokers}) {
			resources[i].Name = ""
		}
	}
	for i, configs := range c.Admin.ReadableConfigs(ctx, resources) {
		d.known[ids[i]] = true
		for j := range configs {
			d.configs[ConfigID{ids[i].Kind, ids[i].Name, configs[j].Name}] = &configs[j]
		}
	}
	return d, nil
}

// readPlacement finds the brokers that are up, and the affected topics that have a replica on another.
func (d *describedConfigs) readPlacement(ctx context.Context, k admin.Client, changes []*Config) error {
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation, q.Topics = false, []kmsg.MetadataRequestTopic{}
	for _, ch := range changes {
		if ch.ID.Kind == KindBroker && ch.ID.Removal().Possible() {
			q.Topics = nil // all
			break
		}
		if ch.ID.BrokerConfig() != "" {
			q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &ch.ID.Name})
		}
	}
	a, err := q.RequestWith(ctx, k)
	if err != nil {
		return fmt.Errorf("reading the topics: %w", err)
	}
	up := map[int32]bool{}
	for _, b := range a.Brokers {
		up[b.NodeID] = true
		d.brokers = append(d.brokers, strconv.Itoa(int(b.NodeID)))
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if t.Topic != nil && slices.ContainsFunc(p.Replicas, func(broker int32) bool { return !up[broker] }) {
				d.down[*t.Topic], d.down[""] = true, true
			}
		}
	}
	return nil
}
