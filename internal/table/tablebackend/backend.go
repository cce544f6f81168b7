package tablebackend

import (
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

// Backend is where and how a broker writes tables.
type Backend struct {
	// Bucket is closed when the broker stops.
	Bucket host.Bucket
	// URL is the root of Bucket as readers address it: without parameters, escapes or a final slash.
	URL string
	// Endpoint and Region are passed on to readers.
	Endpoint, Region string
	Files            tabledata.Files
	// ParseConnect is tabledata.Part.ParseConnect.
	ParseConnect func(schema []byte) (tabledata.Source, error)
	// CopiedMarker, if not empty, is the file which shows that the data directory is a copy of one that uses URL.
	CopiedMarker string
	// Catalog is nil for the built-in one.
	Catalog iceberg.Catalog
	// CloseCatalog, if not nil, fails the catalog's requests in flight. It may be called repeatedly.
	CloseCatalog func()
}
