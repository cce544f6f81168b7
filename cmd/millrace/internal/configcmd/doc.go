// Package configcmd implements `millrace config`.
package configcmd
