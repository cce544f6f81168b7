package wasmtest

import (
	"fmt"

	"github.com/tetratelabs/wazero/experimental"
)

// pageBytes is the unit of a guest's memory.
const pageBytes = 64 << 10

// memory is the memory of an instance. It implements wazero's MemoryAllocator and LinearMemory.
type memory struct {
	in *instance
	// space is the reserved range of addresses, of which data is in use.
	space, data []byte
	// err is a failure of the machine to provide memory within the limit.
	err error
}

func newMemory(in *instance) (*memory, error) {
	space, err := reserve(MaxMemory - pageBytes)
	if err != nil {
		return nil, fmt.Errorf("reserve memory for a test: %w", err)
	}
	return &memory{in: in, space: space}, nil
}

func (m *memory) Allocate(_, _ uint64) experimental.LinearMemory { return m }

// Reallocate grows the memory, or returns nil beyond the limit, upon which Go's runtime prints its stack and exits. The
// memory that the guest starts with is always granted.
func (m *memory) Reallocate(size uint64) []byte {
	if m.data != nil {
		// wazero keeps the size in 32 bits.
		if size > uint64(min(m.in.limits.Memory, MaxMemory-pageBytes)) {
			m.in.beginDump(MemoryLimit)
			return nil
		}
		// A loop that leaks is to be reported for its memory, which is the likelier mistake.
		m.in.renewSteps()
	}
	grown, err := commit(m.space, m.data, int(size))
	if err != nil {
		m.err = fmt.Errorf("allocate memory for a test: %w", err)
		return nil
	}
	m.data = grown
	return grown
}

// Free does nothing: wazero calls it when the guest exits, which is while its code is still running.
func (*memory) Free() {}

func (m *memory) release() { unreserve(m.space) }
