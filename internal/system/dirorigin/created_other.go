//go:build !linux

package dirorigin

// creationTime is of no use on macOS and Windows, where copies can preserve it.
func creationTime(string) string { return "" }
