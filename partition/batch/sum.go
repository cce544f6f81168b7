package batch

import (
	"encoding/binary"

	"millrace/internal/base/crc"
)

// MinJoinBytes is the length from which JoinSums is cheaper than reading bytes that are not in the processor's cache.
const MinJoinBytes = 1 << 10

// WholeSum is the CRC32C of all bytes of a batch whose CRC has been checked: that of the bytes in front of the
// attributes, joined with the one that the batch carries. Its cost does not grow with the size.
func WholeSum(b []byte) uint32 {
	front := crc.Checksum(b[:attributesAt])
	return JoinSums(front, binary.BigEndian.Uint32(b[crcAt:]), len(b)-attributesAt)
}

// JoinSums is the CRC32C of two pieces of memory one after the other, from the CRC32Cs of both and the length of the
// second. CRC is linear: the first one's is moved by as many zero bytes.
func JoinSums(first, second uint32, length int) uint32 {
	return shift(first, uint64(length)) ^ second
}

// InnerSum is the CRC32C of b[from:to], from that of b. It reads only what lies outside of the range.
func InnerSum(b []byte, whole uint32, from, to int) uint32 {
	upToEnd := backward.move(whole^crc.Checksum(b[to:]), uint64(len(b)-to))
	return upToEnd ^ shift(crc.Checksum(b[:from]), uint64(to-from))
}

// Polynomials over GF(2) have their bits reflected, and are taken modulo Castagnoli's.
const (
	polynomial = 0x82f63b78
	one        = 1 << 31
	// byteLater is x^8, byteEarlier its inverse.
	byteLater   = one >> 8
	byteEarlier = 0xfde39562
)

// powers are those of one polynomial, by the place and the value of a hexadecimal digit of the exponent.
type powers [16][16]uint32

var forward, backward = powersOf(byteLater), powersOf(byteEarlier)

func powersOf(base uint32) *powers {
	var p powers
	for place := range p {
		power := uint32(one)
		for digit := range p[place] {
			p[place][digit], power = power, multiply(power, base)
		}
		base = power
	}
	return &p
}

// move multiplies a register by the nth power.
func (p *powers) move(register uint32, n uint64) uint32 {
	for place := 0; n > 0 && register != 0; place, n = place+1, n>>4 {
		if digit := n & 15; digit != 0 {
			register = multiply(register, p[place][digit])
		}
	}
	return register
}

// shift is step with n zero bytes: a multiplication by x^(8n).
func shift(register uint32, n uint64) uint32 { return forward.move(register, n) }

// multiply uses integer multiplication for the carry-less product. Each factor keeps every fourth bit, so at most eight
// terms meet in a position, and their carries stay in the three bits that are masked out.
func multiply(a, b uint32) uint32 {
	const m0, m1, m2, m3 = 0x1111111111111111, 0x2222222222222222, 0x4444444444444444, 0x8888888888888888
	x, y := uint64(a), uint64(b)<<1 // the shift aligns the reflected product of 63 bits with the top of the word
	x0, x1, x2, x3 := x&m0, x&m1, x&m2, x&m3
	y0, y1, y2, y3 := y&m0, y&m1, y&m2, y&m3
	z := (x0*y0 ^ x1*y3 ^ x2*y2 ^ x3*y1) & m0
	z |= (x0*y1 ^ x1*y0 ^ x2*y3 ^ x3*y2) & m1
	z |= (x0*y2 ^ x1*y1 ^ x2*y0 ^ x3*y3) & m2
	z |= (x0*y3 ^ x1*y2 ^ x2*y1 ^ x3*y0) & m3
	r := reductions
	return uint32(z>>32) ^ r[0][byte(z)] ^ r[1][byte(z>>8)] ^ r[2][byte(z>>16)] ^ r[3][byte(z>>24)]
}

// reductions are the remainders of a product's terms from x^32 on, by the place and the value of their byte.
var reductions = newReductions()

func newReductions() *[4][256]uint32 {
	var r [4][256]uint32
	for place := range r {
		for value := range r[place] {
			v := uint32(value) << (8 * place)
			for range 32 {
				v = v>>1 ^ polynomial&-(v&1)
			}
			r[place][value] = v
		}
	}
	return &r
}
