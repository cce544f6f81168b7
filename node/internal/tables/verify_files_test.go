package tables

import (
	"fmt"
	"slices"
	"testing"

	"millrace/internal/table/iceberg"
)

func TestFilePagesEndAtTheirLimits(t *testing.T) {
	var got []string
	for last, more := "", true; more; {
		page := filePage{after: last}
		for i := range 2500 {
			f := iceberg.DataFile{Path: fmt.Sprintf("%04d", i*7%2500)}
			if f.Path == "1100" {
				f.Bytes = maxPageBytes
			}
			if err := page.offer(f); err != nil {
				t.Fatal(err)
			}
		}
		last, more = page.end()
		got = append(got, last)
	}
	if want := []string{"1023", "1100", "2124", "2499"}; !slices.Equal(got, want) {
		t.Errorf("got pages that end at %v, want %v", got, want)
	}
}
