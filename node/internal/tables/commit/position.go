package commit

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/partition/history"
)

// The table properties that Millrace writes. OffsetsKey is also a key of snapshot summaries.
const (
	OffsetsKey = "millrace.offsets"
	OwnerKey   = "millrace.owner"
	GapsKey    = "millrace.gaps"
	RebuildKey = "millrace.rebuild"
	expiredKey = "millrace.expired"
	// keyFormatsKey has Position.KeyFormats, which are too large to repeat in each snapshot.
	keyFormatsKey = "millrace.keys"
)

const (
	positionVersion = 1
	maxPartitions   = 1 << 20
	maxGaps         = 4096
	writerBytes     = 8
)

// Offset is where a partition continues.
type Offset struct {
	Next int64
	// Epoch is the leader epoch of the last batch before Next, or -1 if it is unknown.
	Epoch int32
	// Writer is the leadership that wrote the offset before Next. It is recorded from feature level 8 on.
	Writer history.ID `json:",omitzero"`
	// Unread and Stream are recorded only by upsert tables with the rules of feature level 9.
	Unread Unread `json:",omitzero"`
	Stream Stream `json:",omitzero"`
}

// Unread locates the last offsets that a partition's log had dropped when the table came to them.
type Unread struct {
	// Deleted is the end of the last gap, and Compacted that of the last offsets which compaction had removed.
	Deleted   int64 `json:"deleted,omitempty"`
	Compacted int64 `json:"compacted,omitempty"`
	// Until is where the log ended by then. Compaction removes a record only for a later one of its key, so the next
	// record of each key that it has affected is below Until.
	Until int64 `json:"until,omitempty"`
}

// Between reports whether a key may have had a record that the table has not read, between two that it has read in turn.
func (u Unread) Between(previous, next int64) bool {
	return previous < u.Deleted || (previous < u.Compacted && next < u.Until)
}

// RowCounts counts rows that need attention.
type RowCounts struct {
	// ErrorRows have a kafka_error. From feature level 9 on, an upsert table subtracts those that it replaces.
	ErrorRows int64
	// IncompleteRows are the error rows that lack a value for which Debezium has sent a placeholder.
	IncompleteRows int64 `json:",omitempty"`
	// UndeclaredRows were written with a field that their schema does not declare. They are counted from feature level 9 on.
	UndeclaredRows int64 `json:",omitempty"`
}

// Add takes a change, whose counts may be negative.
func (c *RowCounts) Add(change RowCounts) {
	c.ErrorRows += change.ErrorRows
	c.IncompleteRows += change.IncompleteRows
	c.UndeclaredRows += change.UndeclaredRows
}

// History returns what is known of the history of the offsets before Next.
func (o Offset) History() history.History {
	if o.Writer == history.NoID {
		return history.Unrecorded(o.Next)
	}
	return history.Of([]history.Span{{ID: o.Writer, Start: o.Next - 1}}, o.Next)
}

// Gap is a range of offsets that the log dropped before the table had them. To is exclusive.
type Gap struct {
	Partition int32 `json:"partition"`
	From      int64 `json:"from"`
	To        int64 `json:"to"`
	// Removed, unless it is 0, counts the offsets of the range that compaction had removed. The table has the others.
	// It exists from feature level 13 on.
	Removed int64 `json:"removed,omitempty"`
}

// Offsets counts the offsets that the table lacks.
func (g Gap) Offsets() int64 { return cmp.Or(g.Removed, g.To-g.From) }

// Position is the prefix of a topic that a snapshot holds.
type Position struct {
	TopicID string
	// Offsets is indexed by partition. It may be shorter than the topic: use Of.
	Offsets []Offset
	// Gaps lists the latest 4,096 gaps, and Missing counts the offsets of all.
	Gaps    []Gap
	Missing int64
	RowCounts
	// Mode is how the records became rows. It is stored with the offsets, so that it follows a rollback.
	Mode Mode
	// KeyFormats are those that an upsert table has met, oldest first.
	KeyFormats []tabledata.KeyFormat
	// Truncated is the offset after the last record that has emptied a partition of an upsert table, or 0.
	Truncated int64
	// Identity is the last that the events have shown, and WrongDelete the first.
	Identity    tabledata.Identity
	WrongDelete WrongDelete
	// Schemas are those of the change events that had a row, from feature level 10 on.
	Schemas tabledata.SchemaUses
}

// Of returns where a partition continues: {0, -1} if the table has nothing of it.
func (p Position) Of(partition int32) Offset {
	if partition < 0 || int(partition) >= len(p.Offsets) {
		return Offset{Epoch: -1}
	}
	return p.Offsets[partition]
}

// Range is the part of a partition that a batch covers, including markers, aborted records and gaps.
type Range struct {
	Partition int32
	From      int64
	To        Offset
	Gaps      []Gap
	// Truncated is the offset after a record of the range that empties the partition, or 0. No row of the commit is older.
	Truncated int64 `json:",omitempty"`
	// Identity and WrongDelete are zero unless the records of the range show them.
	Identity    tabledata.Identity `json:",omitempty"`
	WrongDelete WrongDelete        `json:",omitzero"`
	// Schemas are added to those of the position.
	Schemas tabledata.SchemaUses `json:",omitempty"`
}

// Batch is the result of one conversion. Its files hold exactly the committed records of its ranges.
type Batch struct {
	Ranges []Range
	Files  []iceberg.DataFile
	// Deletes are the position delete files of an upsert table.
	Deletes []iceberg.DataFile `json:",omitempty"`
}

// Advance returns the position after some batches. Each range must start exactly where its partition continues.
func (p Position) Advance(batches ...Batch) (Position, error) {
	p.Offsets, p.Gaps = slices.Clone(p.Offsets), slices.Clone(p.Gaps)
	p.Schemas = slices.Clone(p.Schemas)
	for _, b := range batches {
		var offsets, rows int64
		for _, r := range b.Ranges {
			if err := p.add(r); err != nil {
				return Position{}, err
			}
			offsets += r.To.Next - r.From
		}
		for _, f := range b.Files {
			rows += f.Rows
		}
		if rows > offsets {
			return Position{}, fmt.Errorf("a batch has %d rows for %d offsets", rows, offsets)
		}
	}
	p.Gaps = p.Gaps[max(0, len(p.Gaps)-maxGaps):]
	return p, nil
}

func (p *Position) add(r Range) error {
	next := p.Of(r.Partition).Next
	if r.Partition < 0 || r.Partition >= maxPartitions || r.From != next || r.To.Next < next {
		return fmt.Errorf("partition %d continues at offset %d, but a batch covers %d to %d", r.Partition, next, r.From, r.To.Next)
	}
	for _, g := range r.Gaps {
		if g.From < next || g.To <= g.From || g.To > r.To.Next {
			return fmt.Errorf("the gap from %d to %d is outside offsets %d to %d of partition %d", g.From, g.To, next, r.To.Next, r.Partition)
		}
		g.Partition, next = r.Partition, g.To
		p.Gaps = append(p.Gaps, g)
		p.Missing += g.Offsets()
	}
	p.Truncated = cmp.Or(r.Truncated, p.Truncated)
	p.Identity, p.WrongDelete = cmp.Or(r.Identity, p.Identity), cmp.Or(p.WrongDelete, r.WrongDelete)
	for _, use := range r.Schemas {
		p.Schemas.Add(use)
	}
	if r.To.Next == r.From {
		return nil
	}
	for len(p.Offsets) <= int(r.Partition) {
		p.Offsets = append(p.Offsets, Offset{Epoch: -1})
	}
	p.Offsets[r.Partition] = r.To
	return nil
}

// storedPosition is the value of OffsetsKey.
type storedPosition struct {
	Version int    `json:"version"`
	TopicID string `json:"topic-id"`
	// Snapshot and Sequence identify the commit. Both are 0 in a new table.
	Snapshot  int64   `json:"snapshot-id"`
	Sequence  int64   `json:"sequence-number"`
	Next      []int64 `json:"next,omitempty"`
	Epochs    []int32 `json:"epochs,omitempty"`
	Missing   int64   `json:"missing,omitempty"`
	ErrorRows int64   `json:"error-rows,omitempty"`
	// Writers has each partition's Offset.Writer, little endian. It is empty if none is known.
	Writers []byte `json:"writers,omitempty"`
	Mode    Mode   `json:"mode,omitzero"`
	// The other fields exist from feature level 9 on. Unread and Streams have the partitions in which they are not zero.
	Unread         map[int32]Unread   `json:"unread,omitempty"`
	IncompleteRows int64              `json:"incomplete-rows,omitempty"`
	UndeclaredRows int64              `json:"undeclared-rows,omitempty"`
	Truncated      int64              `json:"truncated,omitempty"`
	Streams        map[int32]Stream   `json:"streams,omitempty"`
	Identity       tabledata.Identity `json:"replica-identity,omitempty"`
	WrongDelete    WrongDelete        `json:"wrong-delete,omitzero"`
	// KeyFormats says how many of those in keyFormatsKey apply, so that they follow a rollback.
	KeyFormats int `json:"key-formats,omitempty"`
	// Schemas exists from feature level 10 on.
	Schemas tabledata.SchemaUses `json:"schemas,omitempty"`
}

func (p Position) encode(snapshot, sequence int64) string {
	s := storedPosition{Version: positionVersion, TopicID: p.TopicID, Snapshot: snapshot, Sequence: sequence, Missing: p.Missing, ErrorRows: p.ErrorRows}
	s.Mode, s.Truncated, s.KeyFormats, s.Unread = p.Mode, p.Truncated, len(p.KeyFormats), map[int32]Unread{}
	s.IncompleteRows, s.UndeclaredRows = p.IncompleteRows, p.UndeclaredRows
	s.Streams, s.Identity, s.WrongDelete = map[int32]Stream{}, p.Identity, p.WrongDelete
	s.Schemas = p.Schemas
	recorded := slices.ContainsFunc(p.Offsets, func(o Offset) bool { return o.Writer != history.NoID })
	for i, o := range p.Offsets {
		if o.Unread != (Unread{}) {
			s.Unread[int32(i)] = o.Unread
		}
		if o.Stream != (Stream{}) {
			s.Streams[int32(i)] = o.Stream
		}
		if recorded {
			s.Writers = binary.LittleEndian.AppendUint64(s.Writers, uint64(o.Writer))
		}
		s.Next = append(s.Next, o.Next)
		s.Epochs = append(s.Epochs, o.Epoch)
	}
	return jsonText(s)
}

func decodePosition(text string) (storedPosition, error) {
	var s storedPosition
	err := json.Unmarshal([]byte(text), &s)
	switch {
	case text == "":
		err = errors.New("it is missing")
	case err != nil:
	case s.Version != positionVersion:
		err = fmt.Errorf("it has version %d, and this release reads version %d", s.Version, positionVersion)
	case len(s.Next) != len(s.Epochs),
		len(s.Next) > 0 && slices.Min(s.Next) < 0,
		len(s.Writers) > 0 && len(s.Writers) != writerBytes*len(s.Next):
		err = errors.New("its offsets are invalid")
	default:
		return s, nil
	}
	return s, paused(PositionUnknown, "cannot read %s in the table's metadata: %v", OffsetsKey, err)
}

// position adds the value of GapsKey, without the gaps that a rollback has undone.
func (s storedPosition) position(gaps string) Position {
	p := Position{TopicID: s.TopicID, Missing: s.Missing, Mode: s.Mode, Truncated: s.Truncated, Identity: s.Identity, WrongDelete: s.WrongDelete,
		RowCounts: RowCounts{ErrorRows: s.ErrorRows, IncompleteRows: s.IncompleteRows, UndeclaredRows: s.UndeclaredRows},
		Schemas:   s.Schemas}
	for i, next := range s.Next {
		o := Offset{Next: next, Epoch: s.Epochs[i], Unread: s.Unread[int32(i)], Stream: s.Streams[int32(i)]}
		if len(s.Writers) > 0 {
			o.Writer = history.ID(binary.LittleEndian.Uint64(s.Writers[writerBytes*i:]))
		}
		p.Offsets = append(p.Offsets, o)
	}
	// The list only informs, so an edited one does not stop the table. Missing still counts its offsets.
	var listed []Gap
	if s.Missing > 0 && json.Unmarshal([]byte(gaps), &listed) == nil {
		p.Gaps = slices.DeleteFunc(listed, func(g Gap) bool { return g.To > p.Of(g.Partition).Next })
	}
	return p
}

// LastPosition returns the position of Millrace's last commit to a table of any topic, without gaps and key formats.
func LastPosition(m *iceberg.Metadata) (_ Position, known bool) {
	stored, err := decodePosition(m.Properties[OffsetsKey])
	if err != nil {
		return Position{}, false
	}
	return stored.position(""), true
}

// keyFormats reads the value of keyFormatsKey.
func (s storedPosition) keyFormats(property string) (formats []tabledata.KeyFormat, _ error) {
	if s.KeyFormats <= 0 {
		return nil, nil
	}
	if json.Unmarshal([]byte(property), &formats) != nil || len(formats) < s.KeyFormats {
		return nil, paused(PositionUnknown, "cannot tell which keys are equal: %s in the table's metadata is missing or altered", keyFormatsKey)
	}
	return formats[:s.KeyFormats], nil
}

// jsonText encodes a value that consists of strings and integers, which cannot fail.
func jsonText(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}
