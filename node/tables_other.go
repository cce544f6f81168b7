//go:build !wasip1

package node

import (
	"millrace/node/internal/core"
	"millrace/node/internal/tables"
)

func (f *features) tables(b *core.Broker) core.Feature {
	s := tables.New(b, f.registry)
	f.admin.FilterProblems = s.FilterProblems
	return s.Feature
}
