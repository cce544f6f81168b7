package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"millrace/internal/base/human"
)

// TableReaderNames are the query engines for which Table.Readers has lines.
var TableReaderNames = []string{"duckdb", "pyiceberg", "spark"}

// TableReader shows how a query engine reads a table. Words in capitals stand for credentials.
type TableReader struct {
	Name    string   `json:"name"`
	Connect []string `json:"connect"`
	Query   string   `json:"query"`
}

// CatalogAccess says how a client reaches the built-in catalog.
type CatalogAccess struct {
	// BaseURL is a broker's HTTP address.
	BaseURL string
	// Auth is basic, bearer or empty.
	Auth string
}

// HTTPAddress returns the base URL of a broker's HTTP APIs, or "" if no broker reports one.
func (k Client) HTTPAddress(ctx context.Context) (address string, _ error) {
	found, err := k.Registries(ctx)
	for _, a := range found.Addresses {
		// A broker reports its main address after the one that serves only the registry.
		if a.Instance == found.Addresses[0].Instance {
			address = a.URL.String()
		}
	}
	return address, err
}

// Readers returns the lines for each of TableReaderNames.
func (t *Table) Readers(builtIn CatalogAccess) []TableReader {
	seen := *t
	if t.Catalog.URL == "" {
		seen.Catalog.URL, seen.Catalog.Auth = cmp.Or(builtIn.BaseURL, "http://HTTP-ADDRESS")+"/iceberg", builtIn.Auth
	}
	return []TableReader{seen.duckDB(), seen.pyIceberg(), seen.spark()}
}

func quoted(text, mark string) string { return mark + strings.ReplaceAll(text, mark, mark+mark) + mark }

func (t *Table) duckDB() TableReader {
	r := TableReader{Name: "duckdb", Query: fmt.Sprintf("SELECT * FROM lake.%s.%s LIMIT 10;", quoted(t.Catalog.Namespace, `"`), quoted(t.Topic, `"`))}
	if secret := accessTo(t.Storage).duckDBSecret; secret != "" {
		r.Connect = append(r.Connect, "CREATE SECRET ("+secret+");")
	}
	auth := "AUTHORIZATION_TYPE 'none'"
	switch t.Catalog.Auth {
	case "basic":
		auth += ", EXTRA_HTTP_HEADERS MAP {'Authorization': 'Basic ' || base64(encode('USER:PASSWORD'))}"
	case "bearer":
		auth = "TOKEN 'TOKEN'"
	case "oauth":
		auth = "CLIENT_ID 'CLIENT_ID', CLIENT_SECRET 'CLIENT_SECRET', OAUTH2_SERVER_URI 'TOKEN_URL'"
	case "sigv4":
		auth = "AUTHORIZATION_TYPE 'sigv4'"
	}
	r.Connect = append(r.Connect, fmt.Sprintf("ATTACH %s AS lake (TYPE iceberg, ENDPOINT %s, ACCESS_DELEGATION_MODE 'none', %s);",
		quoted(t.Catalog.Warehouse, "'"), quoted(t.Catalog.URL, "'"), auth))
	return r
}

// readerProperties returns the catalog properties, as NAME=VALUE, of pyiceberg or Iceberg's Java library.
func (t *Table) readerProperties(storage []string) []string {
	properties := []string{"type=rest", "uri=" + t.Catalog.URL}
	if t.Catalog.Warehouse != "" {
		properties = append(properties, "warehouse="+t.Catalog.Warehouse)
	}
	properties = append(properties, storage...)
	switch t.Catalog.Auth {
	case "bearer":
		return append(properties, "token=TOKEN")
	case "oauth":
		return append(properties, "credential=CLIENT_ID:CLIENT_SECRET", "oauth2-server-uri=TOKEN_URL")
	case "sigv4":
		return append(properties, "rest.sigv4-enabled=true", "rest.signing-region=REGION", "rest.signing-name=SERVICE")
	}
	return properties
}

func (t *Table) pyIceberg() TableReader {
	var items []string
	for _, p := range t.readerProperties(accessTo(t.Storage).python) {
		name, value, _ := strings.Cut(p, "=")
		items = append(items, fmt.Sprintf("%q: %q", name, value))
	}
	if t.Catalog.Auth == "basic" {
		items = append(items, `"auth": {"type": "basic", "basic": {"username": "USER", "password": "PASSWORD"}}`)
	}
	return TableReader{
		Name:    "pyiceberg",
		Connect: []string{"from pyiceberg.catalog import load_catalog", `lake = load_catalog("lake", **{` + strings.Join(items, ", ") + "})"},
		Query:   fmt.Sprintf("print(lake.load_table((%q, %q)).scan(limit=10).to_arrow())", t.Catalog.Namespace, t.Topic),
	}
}

func (t *Table) spark() TableReader {
	storage := accessTo(t.Storage)
	packages, properties := "org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:1.12.0", t.readerProperties(storage.java)
	if storage.bundle != "" {
		packages += ",org.apache.iceberg:" + storage.bundle + ":1.12.0"
	}
	if t.Catalog.Auth == "basic" {
		properties = append(properties, "rest.auth.type=basic", "rest.auth.basic.username=USER", "rest.auth.basic.password=PASSWORD")
	}
	const conf = "  --conf spark.sql.catalog.lake"
	lines := []string{"spark-sql --packages " + packages + ` \`, conf + "=org.apache.iceberg.spark.SparkCatalog"}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		lines[len(lines)-1] += ` \`
		lines = append(lines, conf+"."+name+"="+strings.TrimPrefix(human.ShellArgument(value, "VALUE"), "-- "))
	}
	return TableReader{"spark", lines, fmt.Sprintf("SELECT * FROM lake.%s.%s LIMIT 10;", quoted(t.Catalog.Namespace, "`"), quoted(t.Topic, "`"))}
}
