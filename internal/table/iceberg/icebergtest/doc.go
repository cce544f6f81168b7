// Package icebergtest simulates what surrounds a table: an external [Catalog] that loses, delays and repeats commits, and a
// [User] who maintains the table with another engine. It has no locks: the simulator runs one task at a time.
package icebergtest
