package schemas

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"strings"

	"millrace/internal/base/ordered"
)

// key is the key of most of an image's maps, each of which says what the fields mean.
type key struct {
	name        string
	number      int32
	other       string
	otherNumber int32
}

func (k key) Compare(o key) int {
	if c := strings.Compare(k.name, o.name); c != 0 {
		return c
	}
	if k.number != o.number {
		return cmp.Compare(k.number, o.number)
	}
	return cmp.Or(strings.Compare(k.other, o.other), cmp.Compare(k.otherNumber, o.otherNumber))
}

func (k key) Hash() uint64 {
	h := ordered.Mix(ordered.String(k.name).Hash() + uint64(k.number))
	return ordered.Mix(ordered.Mix(h+ordered.String(k.other).Hash()) + uint64(k.otherNumber))
}

// below iterates over the versions whose keys have a name and a number.
func below(m ordered.Map[key, *Version], name string, number int32) func(func(*Version) bool) {
	return func(yield func(*Version) bool) {
		m.From(key{name: name, number: number, otherNumber: math.MinInt32}, func(k key, v *Version) bool {
			return k.name == name && k.number == number && yield(v)
		})
	}
}

type guidKey struct {
	guid GUID
	id   key
}

func (k guidKey) Compare(o guidKey) int {
	return cmp.Or(bytes.Compare(k.guid[:], o.guid[:]), k.id.Compare(o.id))
}

func (k guidKey) Hash() uint64 { return ordered.Mix(binary.BigEndian.Uint64(k.guid[:]) + k.id.Hash()) }
