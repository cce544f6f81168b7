// Package tablecmd implements `millrace table`: the status, verification and rebuild of the Iceberg tables of topics.
package tablecmd
