// Package groupcmd implements `millrace group`.
package groupcmd
