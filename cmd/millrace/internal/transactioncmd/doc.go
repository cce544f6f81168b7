// Package transactioncmd implements `millrace transaction`.
package transactioncmd
