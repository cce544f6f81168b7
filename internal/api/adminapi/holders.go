package adminapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
)

// CallRetentionHolders returns what holds would keep of the first records of the partitions that a broker leads, if
// retention no longer did.
const CallRetentionHolders Call[RetentionHoldersRequest, RetentionHolders] = "retention.holders"

// RetentionHoldersRequest is the request of CallRetentionHolders.
type RetentionHoldersRequest struct {
	Partitions []ExpiringRecords `json:"partitions"`
}

// ExpiringRecords is how many of the first records of a partition would be beyond its retention.
type ExpiringRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Records   int64  `json:"records"`
}

// RetentionHolders is the result of CallRetentionHolders.
type RetentionHolders struct {
	// Records is how many of those records at least one hold keeps.
	Records int64   `json:"records"`
	Holders Holders `json:"holders"`
}

// Holder is a queue or a table whose hold keeps records of a topic that retention or compaction would remove.
type Holder struct {
	// Group is the share group of a queue. It and Topic are empty if the client may not describe them.
	Group string `json:"group,omitempty"`
	Table bool   `json:"table,omitempty"`
	Topic string `json:"topic,omitempty"`
	// Bytes may include records that another holder keeps too.
	Bytes int64 `json:"bytes"`
}

// String describes the holder as a sentence without its full stop.
func (h Holder) String() string {
	topic := "a topic that you may not describe"
	if h.Topic != "" {
		topic = "topic " + h.Topic
	}
	if h.Table {
		return fmt.Sprintf("the table of %s holds back %s", topic, human.Bytes(h.Bytes))
	}
	group := "a share group that you may not describe"
	if h.Group != "" {
		group = "share group " + human.Printable(h.Group)
	}
	return fmt.Sprintf("%s holds back %s of %s", group, human.Bytes(h.Bytes), topic)
}

// Holders is a list with the largest holder first.
type Holders []Holder

// SumHolders adds up the bytes of each holder in some lists, such as those of partitions or brokers. Holders whose
// names are hidden count as one.
func SumHolders(lists ...Holders) (sums Holders) {
	positions := map[Holder]int{}
	for _, h := range slices.Concat(lists...) {
		key := Holder{Group: h.Group, Table: h.Table, Topic: h.Topic}
		if _, listed := positions[key]; !listed {
			positions[key], sums = len(sums), append(sums, key)
		}
		sums[positions[key]].Bytes += h.Bytes
	}
	slices.SortStableFunc(sums, func(a, b Holder) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
	return sums
}

// NamedHolders is how many holders a message names.
const NamedHolders = 3

// String names the largest holders, and counts the others.
func (all Holders) String() string { return all.Describe(func(h Holder) Holder { return h }) }

// Describe is String for a reader from whom conceal hides some names.
func (all Holders) Describe(conceal func(Holder) Holder) string {
	var parts []string
	for _, h := range all[:min(len(all), NamedHolders)] {
		parts = append(parts, conceal(h).String())
	}
	if others := len(all) - len(parts); others > 0 {
		parts = append(parts, "and "+human.Count(others, "smaller hold"))
	}
	return strings.Join(parts, ", ")
}
