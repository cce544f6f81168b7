//go:build !linux

package startcmd

// RelaxTimers does nothing: only Linux has an adjustable timer slack.
func RelaxTimers() {}
