package regexpcost

import "testing"

func TestClasses(t *testing.T) {
	for text, want := range map[string]int{
		`(?i)^[a-z0-9-]+$`:     0,
		`[a-\x{10ffff}]`:       0,
		`\p{L}\P{N}`:           2 * classSteps,
		`(?i)[à-ÿ]`:            classSteps,
		`(?si:[B-\x{10ffff}])`: foldedRangeSteps,
		`(?i)[B-\uFFFF][B-￮]`:  2 * foldedRangeSteps,
	} {
		if got := Classes(text); got != want {
			t.Errorf("%s: got %d steps, want %d", text, got, want)
		}
	}
}
