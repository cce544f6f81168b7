// Package tablewiring opens the storage, the catalog and the encoders of Iceberg tables on a real machine. It is apart
// from package wiring because of the libraries that it needs (decision 162).
package tablewiring

import (
	"fmt"
	"path/filepath"
	"strings"

	"millrace/internal/backend/icebergrest"
	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/parquetfile"
	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/server/wiring"
	"millrace/internal/system/dirorigin"
	"millrace/internal/system/osfile"
	"millrace/internal/table/tablebackend"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
)

// Driver is the wiring.TableDriver.
type Driver struct{}

// Open implements wiring.TableDriver.
func (Driver) Open(o *wiring.Options, c *node.Config, h host.Host) error {
	b := &tablebackend.Backend{Files: parquetfile.Files{}, ParseConnect: jsonschema.ParseConnect}
	if err := openTableCatalog(o, b); err != nil {
		return fmt.Errorf("%w: %s: %w", node.ErrConfig, config.TableCatalogURL, err)
	}
	address := strings.TrimSpace(o.Properties[config.TableURL])
	if address == "" {
		if o.Disk != nil || len(c.Peers) > 1 {
			return nil
		}
		address = objectstore.DirectoryURL(filepath.Join(c.DataDir, "tables"))
	}
	bucket, err := objectstore.Open(address, h.Clock)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", node.ErrConfig, config.TableURL, err)
	}
	u, _ := osfile.ParseURL(address) // Open has parsed it
	b.Bucket, b.URL = bucket, objectstore.Location(u)
	b.Endpoint, b.Region = u.Query().Get("endpoint"), u.Query().Get("region")
	c.Tables = b
	if marker := tableMarker(o, c); marker != "" {
		copied, err := dirorigin.Copied(marker, b.URL)
		if copied {
			b.CopiedMarker = marker
		}
		return err
	}
	return nil
}

// tableMarker returns the file that tells the data directory from its copies, or "". The default storage needs none,
// because it is copied with the directory.
func tableMarker(o *wiring.Options, c *node.Config) string {
	if o.Disk != nil || strings.TrimSpace(o.Properties[config.TableURL]) == "" {
		return ""
	}
	return filepath.Join(c.DataDir, "tables.origin")
}

// MarkOrigin implements wiring.TableDriver. It only warns of a failure, because a full disk must not prevent a start.
func (Driver) MarkOrigin(o *wiring.Options, c *node.Config, h host.Host) {
	b, ok := c.Tables.(*tablebackend.Backend)
	if marker := tableMarker(o, c); ok && marker != "" {
		if err := dirorigin.Mark(marker, b.URL); err != nil {
			h.Log.Warn("cannot mark the data directory as the writer of its tables", "error", err)
		}
	}
}

func openTableCatalog(o *wiring.Options, b *tablebackend.Backend) error {
	get := func(name string) string { return strings.TrimSpace(o.Properties[name]) }
	if get(config.TableCatalogURL) == "" {
		return nil
	}
	client, err := icebergrest.New(icebergrest.Config{
		URL: get(config.TableCatalogURL), Warehouse: get(config.TableCatalogWarehouse),
		Auth: get(config.TableCatalogAuth), Token: get(config.TableCatalogToken),
		OAuthURL: get(config.TableOAuthURL), Scope: get(config.TableOAuthScope),
		ClientID: get(config.TableOAuthClientID), ClientSecret: get(config.TableOAuthClientSecret),
		Region: get(config.TableSigV4Region), Service: get(config.TableSigV4Service),
	})
	if err != nil {
		return err
	}
	b.Catalog, b.CloseCatalog = client, client.Close
	return nil
}
