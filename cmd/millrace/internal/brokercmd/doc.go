// Package brokercmd implements `millrace broker`: decommissioning, replacing and stopping single brokers.
package brokercmd
