// Command doclists writes the parts of the documentation that repeat a list from elsewhere in the repository:
//
//   - the kinds of health problems in docs/health.md, from their definitions in internal/api/health;
//   - the packages of the broker in node/doc.go, from their package comments;
//   - the README's figures and the calculations of docs/sizing.md, from docs/performance.md.
//
// It compiles none of the broker's features. `go generate ./node` runs it. Its tests fail if one of these parts
// is stale, if a page is missing from the manual's index, or a directory of internal from docs/architecture.md.
package main
