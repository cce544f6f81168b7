// Command plant writes a copy of the source that contains all planted bugs, each guarded by its name, and a
// build overlay that substitutes it for the real source:
//
//	go run ./cmd/internal/plant build/planted
//	go build -tags mutants -overlay build/planted/overlay.json ./cmd/millrace
//
// Each package's mutants.diff holds its bugs; diffName documents the format.
package main
