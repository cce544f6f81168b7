package catalog

import (
	"time"

	"millrace/internal/base/ordered"
)

// Day is a day in UTC, counted from the Unix epoch. Zero stands for none.
type Day int32

const secondsPerDay = 24 * 60 * 60

// DayOf returns the day of a time.
func DayOf(t time.Time) Day { return Day(t.Unix() / secondsPerDay) }

// Start returns the first instant of the day.
func (d Day) Start() time.Time { return time.Unix(int64(d)*secondsPerDay, 0).UTC() }

// UseDays are the days of a topic's last write and last read.
type UseDays struct{ Written, Read Day }

// Merge returns the later day of each kind.
func (d UseDays) Merge(other UseDays) UseDays {
	return UseDays{max(d.Written, other.Written), max(d.Read, other.Read)}
}

// Use is what is known of a topic's use. Every stored topic has one while the cluster has a namespace (decision 151).
type Use struct {
	UseDays
	// Since is when the counting began, in Unix milliseconds. Apply reads no clock, so it is 0 until the next NoteUses.
	Since int64
	// FromCreation reports that the topic has no history before Since.
	FromCreation bool
}

// TopicUse is a part of NoteUses.
type TopicUse struct {
	Topic ID
	UseDays
}

// NoteUses records uses of topics, and dates the counts that have begun since the last such command. Days only advance,
// so commands may be repeated and reordered. A topic that is not counted is ignored. It needs feature level 13.
type NoteUses struct {
	// At is the proposer's time, in Unix milliseconds.
	At     int64
	Topics []TopicUse
}

func (c NoteUses) apply(i *Image) Result {
	for id := range i.undated.All {
		use, _ := i.Uses.Get(id)
		use.Since = c.At
		i.setUse(id, use)
	}
	for _, t := range c.Topics {
		if use, counted := i.Uses.Get(t.Topic); counted {
			use.UseDays = use.Merge(t.UseDays)
			i.setUse(t.Topic, use)
		}
	}
	return Result{}
}

// HasUndatedUses reports whether a Use waits for its Since.
func (i *Image) HasUndatedUses() bool { return i.undated.Len() > 0 }

// RestartUses discards all uses, because some may have gone unrecorded. If the cluster has a namespace, the counting
// begins again. The image must not be published yet.
func RestartUses(i *Image) {
	i.Uses, i.undated = ordered.Map[ID, Use]{}, ordered.Map[ID, bool]{}
	for t := range i.StoredTopics {
		i.beginUse(t.ID, false)
	}
}

// beginUse starts the count of a topic, if the cluster has a namespace.
func (i *Image) beginUse(id ID, fromCreation bool) {
	if i.Namespaces.Len() > 0 {
		i.setUse(id, Use{FromCreation: fromCreation})
	}
}

func (i *Image) setUse(id ID, use Use) {
	i.Uses = i.Uses.Set(id, use)
	if use.Since == 0 {
		i.undated = i.undated.Set(id, true)
	} else {
		i.undated = i.undated.Delete(id)
	}
}

func (i *Image) deleteUse(id ID) { i.Uses, i.undated = i.Uses.Delete(id), i.undated.Delete(id) }

func (NoteUses) kind() byte { return kindNoteUses }

func (c NoteUses) put(w *writer) {
	w.int(c.At)
	putList(w, c.Topics, putTopicUse)
}

func getNoteUses(r *reader) NoteUses { return NoteUses{r.Signed(), getList(r, getTopicUse)} }

func putTopicUse(w *writer, t TopicUse) {
	w.id(t.Topic)
	w.int(int64(t.Written))
	w.int(int64(t.Read))
}

func getTopicUse(r *reader) TopicUse {
	return TopicUse{r.ID(), UseDays{Day(r.Int32()), Day(r.Int32())}}
}

// useRecords emits the records of the uses that differ between two images.
func useRecords(before, after *Image, emit func(key string, absent bool, put func(*writer))) {
	ordered.Diff(before.Uses, after.Uses, func(id ID, _, is *Use) {
		emit("use/"+id.String(), is == nil, func(w *writer) {
			putTopicUse(w, TopicUse{id, is.UseDays})
			w.int(is.Since)
			w.bool(is.FromCreation)
		})
	})
}

func (i *Image) restoreUse(r *reader) {
	t := getTopicUse(r)
	i.setUse(t.Topic, Use{t.UseDays, r.Signed(), r.bool()})
}
