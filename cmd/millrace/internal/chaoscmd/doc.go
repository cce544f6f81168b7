// Package chaoscmd implements `millrace chaos`, which runs package chaos against local broker processes.
package chaoscmd
