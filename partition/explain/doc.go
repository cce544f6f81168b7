// Package explain has the types in which a log describes one of its offsets. Brokers send them to `millrace topic
// explain` as JSON, so they are apart from package partition, which clients do not import.
package explain
