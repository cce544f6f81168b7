//go:build unix && !linux

package wasmtest

func preferHugePages([]byte) {}
