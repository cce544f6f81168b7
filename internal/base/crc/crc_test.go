package crc

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// TestSumsAreThoseOfTheStandardLibrary tries every short length, and long ones around the bounds of a call, at changing alignments.
func TestSumsAreThoseOfTheStandardLibrary(t *testing.T) {
	b, r := noise(1<<20+2048), rand.New(rand.NewPCG(1, 2))
	check := func(length int) {
		from, sum := r.IntN(64), r.Uint32()
		part := b[from : from+length]
		if got, want := Update(sum, part), crc32.Update(sum, castagnoli, part); got != want {
			t.Fatalf("%d bytes from %d after %08x: %08x, want %08x", length, from, sum, got, want)
		}
	}
	for length := range 5000 {
		check(length)
	}
	for _, long := range []int{64 << 10, 256 << 10, 512 << 10, 1 << 20} {
		for _, more := range []int{-257, -256, -1, 0, 1, 255, 256, 1023, 1024, 1025} {
			check(long + more)
		}
	}
	if got := Checksum([]byte("123456789")); got != 0xe3069283 {
		t.Errorf("the check value is %08x", got)
	}
}

// BenchmarkChecksum sums pieces of memory that the caches hold, and of memory that they do not.
func BenchmarkChecksum(b *testing.B) {
	memory := noise(256 << 20)
	for _, c := range []struct{ piece, among int }{{1 << 10, 1 << 10}, {64 << 10, 64 << 10}, {64 << 10, len(memory)}} {
		for name, sum := range map[string]func([]byte) uint32{
			"crc": Checksum, "standard": func(b []byte) uint32 { return crc32.Checksum(b, castagnoli) },
		} {
			b.Run(fmt.Sprintf("%d among %d/%s", c.piece, c.among, name), func(b *testing.B) {
				b.SetBytes(int64(c.piece))
				for at := 0; b.Loop(); at = (at + c.piece) % c.among {
					sum(memory[at : at+c.piece])
				}
			})
		}
	}
}
