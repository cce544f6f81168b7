// This program is a consume-transform-produce service: it turns each order into an invoice and a notification, exactly once.
//
// With --bug it makes one of three classic mistakes instead, which `millrace chaos` finds. See docs/testing/chaos.md.
package main
