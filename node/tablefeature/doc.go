// Package tablefeature adds the feature of Iceberg tables to package node, for the packages that cannot import
// node/internal: drivers/tables and the simulator. The importer also sets node.Config.Tables.
package tablefeature

import _ "millrace/node/internal/tables" // registers the feature
