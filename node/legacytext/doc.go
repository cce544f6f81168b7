// Package legacytext recognizes the phrases by which releases up to 0.4.0 identify errors and states, on the wire and on
// disk. Later releases use codes, and fall back to this package only for a message or a record without one.
//
// The phrases must never change. Those that older brokers or clients match are exported, so that the messages which
// they may receive are built from them.
package legacytext
