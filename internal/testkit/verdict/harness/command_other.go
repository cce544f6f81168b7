//go:build !unix

package harness

func newCommand(*run) program { panic("harness: a command needs the process groups of Unix") }
