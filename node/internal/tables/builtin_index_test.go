package tables

import (
	"testing"

	"millrace/internal/table/tablebackend"
)

func TestIndexObjectAvoidsAFinalDotOnlyInAzure(t *testing.T) {
	for url, want := range map[string]string{"s3://lake": "topics/orders./id", "abfss://lake@shop.dfs.core.windows.net": "topics/orders.~/id"} {
		s := &Service{backend: tablebackend.Backend{URL: url}}
		if got := s.indexObject("orders.", "id"); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}
