package rewrite

// wazero checks the bounds of each memory access, and the checks are most of the machine code and of its time. It
// leaves a check out if an earlier one has covered a greater offset from the same value, but Go computes each address
// anew. This file writes an address as a base in a local, which is checked once for a whole page, and an offset.
//
// A base is valid until the next call or the next join of two paths. Local 1, which was Go's copy of SP, is the base of
// the stack. It is below SP by a return address, so that it serves calls too.

const (
	// spareBytes is the size of the page at the end of the memory that Go does not use. A valid base passes its check
	// because of that page.
	spareBytes = 64 << 10
	// heapBases is the number of added locals for bases. Two more follow them, for the operands of a copy.
	heapBases   = 8
	addedLocals = heapBases + 2
	// Copies and fills from vectorBytes to maxInlineBytes become vector instructions. wazero calls memmove for a copy,
	// and several times for a fill.
	vectorBytes    = 16
	maxInlineBytes = 192
)

// pushStart is the start of each call, up to the value of the return address. pushEnd follows that value.
var (
	pushStart = []byte{
		opLocalGet, localSP, opI32Const, returnAddressBytes, opI32Sub, opLocalTee, localSP, opGlobalSet, globalSP,
		opLocalGet, localSP, opI64Const,
	}
	pushEnd = []byte{opI64Store, 3, 0}
)

// bases says which bases are valid.
type bases struct {
	stack bool
	// heap has the local from which each base was taken, or 0.
	heap [heapBases]int
}

// shift is an addition to the offset of the access at a position of the old body.
type shift struct{ at, by int }

// writeCode writes a range of the old body that has no edit.
func (f *function) writeCode(from, to int) {
	w, r := &f.out, &reader{data: f.body[:to], at: from}
	// A load directly follows its address. The value of a store comes between, and has no other store.
	var store shift
	for r.more() {
		start := r.at
		if f.writeIdiom(r) {
			continue
		}
		op, operand := r.instruction()
		switch {
		case op == opLocalGet:
			store = f.writeLocal(r, operand, store)
		case op == opLocalTee && operand == localSP: // global.set follows
		case op == opLocalTee:
			f.discardBase(operand)
			w.indexed(opLocalSet, operand)
			store = f.writeLocal(r, operand, store)
		case op >= opFirstStore && op <= opLastStore && start == store.at:
			r.at = start
			f.writeAccess(r, store.by)
		default:
			w.put(f.body[start:r.at]...)
			f.trackBases(op, operand)
		}
	}
}

// trackBases discards the bases that an instruction makes invalid.
func (f *function) trackBases(op byte, operand int) {
	switch op {
	case opLocalSet:
		f.discardBase(operand)
	case opGlobalSet:
		f.bases.stack = f.bases.stack && operand != globalSP
	case opCall, opCallIndirect, opLoop, opElse, opEnd:
		f.bases = bases{}
	}
}

func (f *function) discardBase(local int) {
	if slot := &f.bases.heap[local%heapBases]; *slot == local {
		*slot = 0
	}
}

// writeIdiom rewrites a fixed sequence of instructions, and reports whether one came next.
func (f *function) writeIdiom(r *reader) bool {
	switch r.data[r.at] {
	case opGlobalGet:
		return r.skip(opGlobalGet, globalSP, opLocalSet, localSP)
	case opLocalGet:
		address, ok := r.push()
		if ok {
			f.writeBase(localSP)
			f.out.put(opGlobalSet, globalSP, opLocalGet, localSP)
			f.out.constant(opI64Const, address)
			f.out.put(pushEnd...)
			f.bases.stack = false
		}
		return ok
	case opI32Const:
		return f.writeSmallBulk(r)
	}
	return false
}

// push reads the push of a return address, if that comes next.
func (r *reader) push() (address int64, ok bool) {
	ahead := *r
	if !ahead.skip(pushStart...) {
		return 0, false
	}
	address = ahead.signed()
	if !ahead.skip(pushEnd...) {
		return 0, false
	}
	*r = ahead
	return address, true
}

// writeLocal writes the value of a local, or the base if an address starts with it. It returns the pending store.
func (f *function) writeLocal(r *reader, local int, pending shift) shift {
	ahead := *r
	access, isAddress := ahead.address(local)
	switch {
	case isAddress:
		*r = ahead
		f.writeBase(local)
		if access.at != r.at {
			return access
		}
		f.writeAccess(r, access.by)
	case local == localSP:
		f.out.indexed(opGlobalGet, globalSP)
	default:
		f.out.indexed(opLocalGet, local)
	}
	return pending
}

// address reads the rest of an address that is a local plus constants, and finds the access that uses it.
func (r *reader) address(local int) (access shift, ok bool) {
	if local == localSP {
		access.by = returnAddressBytes
	}
	if is64 := local != localSP || r.skip(opI64ExtendU); is64 {
		for r.skip(opI64Const) {
			n := r.signed()
			if n < 0 || n >= spareBytes || !r.skip(opI64Add) {
				return access, false
			}
			access.by += int(n)
		}
		if !r.skip(opI32WrapI64) {
			return access, false
		}
	}
	access.at, ok = r.nextAccess()
	return access, ok
}

// nextAccess returns the position of the load or store whose address is on top of the operand stack. It does not
// advance.
func (r *reader) nextAccess() (at int, ok bool) {
	ahead := *r
	for above := 0; ahead.more(); {
		at = ahead.at
		op, _ := ahead.instruction()
		if op >= opFirstStore && op <= opLastStore {
			return at, above == 1
		}
		operands, known := operandsOf(op)
		if !known || operands > above {
			return at, op >= opFirstLoad && op < opFirstStore
		}
		above += 1 - operands
	}
	return 0, false
}

// writeAccess copies a load or a store, with a greater offset.
func (f *function) writeAccess(r *reader, by int) {
	f.out.indexed(r.byte(), r.number())
	f.out.number(r.number() + by)
}

// writeBase writes the base for a local, and computes and checks it if it is not valid.
func (f *function) writeBase(local int) {
	w, base := &f.out, localSP
	if local == localSP {
		if !f.bases.stack {
			w.put(opGlobalGet, globalSP, opI32Const, returnAddressBytes, opI32Sub)
			f.writeCheck(base, spareBytes)
		}
		f.bases.stack = true
	} else {
		slot := local % heapBases
		base = f.locals + slot
		if f.bases.heap[slot] != local {
			w.indexed(opLocalGet, local)
			w.put(opI32WrapI64)
			f.writeCheck(base, spareBytes)
		}
		f.bases.heap[slot] = local
	}
	w.indexed(opLocalGet, base)
}

// writeCheck moves an address to a local, and checks a size from there. wazero removes the load, and keeps its check.
func (f *function) writeCheck(local, size int) {
	const alignment = 0
	f.out.indexed(opLocalTee, local)
	f.out.indexed(opI32Load8U, alignment)
	f.out.number(size - 1)
	f.out.put(opDrop)
}

// writeSmallBulk rewrites a small copy, or a small fill with zeros, and reports whether one came next.
func (f *function) writeSmallBulk(r *reader) bool {
	ahead := *r
	isFill := ahead.skip(opI32Const, 0)
	if !ahead.skip(opI32Const) {
		return false
	}
	size := int(ahead.signed())
	target, source := f.locals+heapBases, f.locals+heapBases+1
	switch {
	case size < vectorBytes || size > maxInlineBytes:
		return false
	case isFill && ahead.skip(opPrefixMisc, miscMemoryFill, 0):
	case !isFill && ahead.skip(opPrefixMisc, miscMemoryCopy, 0, 0):
		f.writeCheck(source, size)
	default:
		return false
	}
	*r = ahead
	f.writeCheck(target, size)
	// All loads precede the stores, because the ranges may overlap. The last vector may overlap the one before.
	w, vectors := &f.out, (size+vectorBytes-1)/vectorBytes
	offset := func(vector int) int { return min(vector*vectorBytes, size-vectorBytes) }
	for i := range vectors {
		w.indexed(opLocalGet, target)
		if isFill {
			w.put(opPrefixVector, vectorConst)
			w.put(make([]byte, vectorBytes)...)
		} else {
			w.indexed(opLocalGet, source)
			w.vectorAccess(vectorLoad, offset(i))
		}
	}
	for i := vectors - 1; i >= 0; i-- {
		w.vectorAccess(vectorStore, offset(i))
	}
	return true
}
