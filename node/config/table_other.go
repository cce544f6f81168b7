//go:build !wasip1

package config

// CheckTablesBuilt returns an error if this build leaves out Iceberg tables.
func CheckTablesBuilt() error { return nil }
