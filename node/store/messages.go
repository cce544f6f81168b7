package store

import (
	"encoding/binary"

	"millrace/node/store/internal/peercall"
)

// nodeFlags is what a node announces about itself. Every release ignores the flags that it does not know.
type nodeFlags byte

const (
	flagLeaving nodeFlags = 1 << iota
	flagFull
	flagUnregistered
)

// encodeLeaders encodes the message in which a node announces the shards that it leads.
func encodeLeaders(flags nodeFlags, leaders []*announcement) []byte {
	b := make([]byte, 2, 16+16*len(leaders))
	b[0], b[1] = peercall.Version, byte(flags)
	b = binary.AppendUvarint(b, uint64(len(leaders)))
	for _, a := range leaders {
		b = appendAnnouncement(b, a)
	}
	return b
}

// appendAnnouncement encodes an announcement without its node.
func appendAnnouncement(b []byte, a *announcement) []byte {
	b = binary.AppendUvarint(b, a.Shard)
	b = binary.AppendUvarint(b, a.Term)
	b = binary.AppendUvarint(b, a.sequence)
	b = binary.AppendUvarint(b, uint64(len(a.InSync)))
	for _, n := range a.InSync {
		b = binary.AppendVarint(b, int64(n))
	}
	return b
}

func readAnnouncement(f *peercall.Fields) *announcement {
	a := &announcement{Shard: f.Unsigned(), Term: f.Unsigned(), sequence: f.Unsigned()}
	for n := f.Count(1); n > 0; n-- {
		a.InSync = append(a.InSync, f.Int32())
	}
	return a
}

func decodeLeaders(b []byte) (flags nodeFlags, leaders []*announcement, err error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return 0, nil, peercall.ErrMalformed
	}
	flags = nodeFlags(f.Byte())
	for n := f.Count(4); n > 0; n-- {
		a := readAnnouncement(&f)
		if f.Bad {
			break
		}
		leaders = append(leaders, a)
	}
	return flags, leaders, f.Done()
}

func encodeHeartbeat(b heartbeat) []byte {
	out := binary.AppendVarint([]byte{peercall.Version}, b.epoch)
	return append(out, b.incarnation[:]...)
}

func decodeHeartbeat(b []byte) (out heartbeat, err error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return out, peercall.ErrMalformed
	}
	out.epoch, out.incarnation = f.Signed(), f.ID()
	return out, f.Done()
}
