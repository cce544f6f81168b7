package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// TopicReaders are the groups, the table and the mirrors that read a topic. A consumer without a group is not among them: no
// broker records it.
type TopicReaders struct {
	// Known is sorted by kind and name.
	Known []adminapi.Reader `json:"known"`
	// Unknown says which readers could not be listed, and why. Only if it is empty does an empty Known mean that there are none.
	Unknown []string `json:"unknown"`
}

// ReadersQuery selects the topics of Readers. Its Lag asks for the lag of all kinds of readers but mirrors.
type ReadersQuery = adminapi.ReadersRequest

// maxNamedReaders limits the readers in a sentence.
const maxNamedReaders = 10

// Sentence describes the readers in a line without a full stop. It is empty if the topic is known to have none.
func (r TopicReaders) Sentence() string {
	var names, parts []string
	for _, reader := range r.Known[:min(len(r.Known), maxNamedReaders)] {
		names = append(names, ReaderName(reader))
	}
	if more := len(r.Known) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	if len(names) > 0 {
		parts = append(parts, "read by "+strings.Join(names, ", "))
	}
	for _, reason := range r.Unknown {
		parts = append(parts, "unknown readers: "+reason)
	}
	return strings.Join(parts, "; ")
}

// ReaderName returns the kind and the name of a reader.
func ReaderName(r adminapi.Reader) string {
	switch {
	case r.Kind != adminapi.ReaderMirror:
		return string(r.Kind) + " " + human.OneLine(r.Name)
	case r.Name == "":
		return "a mirror of another cluster"
	}
	return "a mirror at " + human.OneLine(r.Name)
}

// LagText formats a lag in records. If it is incomplete, it lacks the partitions whose lag is unknown.
func LagText(records int64, incomplete bool) string {
	switch {
	case !incomplete:
		return human.Count(int(records), "record")
	case records > 0:
		return "at least " + human.Count(int(records), "record")
	}
	return "unknown"
}

// readerSet collects the result of Readers.
type readerSet map[string]TopicReaders

func (s readerSet) add(topic string, readers ...adminapi.Reader) {
	if r, asked := s[topic]; asked {
		r.Known = append(r.Known, readers...)
		s[topic] = r
	}
}

// unknown adds a reason to all topics.
func (s readerSet) unknown(format string, args ...any) {
	reason := fmt.Sprintf(format, args...)
	for topic, r := range s {
		r.Unknown = append(r.Unknown, reason)
		s[topic] = r
	}
}

// Readers returns the readers of each topic. It does not fail: what it cannot find out is listed as unknown. It sends one request
// to each broker, however many topics and groups there are, and with q.Lag one more each for share groups,
// tables and replay groups.
func (k Client) Readers(ctx context.Context, q ReadersQuery) map[string]TopicReaders {
	all := readerSet{}
	for _, topic := range q.Topics {
		all[topic] = TopicReaders{Known: []adminapi.Reader{}, Unknown: []string{}}
	}
	if len(all) == 0 {
		return all
	}
	brokers, err := k.brokerIDs(ctx)
	if err != nil {
		all.unknown("all, since the brokers could not be listed")
		return all
	}
	replies := askEach(ctx, brokers, func(ctx context.Context, id int32) (*adminapi.ReadersReport, error) {
		return adminapi.CallReaders.Invoke(k.transport(ctx, id), &q)
	})
	switch {
	case !slices.ContainsFunc(brokers, func(id int32) bool { return adminapi.IsUnknown(replies[id].err) }):
		all.merge(brokers, replies)
		if q.Lag {
			k.addShareLag(ctx, all)
			k.addTableLag(ctx, all)
			k.markReplayGroups(ctx, all)
		}
	case q.DeletedID != "":
		all.unknown("all, since a broker does not report them")
	default:
		k.addDescribedReaders(ctx, all)
	}
	for topic, r := range all {
		slices.SortFunc(r.Known, compareReaders)
		r.Known = slices.CompactFunc(r.Known, func(a, b adminapi.Reader) bool { return compareReaders(a, b) == 0 })
		all[topic] = r
	}
	return all
}

func compareReaders(a, b adminapi.Reader) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

// merge adds the brokers' reports. The groups are complete only if each partition of __consumer_offsets is in one of them.
func (s readerSet) merge(brokers []int32, replies map[int32]reply[*adminapi.ReadersReport]) {
	var silent []int32
	var denied []string
	unseen := map[string]bool{}
	coordinators, answered := 0, map[int]bool{}
	filtered, omitted := false, false
	for _, id := range brokers {
		r := replies[id].value
		if replies[id].err != nil {
			silent = append(silent, id)
			continue
		}
		for topic, readers := range r.Readers {
			s.add(topic, readers...)
		}
		for _, topic := range r.MirrorsUnseen {
			unseen[topic] = true
		}
		for _, index := range r.Answered {
			answered[index] = true
		}
		coordinators, denied = max(coordinators, r.Coordinators), append(denied, r.Denied...)
		filtered, omitted = filtered || r.Filtered, omitted || r.MirrorsOmitted
	}
	if len(silent) == len(brokers) {
		s.unknown("all, since no broker responded")
		return
	}
	if missing := coordinators - len(answered); missing > 0 {
		s.unknown("groups, since %d of %d partitions of __consumer_offsets have no available coordinator", missing, coordinators)
	}
	if filtered {
		s.unknown("groups that you are not authorized to describe")
	}
	if len(silent) > 0 {
		s.unknown("mirrors, since broker %s did not respond", human.BrokerIDs(silent))
	} else if omitted {
		s.unknown("mirrors, since there are too many")
	}
	for topic, r := range s {
		if unseen[topic] && len(silent) == 0 {
			r.Unknown = append(r.Unknown, "mirrors, since a broker of the topic is down or has just started")
			s[topic] = r
		}
	}
	for _, topic := range denied {
		s[topic] = TopicReaders{Known: []adminapi.Reader{}, Unknown: []string{"all, since you are not authorized to describe the topic"}}
	}
}

// ofKind returns the readers of one kind, by topic.
func (s readerSet) ofKind(kind adminapi.ReaderKind) map[string][]*adminapi.Reader {
	found := map[string][]*adminapi.Reader{}
	for topic, r := range s {
		for i := range r.Known {
			if r.Known[i].Kind == kind {
				found[topic] = append(found[topic], &r.Known[i])
			}
		}
	}
	return found
}

func (k Client) addShareLag(ctx context.Context, all readerSet) {
	readers, names := all.ofKind(adminapi.ReaderShareGroup), map[string]bool{}
	for _, list := range readers {
		for _, r := range list {
			names[r.Name] = true
		}
	}
	described := k.optionalShareOffsets(ctx, sortedKeys(names))
	for topic, list := range readers {
		for _, r := range list {
			lag := sumShareLag(described[r.Name].Offsets[topic])
			r.Lag, r.LagIncomplete = lag.records, lag.incomplete()
		}
	}
}

func (k Client) addTableLag(ctx context.Context, all readerSet) {
	readers := all.ofKind(adminapi.ReaderTable)
	if len(readers) == 0 {
		return
	}
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	tables, _ := k.Tables(ctx) // the lag of a missing table stays unknown
	for _, t := range tables {
		for _, r := range readers[t.Topic] {
			r.Lag, r.LagIncomplete = t.Lag, t.State != adminapi.TableActive
		}
	}
}
