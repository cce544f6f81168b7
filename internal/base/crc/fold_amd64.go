//go:build !purego

package crc

import "golang.org/x/sys/cpu"

const (
	// stride is what one round of fold takes, in bytes.
	stride = 256
	// leastFolded is the length from which folding is faster than hash/crc32.
	leastFolded = 4 * stride
	// maxFolded bounds one call of fold, which the scheduler cannot interrupt.
	maxFolded = 256 << 10
)

// folds says that the processor has the instructions of fold.
func folds() bool { return cpu.X86.HasAVX512F && cpu.X86.HasAVX512VPCLMULQDQ && cpu.X86.HasSSE42 }

// foldFront adds the front of b to a sum, and returns what is left.
func foldFront(sum uint32, b []byte) (uint32, []byte) {
	for len(b) >= leastFolded && folds() {
		n := min(len(b)-len(b)%stride, maxFolded)
		sum, b = ^fold(^sum, b[:n]), b[n:]
	}
	return sum, b
}

// fold moves the register of a CRC over b, whose length is a multiple of stride and at least twice that.
//
//go:noescape
func fold(register uint32, b []byte) uint32
