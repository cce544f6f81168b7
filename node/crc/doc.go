// Package crc computes the CRC32C of records, which is the largest cost of a large batch outside of the kernel.
//
// The sums are those of hash/crc32 with Castagnoli's table on every machine. Processors with AVX-512 and VPCLMULQDQ fold long
// inputs by carry-less multiplication, which hash/crc32 does for IEEE's polynomial only (docs/decisions/0001).
package crc
