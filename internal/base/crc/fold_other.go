//go:build !amd64 || purego

package crc

func foldFront(sum uint32, b []byte) (uint32, []byte) { return sum, b }
