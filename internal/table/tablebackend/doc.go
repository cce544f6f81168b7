// Package tablebackend declares what a broker needs for Iceberg tables and cannot create itself, because it is not
// simulated code. Package millrace and the simulator put a *Backend into node.Config.Tables.
package tablebackend
