package wiring

import (
	"fmt"
	"strings"

	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
)

// openTables refuses the configs of tables.
func (o *Options) openTables(*node.Config, host.Host) error {
	for _, name := range []string{config.TableURL, config.TableCatalogURL} {
		if strings.TrimSpace(o.Properties[name]) != "" {
			return fmt.Errorf("%w: %s: %w", node.ErrConfig, name, config.CheckTablesBuilt())
		}
	}
	return nil
}

// MarkTableOrigin does nothing, since there are no tables.
func (*Options) MarkTableOrigin(*node.Config, host.Host) {}
