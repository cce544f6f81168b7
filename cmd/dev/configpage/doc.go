// Command configpage generates docs/configuration.md from the config tables in node/config. A test fails if
// the page is out of date.
package main
