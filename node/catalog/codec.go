package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/internal/base/level"
	"millrace/internal/base/sections"
)

// errMalformed is what every decoder returns for bytes that no encoder writes. Committed bytes are never malformed, so it
// means corruption, or a newer format.
var errMalformed = errors.New("catalog: malformed bytes")

// writer appends fields to a byte slice, as a cluster of some level has them.
type writer struct {
	b  []byte
	at level.Level
}

func (w *writer) byte(v byte)   { w.b = append(w.b, v) }
func (w *writer) uint(v uint64) { w.b = binary.AppendUvarint(w.b, v) }
func (w *writer) int(v int64)   { w.b = binary.AppendVarint(w.b, v) }
func (w *writer) id(v ID)       { w.b = append(w.b, v[:]...) }

func (w *writer) string(v string) {
	w.uint(uint64(len(v)))
	w.b = append(w.b, v...)
}

func (w *writer) nodes(v []int32)   { putList(w, v, func(w *writer, n int32) { w.int(int64(n)) }) }
func (w *writer) configs(v Configs) { putList(w, v, putConfig) }

func (w *writer) bool(v bool) {
	if v {
		w.byte(1)
	} else {
		w.byte(0)
	}
}

func putConfig(w *writer, c Config) {
	w.string(c.Name)
	w.string(c.Value)
}

func putList[T any](w *writer, list []T, put func(*writer, T)) {
	w.uint(uint64(len(list)))
	for _, v := range list {
		put(w, v)
	}
}

// reader reads the fields of the catalog's formats. done reports one that is not there.
type reader struct{ sections.Fields }

func readerOf(b []byte) *reader { return &reader{sections.Fields{Left: b}} }

func (r *reader) bool() bool {
	v := r.Byte()
	if v > 1 {
		r.Fail()
	}
	return v == 1
}

func (r *reader) int16() int16 {
	v := r.Signed()
	if v != int64(int16(v)) {
		r.Fail()
	}
	return int16(v)
}

func (r *reader) int8() int8 {
	v := r.Signed()
	if v != int64(int8(v)) {
		r.Fail()
	}
	return int8(v)
}

// secret reads 32 bytes.
func (r *reader) secret() (v [32]byte) {
	a, b := r.ID(), r.ID()
	copy(v[:16], a[:])
	copy(v[16:], b[:])
	return v
}

func (r *reader) string() string { return string(r.Sized()) }

func (r *reader) nodes() []int32 { return getList(r, (*reader).Int32) }

func (r *reader) configs() Configs {
	c := Configs(getList(r, func(r *reader) Config { return Config{r.string(), r.string()} }))
	for i := 1; i < len(c); i++ {
		if c[i-1].Name >= c[i].Name {
			r.Fail()
		}
	}
	return c
}

// getList reads a list. Every element takes at least a byte, so a hostile count costs no memory.
func getList[T any](r *reader, get func(*reader) T) []T {
	n := r.Count(1)
	if n == 0 {
		return nil
	}
	list := make([]T, 0, n)
	for range n {
		list = append(list, get(r))
		if r.Bad {
			return nil
		}
	}
	return list
}

// done returns an error unless all was there and nothing is left.
func (r *reader) done(what string) error {
	if !r.Whole() {
		return fmt.Errorf("%w: %s", errMalformed, what)
	}
	return nil
}
