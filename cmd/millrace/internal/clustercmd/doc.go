// Package clustercmd implements `millrace cluster`.
package clustercmd
