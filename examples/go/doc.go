// This program is a consume-transform-produce service: it turns each order into an invoice and a notification, exactly once.
//
// With --bug it makes one of three classic mistakes instead, which `millrace chaos` and millracetest.Chaos find.
// See docs/testing/chaos.md and docs/testing/go.md.
package main
