// Package remotecmd implements the commands of the object store: `millrace remote`, `millrace backup` and `millrace recover bucket`.
package remotecmd
