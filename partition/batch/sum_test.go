package batch

import (
	"bytes"
	"hash/crc32"
	"testing"

	"pgregory.net/rapid"
)

func TestJoinSums(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := rapid.SliceOf(rapid.Byte()).Draw(t, "first")
		b := rapid.SliceOfN(rapid.Byte(), 0, 5000).Draw(t, "second")
		sum := func(p []byte) uint32 { return crc32.Checksum(p, crc32.MakeTable(crc32.Castagnoli)) }
		if got, want := JoinSums(sum(a), sum(b), len(b)), sum(append(a, b...)); got != want {
			t.Errorf("joined %08x, computed %08x", got, want)
		}
	})
}

func TestWholeSum(t *testing.T) {
	b := foreign(t, None, []Record{{Value: make([]byte, 40<<10)}})
	StampOffset(b, 1234567, 8)
	if got, want := WholeSum(b), crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)); got != want {
		t.Errorf("joined %08x, computed %08x", got, want)
	}
	StampTime(b, true, 99)
	if got, want := WholeSum(b), crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)); got != want {
		t.Errorf("after StampTime: joined %08x, computed %08x", got, want)
	}
}

func TestInnerSum(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := bytes.Repeat(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"), rapid.IntRange(1, 100_000).Draw(t, "times"))
		from := rapid.IntRange(0, len(b)).Draw(t, "from")
		to := rapid.IntRange(from, len(b)).Draw(t, "to")
		if got, want := InnerSum(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)), from, to), crc32.Checksum(b[from:to], crc32.MakeTable(crc32.Castagnoli)); got != want {
			t.Errorf("derived %08x, computed %08x", got, want)
		}
	})
}

// BenchmarkJoinSums shows from which length on a known sum is worth joining.
func BenchmarkJoinSums(b *testing.B) {
	part := make([]byte, 4<<10+0x123)
	b.Run("joined", func(b *testing.B) {
		for sum := uint32(1); b.Loop(); {
			sum = JoinSums(sum, WholeSum(part), len(part))
		}
	})
	b.Run("read", func(b *testing.B) {
		for sum := uint32(1); b.Loop(); {
			sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), part)
		}
	})
}

func TestMultiplyMatchesTheBitwiseProduct(t *testing.T) {
	factors := []uint32{0, 1, one, 0xffffffff, 0x11111111, 0x88888888} // dense ones cause the most carries
	for i := range uint32(200) {
		factors = append(factors, i*0x9e3779b9)
	}
	for _, a := range factors {
		for _, b := range factors {
			var want uint32
			for x, y := a, b; x != 0; x, y = x<<1, y>>1^polynomial&-(y&1) {
				want ^= y & -(x >> 31)
			}
			if got := multiply(a, b); got != want {
				t.Fatalf("%#x * %#x: got %#x, want %#x", a, b, got, want)
			}
		}
	}
}
