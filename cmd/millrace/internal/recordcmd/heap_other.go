//go:build !linux

package recordcmd

func preferHugePages([]byte) {}
