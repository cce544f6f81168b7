package rewrite

import "encoding/binary"

// The opcodes that this package reads or writes by name.
const (
	opUnreachable  = 0x00
	opBlock        = 0x02
	opLoop         = 0x03
	opIf           = 0x04
	opElse         = 0x05
	opEnd          = 0x0b
	opBr           = 0x0c
	opBrIf         = 0x0d
	opBrTable      = 0x0e
	opReturn       = 0x0f
	opCall         = 0x10
	opCallIndirect = 0x11
	opDrop         = 0x1a
	opSelect       = 0x1b
	opLocalGet     = 0x20
	opLocalSet     = 0x21
	opLocalTee     = 0x22
	opGlobalGet    = 0x23
	opGlobalSet    = 0x24
	opFirstLoad    = 0x28
	opI32Load8U    = 0x2d
	opFirstStore   = 0x36
	opI64Store     = 0x37
	opLastStore    = 0x3e
	opMemorySize   = 0x3f
	opMemoryGrow   = 0x40
	opI32Const     = 0x41
	opI64Const     = 0x42
	opF32Const     = 0x43
	opF64Const     = 0x44
	opI32Eqz       = 0x45
	opI32LtU       = 0x49
	opI64Eqz       = 0x50
	opI64LtS       = 0x53
	opI32Clz       = 0x67
	opI32Popcnt    = 0x69
	opI32Add       = 0x6a
	opI32Sub       = 0x6b
	opI64Clz       = 0x79
	opI64Popcnt    = 0x7b
	opI64Add       = 0x7c
	opI64Sub       = 0x7d
	opI64Shl       = 0x86
	opF32Abs       = 0x8b
	opF32Sqrt      = 0x91
	opF64Abs       = 0x99
	opF64Sqrt      = 0x9f
	opI32WrapI64   = 0xa7
	opI64ExtendU   = 0xad
	opLastNumeric  = 0xc4
	opPrefixMisc   = 0xfc
	opPrefixVector = 0xfd

	// These follow opPrefixMisc. Lower values have no operand.
	miscMemoryCopy = 10
	miscMemoryFill = 11

	// These follow opPrefixVector.
	vectorLoad  = 0
	vectorStore = 11
	vectorConst = 12

	typeNone = 0x40
	typeI32  = 0x7f
	typeI64  = 0x7e
)

// operandsOf returns how many values an instruction takes, if it is one that only computes one value from them.
func operandsOf(op byte) (n int, known bool) {
	within := func(first, last byte) bool { return op >= first && op <= last }
	switch {
	case op == opLocalGet, op == opGlobalGet, within(opI32Const, opF64Const):
		return 0, true
	case within(opFirstLoad, opFirstStore-1), op == opI32Eqz, op == opI64Eqz, within(opI32Clz, opI32Popcnt),
		within(opI64Clz, opI64Popcnt), within(opF32Abs, opF32Sqrt), within(opF64Abs, opF64Sqrt),
		within(opI32WrapI64, opLastNumeric):
		return 1, true
	case within(opI32Eqz, opLastNumeric):
		return 2, true
	}
	return 3, op == opSelect
}

// reader decodes bytes. After a read beyond their end it returns zeros, and invalid is set.
type reader struct {
	data    []byte
	at      int
	invalid bool
}

func (r *reader) more() bool { return !r.invalid && r.at < len(r.data) }

func (r *reader) byte() byte {
	if r.at >= len(r.data) {
		r.invalid = true
		return 0
	}
	r.at++
	return r.data[r.at-1]
}

// number reads an unsigned LEB128 number. It also skips a signed one, and returns its value if that is not negative.
func (r *reader) number() int {
	n := 0
	for shift := 0; ; shift += 7 {
		b := r.byte()
		n |= int(b&0x7f) << shift
		if b < 0x80 {
			return n
		}
	}
}

// signed reads a signed LEB128 number.
func (r *reader) signed() int64 {
	var n int64
	for shift := 0; ; shift += 7 {
		b := r.byte()
		if b < 0x80 {
			return n | int64(int8(b<<1)>>1)<<shift
		}
		n |= int64(b&0x7f) << shift
	}
}

func (r *reader) bytes(n int) []byte {
	if n < 0 || n > len(r.data)-r.at {
		r.invalid = true
		return nil
	}
	r.at += n
	return r.data[r.at-n : r.at]
}

// sized reads bytes that follow their length.
func (r *reader) sized() []byte { return r.bytes(r.number()) }

func (r *reader) rest() []byte { return r.bytes(len(r.data) - r.at) }

// skip passes the given bytes if they come next, and reports whether they did.
func (r *reader) skip(expected ...byte) bool {
	if len(r.data)-r.at < len(expected) || string(r.data[r.at:r.at+len(expected)]) != string(expected) {
		return false
	}
	r.at += len(expected)
	return true
}

// instruction reads an instruction and its first operand. A table or a vector instruction sets invalid.
func (r *reader) instruction() (op byte, operand int) {
	op = r.byte()
	switch {
	case op >= opI32Eqz && op <= opLastNumeric:
	case op >= opLocalGet && op <= opGlobalSet, op == opI32Const, op == opI64Const, op == opCall, op == opBr,
		op == opBrIf, op >= opBlock && op <= opIf, op == opMemorySize, op == opMemoryGrow:
		operand = r.number()
	case op >= opFirstLoad && op <= opLastStore, op == opCallIndirect:
		r.number()
		r.number()
	case op == opF32Const:
		r.bytes(4)
	case op == opF64Const:
		r.bytes(8)
	case op == opPrefixMisc:
		r.miscOperands()
	case op == opBrTable, op > opSelect:
		r.invalid = true
	}
	return op, operand
}

func (r *reader) miscOperands() {
	switch kind := r.number(); {
	case kind == miscMemoryCopy:
		r.bytes(2)
	case kind == miscMemoryFill:
		r.bytes(1)
	case kind >= 8:
		r.invalid = true
	}
}

// writer encodes bytes.
type writer []byte

func (w *writer) put(bytes ...byte) { *w = append(*w, bytes...) }

func (w *writer) number(n int) { *w = binary.AppendUvarint(*w, uint64(n)) }

func (w *writer) sized(data []byte) {
	w.number(len(data))
	w.put(data...)
}

// indexed writes an instruction whose operand is an index or a label.
func (w *writer) indexed(op byte, index int) {
	w.put(op)
	w.number(index)
}

// constant writes an instruction whose operand is a signed LEB128 number.
func (w *writer) constant(op byte, value int64) {
	w.put(op)
	for value < -0x40 || value >= 0x40 {
		w.put(byte(value) | 0x80)
		value >>= 7
	}
	w.put(byte(value) & 0x7f)
}

func (w *writer) vectorAccess(kind byte, offset int) {
	const alignment = 0
	w.put(opPrefixVector, kind, alignment)
	w.number(offset)
}
