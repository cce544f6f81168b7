// Package completion completes arguments and flag values in shells, asking the cluster for the names of topics, groups and users.
package completion
