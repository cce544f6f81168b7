package regexpcost

import (
	"regexp"
	"strings"
)

// Parsing takes so many steps for each Unicode class, and for each range beyond ASCII that ignores case.
const (
	classSteps       = 4000
	foldedRangeSteps = 130_000
)

var (
	ignoresCase = regexp.MustCompile(`\(\?[a-zA-Z]*i`)
	// wideRange matches the end of a range that may have thousands of letters, each of which the parser would fold.
	wideRange = regexp.MustCompile(`-(\\x\{|\\u|[^\x00-\x{7ff}])`)
	// narrowRange does so for up to two thousand.
	narrowRange = regexp.MustCompile(`-(\\[0-7]|[\x80-\x{7ff}])`)
)

// Classes returns the steps that an expression's character classes take beyond their length. A step takes some tens of
// nanoseconds. The caller must have limited the length.
func Classes(text string) int {
	steps := int64(classSteps) * int64(strings.Count(text, `\p`)+strings.Count(text, `\P`))
	if ignoresCase.MatchString(text) {
		steps += foldedRangeSteps * int64(len(wideRange.FindAllStringIndex(text, -1)))
		steps += classSteps * int64(len(narrowRange.FindAllStringIndex(text, -1)))
	}
	return int(min(steps, 1<<30))
}
