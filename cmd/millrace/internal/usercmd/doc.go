// Package usercmd implements `millrace user`.
package usercmd
