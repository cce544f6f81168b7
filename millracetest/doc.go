// Package millracetest runs an in-process Kafka-compatible broker or cluster for a test. It starts in milliseconds,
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
//
// A test that uses a cloud's object store, Iceberg tables or the console imports their drivers, such as
// millrace/drivers/tables. The Schema Registry and the REST proxy need no import.
//
// # Testing a whole program
//
// [Chaos] takes a guarantee, topics, and a function that runs one instance of a program. It supplies the input, injects
// faults, crashes and restarts the instances, and checks the output. Under `millrace sim test` a seed repeats all of
// that exactly.
//
// # Clusters
//
// [NewCluster] starts several brokers. The test can kill, pause and isolate them, cut their power, fill their disks, move leaders
// and coordinators, and inject protocol faults by [Rule]. Inside testing/synctest the network and the disks are in memory, and
// timeouts take no real time:
//
//	synctest.Test(t, func(t *testing.T) {
//		cluster := millracetest.NewCluster(t, 3)
//		cluster.Topic("orders", 1)
//		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.Dialer(cluster.Dial))
//		...
//		cluster.Pause(cluster.Leader("orders", 0))
//		time.Sleep(time.Minute)
//		...
//	})
//
// Package millrace/millracetest/schedule generates sequences of faults for property tests. docs/testing/go.md is the manual.
package millracetest
