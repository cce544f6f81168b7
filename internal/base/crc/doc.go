// Package crc computes the CRC32C of records, the largest user-space cost of a large batch.
//
// On every machine the checksums equal those of hash/crc32 with the Castagnoli table. On processors with
// AVX-512 and VPCLMULQDQ, long inputs are folded by carry-less multiplication, which hash/crc32 does only for
// the IEEE polynomial (docs/decisions/0001).
package crc
