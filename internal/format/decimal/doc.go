// Package decimal reads the text of a number exactly, without rounding it to a double and without allocating.
package decimal
