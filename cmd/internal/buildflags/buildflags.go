package buildflags

import (
	_ "embed"
	"strings"
)

//go:embed release.txt
var release string

// Release returns the flags in the syntax of GOFLAGS. Their order matters, because the last match applies.
func Release() string {
	return strings.Join(strings.Fields(release), " ")
}
