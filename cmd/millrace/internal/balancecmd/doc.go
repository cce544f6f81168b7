// Package balancecmd implements `millrace balance`.
package balancecmd
