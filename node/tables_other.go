//go:build !wasip1

package node

import (
	"millrace/node/internal/core"
	"millrace/node/internal/tables"
)

func (f *features) tables(b *core.Broker) core.Feature { return tables.New(b, f.registry).Feature }
