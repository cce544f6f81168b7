package core

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// SpaceReports is what a broker has been told about the holds on low disks and in namespaces that lack space. Package
// holds keeps it. It is immutable, and its maps are read by key only.
type SpaceReports struct {
	// Disks is sorted by broker.
	Disks []LowDisk
	// Namespaces has the holders by prefix, with replicas, as of the controller's last survey.
	Namespaces map[string]adminapi.Holders
}

// LowDisk is a broker's report on the holds on its low disk.
type LowDisk struct {
	Broker int32
	// Full is set if the broker rejects all writes.
	Full    bool
	Holders adminapi.Holders
	// Refused has the topics of which some partitions take no new records.
	Refused map[catalog.ID]RefusedTopic
	// Expires is when the report lapses, unless the broker repeats it.
	Expires host.Instant
}

// RefusedTopic is a topic whose queues hold too much of a low disk.
type RefusedTopic struct {
	ID catalog.ID
	// Partitions is in ascending order.
	Partitions []int32
	Holders    adminapi.Holders
}

// LocalHolders measures the holds on this broker's disk.
func (b *Broker) LocalHolders(image *catalog.Image) adminapi.Holders {
	return HoldersOf(b.Store.Retention.Held(image))
}

// HoldersOf adds up what each holder keeps of some partitions.
func HoldersOf(held []store.Held) adminapi.Holders {
	all := make(adminapi.Holders, len(held))
	for i, h := range held {
		all[i] = adminapi.Holder{Group: h.Group, Table: h.Group == "", Topic: h.Topic.Name, Bytes: h.Bytes}
	}
	return adminapi.SumHolders(all)
}

// Conceal returns a holder without the names that a principal may not describe.
func (b *Broker) Conceal(who *access.Who, h adminapi.Holder) adminapi.Holder {
	return conceal(h, func(p Permission) bool { return b.Allows(who, p) })
}

// Conceal returns a holder without the names that the client may not describe.
func (c *Request) Conceal(h adminapi.Holder) adminapi.Holder {
	return conceal(h, func(p Permission) bool { return c.Allowed(p) })
}

func conceal(h adminapi.Holder, allowed func(Permission) bool) adminapi.Holder {
	if !h.Table && !allowed(OnGroup(access.Describe, h.Group)) {
		h.Group = ""
	}
	if !allowed(OnTopic(access.Describe, h.Topic)) {
		h.Topic = ""
	}
	return h
}

// BudgetMessage is the message for the producers of a namespace that has used up its budget.
func BudgetMessage(n *catalog.Namespace) string {
	return fmt.Sprintf("%v has used up its budget of %s: writes resume when it frees space, or the budget is raised",
		n, human.Bytes(n.MaxBytes))
}

// SpaceRefusal is why a topic takes no new records from clients. The zero value refuses nothing.
type SpaceRefusal struct {
	// namespace is set if it has used up its budget. Otherwise partitions are refused for the low disks of brokers.
	namespace           *catalog.Namespace
	partitions, brokers []int32
	all                 bool
	holders             adminapi.Holders
}

// SpaceRefusal returns whether a budget or a low disk refuses the producers of a topic, which need not exist.
func (b *Broker) SpaceRefusal(image *catalog.Image, topic string) SpaceRefusal {
	return b.spaceRefusal(image, topic, image.FullNamespaceOf(topic))
}

// SpaceRefusal is that of the broker for this client's writes, except that no budget refuses the commands that restore
// records. Any client can choose their transactional ids, so it must be one that could raise the budget anyway.
func (c *Request) SpaceRefusal(image *catalog.Image, topic string, transactionalID *string) SpaceRefusal {
	full := image.FullNamespaceOf(topic)
	if full != nil {
		id := StringValue(transactionalID)
		restores := strings.HasPrefix(id, adminapi.RestorePrefix) || strings.HasPrefix(id, adminapi.CopyBackPrefix)
		if restores && c.Allowed(OnCluster(access.Alter)) {
			full = nil
		}
	}
	return c.Broker.spaceRefusal(image, topic, full)
}

func (b *Broker) spaceRefusal(image *catalog.Image, topic string, full *catalog.Namespace) (r SpaceRefusal) {
	reports := b.SpaceReports.Peek()
	if full == nil && len(reports.Disks) == 0 {
		return r
	}
	t, exists := image.Topic(topic)
	switch {
	case exists && image.Importing(t.ID) != nil: // a mirror's source decides
		return r
	case full != nil:
		return SpaceRefusal{namespace: full, all: true, holders: reports.Namespaces[full.Prefix]}
	case !exists:
		return r
	}
	for _, disk := range reports.Disks {
		refused, listed := disk.Refused[t.ID]
		if !listed || b.Host.Clock.Now() >= disk.Expires {
			continue
		}
		if r.holders == nil {
			r.holders = refused.Holders
		}
		r.partitions, r.brokers = append(r.partitions, refused.Partitions...), append(r.brokers, disk.Broker)
	}
	slices.Sort(r.partitions)
	r.partitions = slices.Compact(r.partitions)
	r.all = len(r.partitions) >= len(t.Partitions)
	return r
}

// Refuses reports whether a partition takes no new records.
func (r *SpaceRefusal) Refuses(index int32) bool {
	_, listed := slices.BinarySearch(r.partitions, index)
	return r.all || listed
}

// Explain returns the refusal for a client, without the names that conceal hides.
func (r *SpaceRefusal) Explain(conceal func(adminapi.Holder) adminapi.Holder) (a adminapi.BudgetRefusal) {
	switch {
	case r.namespace != nil:
		a.Prefix, a.Message = r.namespace.Prefix, BudgetMessage(r.namespace)
	case len(r.partitions) > 0:
		a.Message = fmt.Sprintf("disk space is low on %s, and queues keep records of this topic beyond their "+
			"retention: writes resume when workers have finished those, or the disk has space", human.Brokers(r.brokers))
	}
	if a.Held = len(r.holders) > 0; a.Held {
		a.Message += "; " + r.holders.Describe(conceal)
	}
	if !r.all {
		a.Partitions = r.partitions
	}
	return a
}

// FullDiskHolders returns what a message about a full disk adds for the holders on the first such disk among some
// brokers, or "".
func (b *Broker) FullDiskHolders(brokers []int32, conceal func(adminapi.Holder) adminapi.Holder) string {
	for _, disk := range b.SpaceReports.Peek().Disks {
		if disk.Full && slices.Contains(brokers, disk.Broker) && b.Host.Clock.Now() < disk.Expires {
			return fmt.Sprintf("on the full disk of broker %d, %s", disk.Broker, disk.Holders.Describe(conceal))
		}
	}
	return ""
}

// WithFullDiskHolders adds FullDiskHolders to the message of a write that has lacked space on one of some brokers.
func (c *Request) WithFullDiskHolders(message string, brokers []int32) string {
	if holders := c.Broker.FullDiskHolders(brokers, c.Conceal); holders != "" {
		return message + "; " + holders
	}
	return message
}
