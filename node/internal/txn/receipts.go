package txn

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"millrace/net/wire"
)

// A receipt is a record of __transaction_state. Numbers are big endian, and u is an unsigned varint.
//
//	key     19794 i16 | topic id, 16 bytes | partition i32
//	value   version 0 i8 | end i64 | history u64 | import u64 | coordinator epoch i32 | tear, if any
//	tear    kind i8 | offset i64 | found i64 | length u, topic | length u, transactional id
//
// Kafka's keys begin with 0, and its readers skip those of other kinds.
const receiptKeyKind = 19794

// Place identifies a partition, whatever its topic is named.
type Place struct {
	Topic [16]byte
	Index int32
}

func comparePlaces(a, b Place) int {
	return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Index, b.Index))
}

// Position is the committed end of a partition's log.
type Position struct {
	End int64
	// History is the ID of the leadership that wrote the last offset (package history), or 0 if that is unknown.
	History uint64
	// Import is the number of the topic's last import. A mirror may truncate a log, so positions of different imports are
	// not comparable.
	Import uint64
}

// Receipt is the position of a partition after a marker.
type Receipt struct {
	Place    Place
	Position Position
}

// receipt is what a coordinator keeps of a partition. Every record of a transaction that it has completed there is below End.
type receipt struct {
	Position
	// epoch is that of the coordinator which has written the receipt.
	epoch int32
	// tear is nil unless one was found, and not accepted yet.
	tear *Tear
}

// keep takes a receipt, unless a later one has overtaken it.
func (c *Coordinator) keep(r Receipt) {
	was := c.receipts[r.Place]
	if cmp.Or(cmp.Compare(r.Position.Import, was.Import), cmp.Compare(r.Position.End, was.End)) >= 0 {
		c.receipts[r.Place] = receipt{r.Position, c.epoch, was.tear}
	}
}

// Prune discards the receipts of deleted partitions, except those with a tear. Stale metadata does no harm: a partition
// without a receipt is not compared.
func (c *Coordinator) Prune(now Now, deleted func(Place) bool) Output {
	c.begin(now)
	var pruned []Place
	for _, p := range slices.SortedFunc(maps.Keys(c.receipts), comparePlaces) { //host:ordered the order compares the whole key
		if c.elected && !c.uncompared[p] && c.receipts[p].tear == nil && deleted(p) {
			delete(c.receipts, p)
			pruned = append(pruned, p)
		}
	}
	c.saveReceipts(pruned, save{})
	return c.end()
}

// saveReceipts writes the receipts of some partitions in a batch of their own.
func (c *Coordinator) saveReceipts(places []Place, then save) {
	if len(places) > 0 {
		c.token++
		c.saving[c.token] = then
		c.out.Appends = append(c.out.Appends, Append{Token: c.token, Receipts: c.receiptRecords(places)})
	}
}

// receiptRecords returns a record for each partition, or a tombstone if it has no receipt.
func (c *Coordinator) receiptRecords(places []Place) (records []Record) {
	for _, p := range places {
		key := append(binary.BigEndian.AppendUint16(make([]byte, 0, 22), receiptKeyKind), p.Topic[:]...)
		next := Record{Key: binary.BigEndian.AppendUint32(key, uint32(p.Index))}
		if r, ok := c.receipts[p]; ok {
			next.Value = r.encode()
		}
		records = append(records, next)
	}
	return records
}

func (r *receipt) encode() []byte {
	b := make([]byte, 1, 29)
	for _, n := range [...]uint64{uint64(r.End), r.History, r.Import} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(r.epoch))
	if r.tear == nil {
		return b
	}
	b = binary.BigEndian.AppendUint64(append(b, byte(r.tear.Kind)), uint64(r.tear.Offset))
	b = binary.BigEndian.AppendUint64(b, uint64(r.tear.FoundMillis))
	for _, text := range [...]string{r.tear.Topic, r.tear.ID} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return b
}

func isReceiptKey(key []byte) bool {
	return len(key) >= 2 && binary.BigEndian.Uint16(key) == receiptKeyKind
}

func (c *Coordinator) applyReceipt(key, value []byte) error {
	k := wire.NewReader(key[2:])
	place := Place{k.UUID(), k.Int32()}
	k.ExpectEnd()
	if err := k.Err(); err != nil {
		return fmt.Errorf("decode the key of a receipt in __transaction_state: %w", err)
	}
	if value == nil {
		delete(c.receipts, place)
		return nil
	}
	v := wire.NewReader(value)
	if version := v.Int8(); version != 0 {
		return fmt.Errorf("a receipt in __transaction_state has version %d; the supported version is 0", version)
	}
	r := receipt{Position: Position{v.Int64(), uint64(v.Int64()), uint64(v.Int64())}, epoch: v.Int32()}
	if v.Remaining() > 0 {
		r.tear = &Tear{Index: place.Index, Kind: TearKind(v.Int8()), Offset: v.Int64(), FoundMillis: v.Int64()}
		r.tear.Topic, r.tear.ID = readText(v), readText(v)
	}
	v.ExpectEnd()
	if err := v.Err(); err != nil {
		return fmt.Errorf("decode a receipt in __transaction_state: %w", err)
	}
	c.receipts[place] = r
	return nil
}

func readText(r *wire.Reader) string {
	var text []byte
	for n := r.Uvarint(); n > 0 && r.Err() == nil; n-- {
		text = append(text, byte(r.Int8()))
	}
	return string(text)
}
