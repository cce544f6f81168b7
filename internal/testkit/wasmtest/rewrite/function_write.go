package rewrite

const (
	// callSteps makes a call count for about as much time as it takes, compared with one round of a small loop.
	callSteps = 2
	// firstFunction is the upper part of the address of the first function, as in Go's linker. The lower has the place.
	firstFunction = 0x1000
	placeBits     = 16
)

// write returns the new body of a parsed function.
func (f *function) write() []byte {
	blocks := f.numberSegments()
	w := &f.out
	w.number(f.groups + 1)
	w.put(f.declarations...)
	w.put(addedLocals, typeI32)
	f.writeSteps(callSteps)
	f.writeHead(blocks)
	// open counts the blocks of the segments that are yet to start.
	at, current, open := f.codeStart, 0, blocks-1
	for _, e := range f.edits {
		f.writeCode(at, e.from)
		at = e.to
		outside := e.nesting + open
		switch e.kind {
		case segmentStart:
			current++
			if f.segments[current].hasBlock() {
				w.put(opEnd)
				open--
				f.bases = bases{}
			}
		case unwindIf:
			w.indexed(opBrIf, outside+count(f.jumpsBack)+len(f.exits))
		case exitIf:
			f.writeExitIf(e.exit, e.place, outside)
		case jumpIf:
			w.indexed(opBrIf, outside-blocks+f.segments[f.table[e.place]].block)
		case jump:
			if target := f.table[e.place]; target > current {
				w.indexed(opBr, outside-blocks+f.segments[target].block)
			} else {
				f.writeJumpBack(e.place, outside)
			}
		}
	}
	f.writeCode(at, f.codeEnd)
	if f.jumpsBack {
		w.put(opEnd)
	}
	const unwinds = 1
	w.put(opUnreachable, opEnd)
	for _, callee := range f.exits {
		f.writeExit(callee)
	}
	w.put(opI32Const, unwinds, opEnd)
	return f.out
}

func (s segment) hasBlock() bool { return s.dispatched || s.targeted }

// numberSegments sets the entry and the block of each segment, and returns the number of blocks.
func (f *function) numberSegments() (blocks int) {
	entries := 0
	for i := range f.segments {
		s := &f.segments[i]
		s.entry, s.block = entries, blocks
		entries += count(s.dispatched)
		blocks += count(s.hasBlock())
	}
	return blocks
}

// writeHead opens the blocks, and branches to the segment of the place in local 0.
func (f *function) writeHead(blocks int) {
	w := &f.out
	for range 1 + len(f.exits) {
		w.put(opBlock, typeNone)
	}
	if f.jumpsBack {
		w.put(opLocalGet, localPlace, opIf, typeNone)
		f.writeEntryOfPlace()
		w.put(opLocalSet, localPlace, opEnd, opLoop, typeNone)
	}
	for range blocks {
		w.put(opBlock, typeNone)
	}
	w.put(opLocalGet, localPlace, opI32Eqz, opBrIf, 0)
	if f.jumpsBack {
		w.put(opLocalGet, localPlace)
	} else {
		f.writeEntryOfPlace()
	}
	last := f.segments[len(f.segments)-1]
	w.indexed(opBrTable, last.entry+count(last.dispatched)-1)
	for _, s := range f.segments {
		if s.dispatched {
			w.number(s.block)
		}
	}
	w.put(opEnd)
}

// writeEntryOfPlace computes the index in the new table from the place in local 0. Return addresses must keep their
// places, by which the runtime finds stack maps. The index is the number of dispatched segments that start after place
// 0 and no later than the place, and is counted in bit masks, which cost the compiler far less than branches.
func (f *function) writeEntryOfPlace() {
	const wordBits = 64
	w := &f.out
	w.put(opI32Const, 0)
	before := 0
	for first := 0; first < len(f.table); first += wordBits {
		var starts uint64
		inWord := 0
		for place := max(first, 1); place < min(first+wordBits, len(f.table)); place++ {
			if s := f.table[place]; s != f.table[place-1] && f.segments[s].dispatched {
				starts |= 1 << (place - first)
				inWord++
			}
		}
		// A shift by 63-place, which WebAssembly takes modulo 64, drops the bits of the later places.
		w.constant(opI64Const, int64(starts))
		w.put(opI32Const, wordBits-1, opLocalGet, localPlace, opI32Sub, opI64ExtendU)
		w.put(opI64Shl, opI64Popcnt, opI32WrapI64)
		w.constant(opI32Const, int64(before))
		w.put(opI32Add, opLocalGet, localPlace)
		// The result of the earlier words stays if the place is before this one.
		w.constant(opI32Const, int64(first))
		w.put(opI32LtU, opSelect)
		before += inWord
	}
}

func (f *function) writeSteps(steps int64) {
	w := &f.out
	w.indexed(opGlobalGet, f.steps)
	w.constant(opI64Const, steps)
	w.put(opI64Sub)
	w.indexed(opGlobalSet, f.steps)
}

// writeJumpBack counts a step, and continues at an earlier place through the loop with the given label.
func (f *function) writeJumpBack(place, label int) {
	w := &f.out
	f.writeSteps(1)
	if !f.inRuntime {
		w.indexed(opGlobalGet, f.steps)
		w.put(opI64Const, 0, opI64LtS)
		// A stack trace shows the line of the address before the return address.
		f.writeExitIf(f.exitTo(f.stalled), place+1, label)
	}
	w.constant(opI32Const, int64(f.segments[f.table[place]].entry))
	w.put(opLocalSet, localPlace)
	w.indexed(opBr, label)
}

// writeExitIf takes an exit if the value on the operand stack is true. outside is the label around the segments.
func (f *function) writeExitIf(exit, place, outside int) {
	w := &f.out
	w.constant(opI32Const, int64(place))
	w.put(opLocalSet, localPlace)
	w.indexed(opBrIf, outside+count(f.jumpsBack)+exit)
}

// writeExit calls a function as if from the place in local 0, and ends the next block.
func (f *function) writeExit(callee int) {
	w := &f.out
	w.put(opGlobalGet, globalSP, opI32Const, returnAddressBytes, opI32Sub, opGlobalSet, globalSP, opGlobalGet, globalSP)
	w.constant(opI64Const, f.address())
	w.put(opLocalGet, localPlace, opI64ExtendU, opI64Add)
	w.put(pushEnd...)
	w.put(opI32Const, 0)
	w.indexed(opCall, callee)
	w.put(opReturn, opEnd)
}
