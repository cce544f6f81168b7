package shop

import (
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
)

type link struct {
	next  *link
	value int
}

// second reads through two pointers in one register.
//
//go:noinline
func second(l *link) int {
	l = l.next
	return l.next.value
}

// TestWorksNilPointers checks that each check of a function reports its own line.
func TestWorksNilPointers(t *testing.T) {
	var lines []int
	for _, l := range []*link{nil, {}} {
		func() {
			defer func() {
				recover()
				_, below, _ := strings.Cut(string(debug.Stack()), "shop.second(")
				_, place, _ := strings.Cut(below, "memory_test.go:")
				line, _ := strconv.Atoi(strings.Fields(place)[0])
				lines = append(lines, line)
			}()
			second(l)
		}()
	}
	if len(lines) != 2 || lines[0] != 20 || lines[1] != 21 {
		t.Errorf("got panics in the lines %v, want 20 and 21", lines)
	}
	if got := second(&link{&link{&link{nil, 3}, 2}, 1}); got != 3 {
		t.Errorf("got %d, want 3", got)
	}
}

//go:noinline
func move(to, from *[100]byte) { *to = *from }

//go:noinline
func zero(to *[100]byte) { *to = [100]byte{} }

// TestWorksSmallCopies checks the bytes in and around copies and fills whose size is no multiple of a vector.
func TestWorksSmallCopies(t *testing.T) {
	for _, at := range []int{1, 45, 55, 150} {
		var data [255]byte
		for i := range data {
			data[i] = byte(i + 1)
		}
		check := func(inside func(i int) byte) {
			for i, got := range data {
				want := byte(i + 1)
				if i >= at && i < at+100 {
					want = inside(i - at)
				}
				if got != want {
					t.Fatalf("after a change at %d: got %d at %d, want %d", at, got, i, want)
				}
			}
		}
		move((*[100]byte)(data[at:]), (*[100]byte)(data[50:]))
		check(func(i int) byte { return byte(50 + i + 1) })
		zero((*[100]byte)(data[at:]))
		check(func(int) byte { return 0 })
	}
}

//go:noinline
func increment(b *byte) { *b++ }

// TestWorksEndOfMemory uses the last byte of blocks that make the memory grow. Some end where Go's memory ends.
func TestWorksEndOfMemory(t *testing.T) {
	var blocks [][]byte
	for range 2048 {
		block := make([]byte, 32<<10)
		increment(&block[len(block)-1])
		if got := block[len(block)-1]; got != 1 {
			t.Fatalf("got %d, want 1", got)
		}
		blocks = append(blocks, block)
	}
	runtime.KeepAlive(blocks)
}
