// Package securecmd implements `millrace secure`, and defines the layout of the directory that `millrace start --secure` reads.
package securecmd
