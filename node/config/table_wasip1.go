package config

import "errors"

// CheckTablesBuilt returns an error if this build leaves out Iceberg tables.
func CheckTablesBuilt() error {
	return errors.New("the WebAssembly build, which `millrace sim test` runs, has no Iceberg tables")
}
