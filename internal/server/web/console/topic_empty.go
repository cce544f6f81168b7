package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

// emptying is the data of topic-empty.html.
type emptying struct {
	Form *form `json:"form"`
	// Refused means that the form's Problem rules the change out.
	Refused bool `json:"-"`
	// Partitions has the results of an attempt that failed for some, and Failed those.
	Partitions []admin.EmptiedPartition `json:"partitions,omitempty"`
	Failed     []admin.EmptiedPartition `json:"-"`
}

func emptyTopic(q *request) (*page, error) {
	began := time.Now()
	k, err := q.admin()
	if err != nil {
		return nil, err
	}
	// The ends come first, because any other request may wait for a broker that hangs.
	current := k.ReadLogEnds(q.ctx, began, q.name("topic"))
	p, t, err := topicForm(q, k, access.Delete, "Empty topic")
	if err != nil {
		return nil, err
	}
	ends := &field{Name: "ends", Type: "hidden"}
	f := &form{Submit: "Empty topic", Danger: true, Cancel: link("topics", t.Name), Fields: []*field{confirmation(t.Name), ends}}
	confirmed := q.confirmed(f, t.Name)
	ends.Value = cmp.Or(ends.Value, formatEnds(t, current))
	data := &emptying{Form: f}
	// The deletion ends at the offsets that are checked here, so it cannot overtake a table.
	shown, err := setEnds(t, ends.Value)
	if err == nil {
		err = admin.CheckEmptiable(q.ctx, k, node.Newest(q.server.Broker()), t)
	}
	data.Refused = !f.succeeded(err)
	if !data.Refused && confirmed {
		data.Partitions = k.EmptyTopic(q.ctx, t, shown)
		data.Failed = slices.DeleteFunc(slices.Clone(data.Partitions), func(r admin.EmptiedPartition) bool { return r.Error == "" })
		if len(data.Failed) == 0 {
			return q.done(f.Cancel, "Emptied topic %s.", t.Name)
		}
		f.fail(&problem{http.StatusServiceUnavailable,
			fmt.Sprintf("emptied only %d of %s", len(t.Partitions)-len(data.Failed), count(int64(len(t.Partitions)), "partition")),
			"another attempt also deletes the records that have arrived since"})
		f.Field("confirm").Value, ends.Value = "", formatEnds(t, current)
	}
	if !data.Refused {
		f.Text = []string{
			"This deletes all records that were in its " + count(int64(len(t.Partitions)), "partition") + " when you opened this page. Later records remain. It cannot be undone.",
			"The topic keeps its configs, schemas and offsets, and a table keeps its rows. Readers miss the records that they have not read yet.",
			readersText(q, k, t.Name),
		}
		if shown, err := setEnds(t, ends.Value); err == nil {
			f.Text = slices.Insert(f.Text, 1, countDeleted(q, k, t, shown).text())
		}
		for _, caveat := range current.Caveats() {
			f.Text = append(f.Text, "Note: "+caveat+".")
		}
	}
	p.Template, p.Data, p.Status = "topic-empty", data, f.status()
	return p, nil
}

// deletedRecords is what a deletion removes. Of its partitions, the unknown ones are not included in records.
type deletedRecords struct{ records, partitions, unknown int64 }

// countDeleted counts the records before the ends, or all if ends is nil. Like a topic's page it counts offsets, so
// there can be fewer.
func countDeleted(q *request, k admin.Client, t *admin.Topic, ends admin.LogEnds) deletedRecords {
	partitions := slices.Clone(t.Partitions)
	k.AddLogOffsets(q.ctx, t.Name, partitions)
	d := deletedRecords{partitions: int64(len(partitions))}
	for _, p := range partitions {
		if ends != nil {
			p.LogEnd = ends.Of(admin.TopicPartition{Topic: t.Name, Partition: p.Partition}).Offset
		}
		if min(p.LogStart, p.LogEnd) < 0 {
			d.unknown++
		} else {
			d.records = admin.AddOffsets(d.records, max(p.LogEnd-p.LogStart, 0))
		}
	}
	return d
}

// total returns the number of records, or -1 if none are known but there may be some.
func (d deletedRecords) total() int64 {
	if d.records == 0 && d.unknown > 0 {
		return -1
	}
	return d.records
}

func (d deletedRecords) text() string {
	switch {
	case d.total() == 0:
		return "It had no records when you opened this page."
	case d.unknown == 0:
		return "Up to " + count(d.records, "record") + " will be deleted."
	case d.unknown == d.partitions:
		return "The number of records is unknown, since no leader has reported it."
	}
	return "Up to " + count(d.records, "record") + " will be deleted, and an unknown number in " +
		count(d.unknown, "partition") + " whose leader has not reported it."
}

// formatEnds returns a topic's ID and EPOCH:OFFSET for the end of each partition, separated by commas. An unknown offset is -1.
func formatEnds(t *admin.Topic, ends admin.LogEnds) string {
	parts := []string{t.ID}
	for _, p := range t.Partitions {
		end := ends.Of(admin.TopicPartition{Topic: t.Name, Partition: p.Partition})
		parts = append(parts, fmt.Sprintf("%d:%d", end.LeaderEpoch, end.Offset))
	}
	return strings.Join(parts, ",")
}

// setEnds sets the LogEnd of each partition from the result of formatEnds, and returns the ends. A partition that was added
// since keeps all records. The ends have the ID of their topic, which each attempt of the deletion checks.
func setEnds(t *admin.Topic, formatted string) (admin.LogEnds, error) {
	parts := strings.Split(formatted, ",")
	texts := parts[1:]
	if len(texts) == 0 || len(texts) > len(t.Partitions) {
		return nil, errDamagedForm
	}
	ends := admin.LogEnds{}
	for i := range t.Partitions {
		end := admin.LogEnd{TopicID: parts[0]}
		if i < len(texts) {
			epochText, offsetText, _ := strings.Cut(texts[i], ":")
			epoch, epochErr := strconv.ParseInt(epochText, 10, 32)
			offset, offsetErr := strconv.ParseInt(offsetText, 10, 64)
			if epochErr != nil || offsetErr != nil {
				return nil, errDamagedForm
			}
			end.LeaderEpoch, end.Offset = int32(epoch), offset
		}
		t.Partitions[i].LogEnd = end.Offset
		ends[admin.TopicPartition{Topic: t.Name, Partition: t.Partitions[i].Partition}] = end
	}
	return ends, nil
}
