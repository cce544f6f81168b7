package schemas

import (
	"math"

	"millrace/internal/base/ordered"
)

func (m *Image) highestIDs() map[string]int32 {
	ids := map[string]int32{}
	for context, id := range m.highest.All {
		ids[string(context)] = id
	}
	return ids
}

func noop(ids map[string]int32, deleted []deletedID) Record {
	return Record{encode(recordKey{Kind: kindNoop}), encode(noopValue{IDs: ids, Deleted: deleted})}
}

// AllContexts makes RaiseID apply to every context, including those that a loss of records has erased.
const AllContexts = "*"

// HighestAnywhere returns the highest id that any context has ever had, or 0.
func (m *Image) HighestAnywhere() (highest int32) {
	for _, id := range m.highest.All {
		highest = max(highest, id)
	}
	return highest
}

// RaiseID returns the record after which the ids of a context continue above the given one.
func (m *Image) RaiseID(context string, highest int32) []Record {
	ids := m.highestIDs()
	ids[context] = max(ids[context], highest)
	return []Record{noop(ids, m.deleted)}
}

// SkipIDs returns the record that leaves out the next ids of every context. After a loss of records, it keeps the lost ids from
// being assigned again.
func (m *Image) SkipIDs(count int32) []Record {
	ids := m.highestIDs()
	skip := func(context string) {
		ids[context] = int32(min(int64(m.HighestID(context))+int64(max(count, 0)), math.MaxInt32))
	}
	for context := range m.highest.All {
		skip(string(context))
	}
	for _, context := range m.Contexts() {
		skip(context)
	}
	return []Record{noop(ids, m.deleted)}
}

// MissingTombstones returns a tombstone for each key that counts as deleted but still has a value in the log, such as the empty
// one that Karapace writes. Compaction never removes such a record, and a registry that skips it restores what was deleted.
func (m *Image) MissingTombstones() (records []Record) {
	for k := range m.spellings.All {
		var live bool
		switch k.other {
		case kindSchema:
			live = m.version(k.name, k.number) != nil
		case kindConfig:
			_, live = m.OwnConfig(k.name)
		case kindMode:
			_, live = m.OwnMode(k.name)
		case kindContext:
			_, live = m.contexts.Get(ordered.String(k.name))
		}
		if !live {
			records = append(records, m.tombstones(k)...)
		}
	}
	return records
}
