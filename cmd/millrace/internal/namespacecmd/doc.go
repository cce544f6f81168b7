// Package namespacecmd implements `millrace namespace`.
package namespacecmd
