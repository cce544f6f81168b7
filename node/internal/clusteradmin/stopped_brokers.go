package clusteradmin

import (
	"maps"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// stoppedListing is how long Metadata lists a fenced broker to librdkafka. A job that commits at least this often has
// found its group's next coordinator by then. Requests to all brokers, such as a listing of groups, wait for it meanwhile.
const stoppedListing = 30 * time.Second

// listedUntil has, for each broker that this one has seen unfenced, when its stoppedListing ends: host.Never until it is
// seen fenced.
type listedUntil map[int32]host.Instant

// listsStopped reports whether a Metadata response lists a fenced broker.
//
// librdkafka ends its thread for a broker that leaves Metadata, but keeps that broker as the cached coordinator of a
// transaction's group. send_offsets_to_transaction then waits for it without a timeout. While the broker is listed, each
// failed connection makes the client look the coordinator up again. All other clients take the list for the live brokers.
func (s *Service) listsStopped(c *core.Request, image *catalog.Image, node int32) bool {
	if !c.Client.IsLibrdkafka() {
		return false
	}
	_, hasTransactions := image.Topic(core.TransactionsTopic)
	return hasTransactions && c.Now() < (*s.listed.Load())[node]
}

// noteStoppedBrokers starts the stoppedListing of the brokers that an image has newly fenced. Only the store's reconciler
// calls it.
func (s *Service) noteStoppedBrokers(image *catalog.Image) {
	next := listedUntil{}
	for _, b := range image.Brokers.All {
		switch until := s.lastListed[b.Node]; {
		case !b.Fenced:
			next[b.Node] = host.Never
		case until == host.Never:
			next[b.Node] = s.broker.Host.Clock.Now().Add(stoppedListing)
		default:
			next[b.Node] = until
		}
	}
	if !maps.Equal(next, s.lastListed) {
		s.lastListed = next
		s.listed.Store(&next)
	}
}
