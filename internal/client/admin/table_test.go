package admin

import (
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
)

func TestTableReadersQuoteTheirSettings(t *testing.T) {
	table := Table{
		Topic:   "shop.orders",
		Catalog: adminapi.TableCatalog{Namespace: "lake-1", URL: "https://catalog.example", Warehouse: `it's "$x"`, Auth: "bearer"},
		Storage: adminapi.TableStorage{URL: "s3://bucket", Endpoint: "http://store.example:9000"},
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

func TestTableReadersReachEachStore(t *testing.T) {
	const azure = "abfss://lake@shop.dfs.core.windows.net/a@b"
	for storage, want := range map[adminapi.TableStorage][3]string{
		{URL: "gs://lake"}: {"(TYPE gcs, BEARER_TOKEN 'ACCESS_TOKEN')", `/iceberg"})`, "iceberg-gcp-bundle"},
		{URL: "gs://lake", Endpoint: "https://store.example"}: {
			"ENDPOINT 'store.example'", `"gcs.service.host": "https://store.example"`, "gcs.service.host="},
		{URL: azure}: {"credential_chain, ACCOUNT_NAME 'shop'", `"adls.account-name": "shop"`, "iceberg-azure-bundle"},
		{URL: azure, Endpoint: "https://shop.blob.example"}: {
			"DfsEndpoint=https://shop.dfs.example'", `BlobEndpoint=https://shop.blob.example"`, "adls.connection-string.shop.dfs.core.windows.net="},
	} {
		for i, reader := range (&Table{Storage: storage}).Readers(CatalogAccess{}) {
			got := strings.Join(reader.Connect, "\n")
			if !strings.Contains(got, want[i]) || strings.Contains(got, "s3") || strings.Contains(got, "region") {
				t.Errorf("%s on %v: got\n%s\nwant %s, and no setting of S3", reader.Name, storage, got, want[i])
			}
		}
	}
}
