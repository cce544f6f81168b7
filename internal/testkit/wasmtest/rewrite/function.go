package rewrite

import "slices"

// Go compiles a function with calls or jumps to this form, in which local 0 is the place to continue at:
//
//	block               if it has calls: a branch to this block unwinds the stack, to switch goroutines
//	  loop              if it has jumps: each sets local 0, and branches to this loop
//	    block ... block
//	      br_table      from each place to its segment
//	    end
//	    segment 0
//	    end
//	    ...
//	    segment n
//
// In the new form a forward jump branches to the end of the block before its segment. The table lists only the
// segments that a goroutine resumes at or jumps back to, and only targets of branches keep their blocks.
//
// A call that never returns, for a nil pointer, a full stack or the end of the steps, moves to an exit at the end of the
// function. The usual path then has no branch to take around it. An exit finds the place of its call in local 0.

const (
	globalSP           = 0
	localPlace         = 0
	localSP            = 1
	returnAddressBytes = 8
)

// segment is code that is entered only at its start.
type segment struct {
	// dispatched reports that the table leads to the segment, and targeted that a forward jump does.
	dispatched, targeted bool
	// entry is its index in the new table, and block the number of the new blocks that end before its own.
	entry, block int
}

type editKind int

const (
	segmentStart editKind = iota
	jump
	// jumpIf is an if block that has nothing but a forward jump.
	jumpIf
	unwindIf
	// exitIf is an if block that has nothing but a call that never returns.
	exitIf
)

// edit is a range of the old body that is written anew.
type edit struct {
	kind     editKind
	from, to int
	// nesting counts the enclosing blocks within the segment.
	nesting int
	// place is the target of a jump, or the return address of an exitIf, whose index in function.exits is exit.
	place, exit int
}

// function is the state of the rewriting of one function. Its slices are reused for the next.
type function struct {
	*module
	number int
	// inRuntime is set for Go's runtime, whose stack cannot be traced at every place.
	inRuntime bool

	body []byte
	// declarations are those of the locals, without their number. locals counts these and the parameter.
	declarations   []byte
	groups, locals int
	// The segments are from codeStart to codeEnd.
	codeStart, codeEnd int
	hasLoop, jumpsBack bool
	// exits has the function that each exit calls.
	exits []int
	bases bases
	// table has the segment of each place.
	table    []int
	segments []segment
	edits    []edit
	out      writer
}

func (f *function) reset(m *module, number int, inRuntime bool) {
	*f = function{
		module: m, number: number, inRuntime: inRuntime,
		table: f.table[:0], segments: f.segments[:0], edits: f.edits[:0], exits: f.exits[:0], out: f.out[:0],
	}
}

// parse reports whether a body has Go's form.
func (f *function) parse(body []byte) bool {
	f.body = body
	r := &reader{data: body}
	return f.parseHead(r) && f.parseSegments(r)
}

func (f *function) parseHead(r *reader) bool {
	f.groups, f.locals = r.number(), 1
	start := r.at
	for i := f.groups; i > 0 && r.more(); i-- {
		f.locals += r.number()
		r.byte()
	}
	f.declarations = f.body[start:r.at]
	if !r.skip(opGlobalGet, globalSP, opLocalSet, localSP) {
		return false
	}
	r.skip(opBlock, typeNone)
	f.hasLoop = r.skip(opLoop, typeNone)
	for r.skip(opBlock, typeNone) {
	}
	if !r.skip(opLocalGet, localPlace, opBrTable) {
		return false
	}
	for i := r.number(); i >= 0 && r.more(); i-- {
		f.table = append(f.table, r.number())
	}
	if !r.skip(opEnd) {
		return false
	}
	f.codeStart = r.at
	// The runtime's assembly resumes at places that follow no call. It has no jumps.
	isAssembly := f.inRuntime && !f.hasLoop
	for i := range f.table[len(f.table)-1] + 1 {
		f.segments = append(f.segments, segment{dispatched: i == 0 || isAssembly})
	}
	return true
}

// parseSegments finds the branches, and the segments that they lead to.
func (f *function) parseSegments(r *reader) bool {
	current, nesting, lastIf := 0, 0, 0
	last := len(f.segments) - 1
	for r.more() {
		from := r.at
		op, operand := r.instruction()
		switch op {
		case opBlock, opLoop:
			nesting++
		case opIf:
			if f.parseExit(r, from, nesting) {
				continue
			}
			nesting++
			lastIf = from
		case opEnd:
			if nesting > 0 {
				nesting--
				continue
			}
			if current == last {
				f.codeEnd = from
				return true
			}
			current++
			f.edits = append(f.edits, edit{kind: segmentStart, from: from, to: r.at})
		case opCall:
			if operand == f.deferReturn { // a recovered panic resumes before this call
				f.segments[current].dispatched = true
			}
		case opI32Const:
			if !f.hasLoop || !r.skip(opLocalSet, localPlace, opBr) {
				continue
			}
			if r.number() != nesting+last-current || operand >= len(f.table) {
				return false
			}
			e := edit{kind: jump, from: from, to: r.at, nesting: nesting, place: operand}
			isFirstInIf := from == lastIf+2
			if f.markJump(current, operand) && isFirstInIf && r.skip(opEnd) {
				nesting--
				e = edit{kind: jumpIf, from: lastIf, to: r.at, nesting: nesting, place: operand}
			}
			f.edits = append(f.edits, e)
		case opBr, opBrIf:
			if operand < nesting {
				continue
			}
			if op == opBr || operand != nesting+last-current+count(f.hasLoop) {
				return false
			}
			f.segments[min(current+1, last)].dispatched = true
			f.edits = append(f.edits, edit{kind: unwindIf, from: from, to: r.at, nesting: nesting})
		}
	}
	return false
}

// parseExit reads the rest of an if block that only makes a call that never returns, and reports whether it was one.
func (f *function) parseExit(r *reader, from, nesting int) bool {
	ahead := *r
	address, ok := ahead.push()
	if !ok || address>>placeBits != f.address()>>placeBits || !ahead.skip(opI32Const, 0, opCall) {
		return false
	}
	callee := ahead.number()
	if !slices.Contains(f.neverReturn, callee) || !ahead.skip(opGlobalGet, globalSP, opLocalSet, localSP, opBrIf) {
		return false
	}
	ahead.number()
	if !ahead.skip(opEnd) {
		return false
	}
	*r = ahead
	f.edits = append(f.edits, edit{
		kind: exitIf, from: from, to: r.at, nesting: nesting, place: int(address - f.address()), exit: f.exitTo(callee),
	})
	return true
}

// exitTo returns the index of the exit that calls a function, and adds that exit if it is new.
func (f *function) exitTo(callee int) int {
	if !slices.Contains(f.exits, callee) {
		f.exits = append(f.exits, callee)
	}
	return slices.Index(f.exits, callee)
}

// address returns the address of the function's place 0.
func (f *function) address() int64 { return int64(firstFunction+f.number-f.imports) << placeBits }

// markJump records a jump from a segment to a place, and reports whether it leads forward.
func (f *function) markJump(current, place int) bool {
	target := f.table[place]
	if target > current {
		f.segments[target].targeted = true
		return true
	}
	f.segments[target].dispatched, f.jumpsBack = true, true
	if !f.inRuntime {
		f.exitTo(f.stalled)
	}
	return false
}

func count(present bool) int {
	if present {
		return 1
	}
	return 0
}
