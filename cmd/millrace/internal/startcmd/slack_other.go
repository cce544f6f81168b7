//go:build !linux

package startcmd

// RelaxTimers does nothing: only Linux has a slack that can be set.
func RelaxTimers() {}
