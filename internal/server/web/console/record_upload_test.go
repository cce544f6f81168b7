package console

import "testing"

func TestNameLines(t *testing.T) {
	u := upload{lines: []int{1, 2, 4, 5, 9}}
	if got, want := u.nameLines([]int{0, 1, 2, 4}), "lines 1 to 4, 9"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
