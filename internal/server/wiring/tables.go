package wiring

import (
	"fmt"
	"strings"

	"millrace/internal/base/driver"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
)

// TableDriver opens what Iceberg tables need from a real machine.
type TableDriver interface {
	// Open sets up the storage and the catalog of tables. It sends no request and creates no directory.
	Open(*Options, *node.Config, host.Host) error
	// MarkOrigin is Options.MarkTableOrigin.
	MarkOrigin(*Options, *node.Config, host.Host)
}

// Tables holds the driver that package drivers/tables registers.
var Tables = driver.NewSlot[TableDriver](driver.Tables)

// openTables opens the tables' storage and catalog. Without the driver, it refuses the configs that name them.
func (o *Options) openTables(c *node.Config, h host.Host) error {
	tables, missing := Tables.Get()
	if missing == nil {
		return tables.Open(o, c, h)
	}
	for _, name := range []string{config.TableURL, config.TableCatalogURL} {
		if strings.TrimSpace(o.Properties[name]) != "" {
			return fmt.Errorf("%w: %s: %w", node.ErrConfig, name, missing)
		}
	}
	return nil
}

// MarkTableOrigin records that this data directory writes the tables, so that a copy of it can be detected.
// It runs after the start, because a new data directory must be empty.
func (o *Options) MarkTableOrigin(c *node.Config, h host.Host) {
	if tables, missing := Tables.Get(); missing == nil {
		tables.MarkOrigin(o, c, h)
	}
}
