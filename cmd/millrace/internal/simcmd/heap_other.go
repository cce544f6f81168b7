//go:build !linux

package simcmd

func adviseHugePages([]byte) {}
