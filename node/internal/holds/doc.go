// Package holds keeps the retention holds of queues from filling a disk, and tells clients which holds take the space
// that they lack (decision 152).
//
// # A low disk
//
// Each broker measures what the queues hold on its own disk once that is low, whether it leads or follows. If they hold
// a substantial share, it chooses the partitions to refuse (verdict.go), and reports them to all brokers every second
// (watch.go). Leaders refuse the producers of those partitions (core.SpaceRefusal), and nothing else: no record is
// deleted, and workers go on. A report lapses unless it is repeated, so none outlasts its broker, and none needs a
// controller. A cluster in which no share group has a hold runs no task.
//
// # Namespaces
//
// The survey of package namespaces includes the holders. While a namespace lacks space, the controller passes them to
// all brokers, which only quote them.
//
// # Peer calls
//
// All are JSON, and release 0.8.0 fails them as unknown:
//
//	FirstCall+184   a diskReport; returns nothing
//	FirstCall+185   nothing; returns the adminapi.Holders on the broker's disk
//	FirstCall+186   adminapi.Holders by the prefix of a namespace; returns nothing
package holds
