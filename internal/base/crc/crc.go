package crc

import "hash/crc32"

// Checksum returns the CRC32C of b.
func Checksum(b []byte) uint32 { return Update(0, b) }

// Update returns the CRC32C of the data covered by sum, followed by b.
func Update(sum uint32, b []byte) uint32 {
	sum, b = foldFront(sum, b)
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b)
}
