// Package topiccmd implements `millrace topic`.
package topiccmd
