package batch

import (
	"encoding/binary"

	"millrace/node/crc"
)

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

func multiply(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ polynomial&-(b&1)
	}
	return product
}
