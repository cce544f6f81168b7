// Package topcmd implements `millrace top`, which shows the cluster's busiest clients and what they should change.
package topcmd
