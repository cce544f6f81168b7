package source

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"testing"

	"millrace/partition/batch"
)

func oldMessage(magic byte, codec batch.Codec, offset uint64, value []byte) []byte {
	order, body := binary.BigEndian, []byte{magic, byte(codec)}
	if magic == 1 {
		body = order.AppendUint64(body, 77)
	}
	body = order.AppendUint32(body, math.MaxUint32) // a null key
	body = append(order.AppendUint32(body, uint32(len(value))), value...)
	head := order.AppendUint32(order.AppendUint64(nil, offset), uint32(len(body)+4))
	return append(order.AppendUint32(head, crc32.ChecksumIEEE(body)), body...)
}

func TestOldMessagesKeepTheirOffsets(t *testing.T) {
	var inner bytes.Buffer
	w := gzip.NewWriter(&inner)
	w.Write(slices.Concat(oldMessage(1, batch.None, 0, []byte("b")), oldMessage(1, batch.None, 2, []byte("c"))))
	w.Close()
	all := slices.Concat(oldMessage(0, batch.None, 3, []byte("a")), oldMessage(1, batch.Gzip, 9, inner.Bytes()))
	for from, want := range map[int64]string{0: "3:a@-1 7:b@77 9:c@77 ", 8: "9:c@77 "} {
		batches, err := convert(slices.Concat(all, all[:20]), from)
		got := ""
		invalid := batch.Batches(batches, func(_ *batch.Header, one []byte) error {
			records, err := batch.Read(one, nil, 0)
			for r := (batch.Record{}); err == nil && records.Next(&r); {
				got += fmt.Sprintf("%d:%s@%d ", r.Offset, r.Value, r.Timestamp)
			}
			return err
		})
		if err != nil || invalid != nil || got != want {
			t.Errorf("from offset %d: got %q, %v, %v, want %q", from, got, err, invalid, want)
		}
	}
	all[20]++
	if _, err := convert(all, 0); !errors.Is(err, errCorruptMessage) {
		t.Errorf("a changed byte: got %v, want %v", err, errCorruptMessage)
	}
}
