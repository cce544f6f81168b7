// Package legacytext recognizes the phrases by which releases up to 0.4.0 identify errors and states in stored data,
// and in the responses of a mirror's source. Later releases use codes, and fall back to this package only for a
// message or a record without one. The phrases must never change.
package legacytext
