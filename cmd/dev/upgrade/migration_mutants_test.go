//go:build mutants

package main

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMigrationMutants(t *testing.T) {
	a := mustReadArchive(t, "three")
	for _, name := range []string{
		"migration-without-majority", "migration-meta-not-raised", "migration-not-resumed", "migration-starts-shards-early",
	} {
		mutanttest.Search(t, name, 20, func(seed uint64) error {
			_, err := runMigration(a, seed)
			return err
		})
	}
}
