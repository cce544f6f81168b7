// Package chaoscmd implements `millrace chaos`. Without a command it runs package chaos against local broker processes. With
// one it tests that program by package harness.
package chaoscmd
