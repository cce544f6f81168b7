// Package movecmd implements `millrace move`, alias `millrace reassign`: manual partition reassignment.
package movecmd
