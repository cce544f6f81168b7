// Package regexpcost estimates the work of parsing a client's regular expression, so that a caller can refuse it first.
// A few bytes can take milliseconds, and the parser cannot be interrupted.
package regexpcost
