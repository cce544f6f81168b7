//go:build !wasip1

package tables

import (
	"millrace/internal/server/tablewiring"
	"millrace/internal/server/wiring"
	_ "millrace/node/tablefeature" // registers the feature
)

func init() { wiring.Tables.Register(tablewiring.Driver{}) }
