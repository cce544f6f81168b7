//go:build !linux || race

package simcmd

// useHugePages does nothing: a ballast may take real memory on other systems and under the race detector.
func useHugePages() (ballast []byte) { return nil }
