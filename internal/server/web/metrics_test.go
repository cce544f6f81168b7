package web

import "testing"

func TestLabelValue(t *testing.T) {
	seen := map[string]string{}
	for name, want := range map[string]string{
		"billing": "billing", `Zoë's "a\b", c`: `Zoë's "a\b", c`, "": "",
		"a\x1b[2J\r\x00": `"a\x1b[2J\r\x00"`, "a\n": `"a\n"`, `"a\n"`: `"\"a\\n\""`, "a\u202e": `"a\u202e"`, "a\xff": `"a\xff"`,
	} {
		got := labelValue(name)
		if other, taken := seen[got]; got != want || taken {
			t.Errorf("labelValue(%q) = %q, shared with %q; want %q, and no other name with it", name, got, other, want)
		}
		seen[got] = name
	}
}
