// Package millracetest runs an in-process Kafka-compatible broker for a test. It starts in milliseconds,
// needs no container, and stops when the test ends.
//
//	func TestOrders(t *testing.T) {
//		broker := millracetest.New(t)
//		broker.Topic("orders", 3)
//		shop := NewShop(broker.Addr())
//		...
//		broker.Kill() // in the middle of it
//		broker.Start()
//		...
//	}
//
// It is the production broker, not a mock. The test injects faults on demand: it can break, refuse or slow
// down connections, and kill and restart the broker, which keeps everything that it acknowledged.
//
// Three things differ from production, for speed. Nothing is fsynced, so data survives Kill but not a power
// failure. A consumer group assigns partitions as soon as its first member joins. Committed offsets are
// stored in a single partition.
package millracetest
