package admin

import (
	"fmt"
	"testing"
)

func TestParseTopics(t *testing.T) {
	if all, err := ParseTopics([]string{"a:2,1", "b", "a:2"}); err != nil || fmt.Sprint(all) != "map[a:[1 2] b:[]]" {
		t.Error(all, err)
	}
	for _, text := range []string{"", ":1", "a:", "a:x", "a:-1"} {
		if _, err := ParseTopics([]string{text}); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
