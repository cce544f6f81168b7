package catalog

import (
	"fmt"
	"strconv"

	"millrace/internal/base/ordered"
)

// The documents by which a topic's Iceberg table delays deletions, from feature level 8 on. The topic's ID follows.
const (
	// TableOffsets has the first offset of each partition that the table lacks. It may be behind the table.
	TableOffsets = "tables/offsets/"
	// TableFinished has the Number of a deletion of the topic, once the table takes no more of its records.
	TableFinished = "tables/finished/"
)

// offsetDigits is fixed, so that TableOffset need not decode the offsets of all partitions.
const offsetDigits = 16

// EncodeTableOffsets returns the value of a TableOffsets document.
func EncodeTableOffsets(offsets []int64) []byte {
	text := []byte{'"'}
	for _, offset := range offsets {
		text = fmt.Appendf(text, "%0*x", offsetDigits, offset)
	}
	return append(text, '"')
}

// TableOffset returns an offset below which a topic's table has all of a partition. It is 0 if nothing is recorded.
func (i *Image) TableOffset(topic ID, partition int32) int64 {
	d, recorded := i.Documents.Get(ordered.String(TableOffsets + topic.String()))
	at := 1 + offsetDigits*int(partition)
	if !recorded || at+offsetDigits >= len(d.Value) {
		return 0
	}
	offset, _ := strconv.ParseInt(string(d.Value[at:at+offsetDigits]), 16, 64) // EncodeTableOffsets has written it
	return offset
}

// TableHasFinished reports whether the table of a deleted topic takes no more of its records.
func (i *Image) TableHasFinished(d *DeletedTopic) bool {
	var number uint64
	i.Document(TableFinished+d.Topic.ID.String(), &number)
	return number == d.Number
}
