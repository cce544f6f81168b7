package rewrite

import (
	"bytes"
	"errors"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// Steps is the name of the exported global, an i64, that has the number of steps that the program may still take.
const Steps = "steps"

const (
	header = "\x00asm\x01\x00\x00\x00"

	sectionCustom = 0
	sectionImport = 2
	sectionGlobal = 6
	sectionExport = 7
	sectionCode   = 10

	exportGlobal  = 3
	functionNames = 1
)

// spinning are the functions that wait for signals, which a guest never receives.
var spinning = []string{"os_signal.loop", "os_signal.signalWaitUntilIdle"}

// unwinding are the functions that a call never returns from. They unwind the stack, and resume elsewhere.
var unwinding = []string{"runtime.sigpanic", "runtime.morestack", "runtime.morestack_noctxt"}

var errForm = errors.New("the WebAssembly module does not have the form that Go's linker writes")

type section struct {
	id   byte
	data []byte
}

// module is what the rewriting of a function needs to know of the others. Functions are numbered from the first import.
type module struct {
	sections []section
	imports  int
	names    map[int]string
	// steps is the index of the global Steps.
	steps int
	// stalled and deferReturn are the numbers of the function that reports a loop, and of runtime.deferreturn.
	stalled, deferReturn int
	// neverReturn has the numbers of the unwinding functions.
	neverReturn []int
}

// Module returns the rewritten form of a module. A loop that runs out of steps calls the Go function whose name ends in
// stalled, which has no arguments, must not grow the stack, and must not return.
func Module(wasm []byte, stalled string) ([]byte, error) {
	m, err := parse(wasm)
	if err != nil {
		return nil, err
	}
	for number, name := range m.names {
		switch {
		case strings.HasSuffix(name, stalled):
			m.stalled = number
		case name == "runtime.deferreturn":
			m.deferReturn = number
		case slices.Contains(unwinding, name):
			m.neverReturn = append(m.neverReturn, number)
		}
	}
	if m.stalled == 0 || m.deferReturn == 0 {
		return nil, errForm
	}
	out := append(make(writer, 0, len(wasm)), header...)
	for _, s := range m.sections {
		parts, err := m.rewriteSection(s)
		if err != nil {
			return nil, err
		}
		size := 0
		for _, part := range parts {
			size += len(part)
		}
		out.indexed(s.id, size)
		for _, part := range parts {
			out.put(part...)
		}
	}
	return out, nil
}

func parse(wasm []byte) (*module, error) {
	m, r := &module{names: map[int]string{}}, &reader{data: wasm}
	if !r.skip([]byte(header)...) {
		return nil, errForm
	}
	for r.more() {
		s := section{r.byte(), r.sized()}
		m.sections = append(m.sections, s)
		content := &reader{data: s.data}
		switch s.id {
		case sectionImport: // Go imports only functions
			m.imports = content.number()
		case sectionGlobal:
			m.steps = content.number()
		case sectionCustom:
			m.readNames(content)
		}
	}
	if r.invalid {
		return nil, errForm
	}
	return m, nil
}

func (m *module) readNames(r *reader) {
	if string(r.sized()) != "name" || !r.skip(functionNames) {
		return
	}
	names := &reader{data: r.sized()}
	names.number()
	for names.more() {
		number := names.number()
		m.names[number] = string(names.sized())
	}
}

// rewriteSection returns the new content of a section in parts.
func (m *module) rewriteSection(s section) ([]writer, error) {
	var added writer
	switch s.id {
	case sectionCode:
		return m.rewriteCode(s.data)
	case sectionGlobal:
		const mutable = 1
		added.put(typeI64, mutable)
		added.constant(opI64Const, math.MaxInt64)
		added.put(opEnd)
	case sectionExport:
		added.sized([]byte(Steps))
		added.indexed(exportGlobal, m.steps)
	default:
		return []writer{s.data}, nil
	}
	r := &reader{data: s.data}
	var count writer
	count.number(r.number() + 1)
	return []writer{count, r.rest(), added}, nil
}

// rewriteCode rewrites the functions on all cores.
func (m *module) rewriteCode(data []byte) ([]writer, error) {
	r := &reader{data: data}
	r.number()
	count := data[:r.at]
	var bodies [][]byte
	for r.more() {
		bodies = append(bodies, r.sized())
	}
	if r.invalid {
		return nil, errForm
	}
	if !m.reserveSparePage(bodies) {
		return nil, errForm
	}
	parts := make([]writer, runtime.GOMAXPROCS(0))
	var workers sync.WaitGroup
	for part := range parts {
		workers.Go(func() {
			var f function
			out := make(writer, 0, len(data)/len(parts))
			for i := len(bodies) * part / len(parts); i < len(bodies)*(part+1)/len(parts); i++ {
				out.sized(m.rewriteFunction(&f, m.imports+i, bodies[i]))
			}
			parts[part] = out
		})
	}
	workers.Wait()
	return append([]writer{count}, parts...), nil
}

// reserveSparePage keeps Go from using the last page of its memory, and reports whether it could. The runtime asks for
// the size once, at its start, and grows the memory by as much as it adds to that size.
func (m *module) reserveSparePage(bodies [][]byte) bool {
	size := []byte{opMemorySize, 0}
	for i, body := range bodies {
		if m.names[m.imports+i] == "runtime.currentMemory" && bytes.Count(body, size) == 1 {
			bodies[i] = bytes.Replace(body, size, append(size, opI32Const, 1, opI32Sub), 1)
			return true
		}
	}
	return false
}

// rewriteFunction returns the new body of a function, which is valid until the next use of f.
func (m *module) rewriteFunction(f *function, number int, body []byte) []byte {
	name := m.names[number]
	if slices.Contains(spinning, name) {
		const noLocals = 0
		return []byte{
			noLocals, opGlobalGet, globalSP, opI32Const, returnAddressBytes, opI32Add, opGlobalSet, globalSP,
			opI32Const, 0, opEnd,
		}
	}
	f.reset(m, number, strings.HasPrefix(name, "runtime.") || strings.HasPrefix(name, "internal_"))
	if !f.parse(body) {
		return body
	}
	return f.write()
}
