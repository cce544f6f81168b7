package console

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUnfinishedExportEndsWithinALine(t *testing.T) {
	const lines, line = 10_000, `{"value":"x"}` + "\n"
	w := httptest.NewRecorder()
	file := &exportFile{w: w, topic: "t"}
	for i := range lines {
		if err := file.add(map[string]string{"value": "x"}); err != nil {
			t.Fatal(err)
		}
		if got := w.Body.Bytes()[w.Body.Len()-1]; got != '"' {
			t.Fatalf("after line %d: got %q as the last byte, want the quote before the line's end", i, got)
		}
	}
	if err := file.finish(nil); err != nil || w.Body.String() != strings.Repeat(line, lines) {
		t.Errorf("got %d bytes and %v, want %d whole lines", w.Body.Len(), err, lines)
	}
}
