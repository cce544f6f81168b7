package admin

import (
	"strings"
	"testing"

	"millrace/internal/adminapi"
)

func TestTableReadersQuoteTheirSettings(t *testing.T) {
	table := Table{
		TableStatus: adminapi.TableStatus{Topic: "shop.orders"},
		Catalog:     adminapi.TableCatalog{Namespace: "lake-1", URL: "https://catalog.example", Warehouse: `it's "$x"`, Auth: "bearer"},
		Storage:     adminapi.TableStorage{URL: "s3://bucket", Endpoint: "http://store.example:9000"},
	}
	want := map[string][]string{
		"duckdb":    {`ATTACH 'it''s "$x"'`, `lake."lake-1"."shop.orders"`, `'store.example:9000', URL_STYLE 'path', USE_SSL false`, "TOKEN 'TOKEN'"},
		"pyiceberg": {`"warehouse": "it's \"$x\""`, `("lake-1", "shop.orders")`, `"uri": "https://catalog.example"`},
		"spark":     {`warehouse='it'\''s "$x"' \`, "lake.`lake-1`.`shop.orders`", "iceberg-aws-bundle"},
	}
	readers := table.Readers(CatalogAccess{BaseURL: "http://broker.example", Auth: "basic"})
	for i, name := range TableReaderNames {
		got := strings.Join(append(readers[i].Connect, readers[i].Query), "\n")
		for _, text := range want[name] {
			if !strings.Contains(got, text) {
				t.Errorf("%s: got\n%s\nwant it to contain %s", name, got, text)
			}
		}
	}
}
