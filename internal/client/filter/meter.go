package filter

import (
	"context"
	"errors"

	"millrace/internal/format/schema"
)

const (
	// A record may take baseSteps, and stepsPerByte more for each byte that is read of it. A step is about 20 ns.
	baseSteps    = 4 << 20
	stepsPerByte = 8
	// bytesPerStep is how much text is compared, searched or copied in a step.
	bytesPerStep = 16
	// pollSteps separate two looks at the context.
	pollSteps = 4096
	// What a filter builds may take baseMemory, and memoryPerByte more for each byte that is read of the record.
	baseMemory    = 8 << 20
	memoryPerByte = 2
	// unleasedMemory is built without a lease.
	unleasedMemory = 128 << 10
	// elementBytes is the memory of an element of a list or an index, with its value and the spare capacity.
	elementBytes = 64
)

// ErrTooCostly means that a filter needs more time or memory for one record than it may.
var ErrTooCostly = errors.New("the filter exceeds its cost limit")

// stop is the panic that ends an evaluation. An error would not, since || and && may ignore that.
type stop struct{ cause error }

// meter charges the evaluation for one record.
type meter struct {
	ctx context.Context
	// read counts the bytes of the record that the filter has asked for.
	read int
	// steps have been charged, and at nextPoll of them the limit and the context are checked.
	steps, nextPoll int64
	// built is the memory of the values that are in use, and kept that of what stays until the record is done.
	built, kept int
	// indexes is the memory of the record's documents.
	indexes int
	lease   schema.Lease
}

func (m *meter) charge(steps int) {
	m.steps += int64(steps)
	if m.steps >= m.nextPoll {
		m.poll()
	}
}

func (m *meter) poll() {
	if m.steps > baseSteps+stepsPerByte*int64(m.read) {
		panic(stop{ErrTooCostly})
	}
	if err := m.ctx.Err(); err != nil {
		panic(stop{err})
	}
	m.nextPoll = m.steps + pollSteps
}

// scan charges for reading text.
func (m *meter) scan(bytes int) { m.charge(1 + bytes/bytesPerStep) }

// build charges for a value that is about to be allocated.
func (m *meter) build(bytes int) {
	m.scan(bytes)
	m.built += bytes
	if m.built+m.kept > unleasedMemory {
		m.reserve()
	}
}

// keep is build for memory that is not released with the value that needed it.
func (m *meter) keep(bytes int) {
	m.kept += bytes
	m.scan(bytes)
	m.reserve()
}

func (m *meter) reserve() {
	if m.built+m.kept > baseMemory+memoryPerByte*m.read {
		panic(stop{ErrTooCostly})
	}
	total := m.built + m.kept + m.indexes
	if m.lease.Grow(total) == nil {
		return
	}
	if err := m.lease.Await(m.ctx, total); err != nil {
		panic(stop{err})
	}
}
