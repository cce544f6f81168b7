package records

import (
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/internal/core"
	"millrace/node/store"
)

const (
	// callClears asks a broker which of some batches it clears; see batchorder.Table.Clears. It does not depend on the
	// feature level: a broker of an older release fails it, which clears nothing.
	callClears = store.FirstCall + 6
	// inquiryTimeout is how long a broker may take to respond, besides the round trips. A batch can wait for two calls,
	// and must have its result within minProduceTimeout.
	inquiryTimeout = 1500 * time.Millisecond
	// maxInquiriesPerCall limits the size of a call.
	maxInquiriesPerCall = 4096
)

// inquiredBatch is an element of the request of callClears. The response has a bool for each.
type inquiredBatch struct {
	batchorder.Batch
	// Topic is the name, by which a broker notes the batches for a topic that it does not know yet.
	Topic string
}

// inquiries asks the brokers whether they have rejected the batch before that of an unknown producer. One call to each
// broker carries all inquiries that have arrived during the previous one.
type inquiries struct {
	broker    *core.Broker
	startedAt host.Instant
	queue     *host.Queue[batchorder.Inquiry]
	tasks     *tasks.Group
}

func startInquiries(b *core.Broker) *inquiries {
	x := &inquiries{
		broker: b, startedAt: b.Host.Clock.Now(), tasks: tasks.NewGroup(b.Host),
		queue: host.NewQueue[batchorder.Inquiry](b.Host.Tasks, maxInquiriesPerCall, nil),
	}
	x.tasks.Go("records.inquiries", x.run)
	return x
}

func (x *inquiries) stop() {
	x.queue.Close()
	x.tasks.Stop()
}

// add queues an inquiry. The shard holds its batch, so the server's budget for requests limits the queue.
func (x *inquiries) add(q batchorder.Inquiry) {
	if !x.queue.Post(q) {
		q.Reply(false)
	}
}

func (x *inquiries) run() {
	for {
		list, open := x.queue.Take(nil)
		for some := range slices.Chunk(list, maxInquiriesPerCall) {
			x.ask(some)
		}
		if !open {
			return
		}
	}
}

// ask replies to some inquiries. Any broker may object, since a client's metadata can name a former replica. But only a
// replica must respond: clients are sent to no other broker, and one of a large cluster is often down.
func (x *inquiries) ask(list []batchorder.Inquiry) {
	image := x.broker.Store.Catalog()
	batches := make([]inquiredBatch, len(list))
	replicas := make([][]int32, len(list))
	for i, q := range list {
		batches[i].Batch = q.Batch
		if t, p, ok := image.Partition(catalog.PartitionID{Topic: q.Partition.Topic, Index: q.Partition.Index}); ok {
			batches[i].Topic, replicas[i] = t.Name, p.Replicas
		}
	}
	responses := x.collect(image, batches)
	for i, q := range list {
		cleared := len(replicas[i]) > 0
		for _, node := range replicas[i] {
			cleared = cleared && slices.ContainsFunc(responses, func(r brokerResponse) bool { return r.node == node })
		}
		for _, r := range responses {
			cleared = cleared && r.cleared[i]
		}
		q.Reply(cleared)
	}
}

// brokerResponse says which batches a broker clears.
type brokerResponse struct {
	node    int32
	cleared []bool
}

// collect returns the responses of this broker, and of all reachable ones that respond in time.
func (x *inquiries) collect(image *catalog.Image, batches []inquiredBatch) []brokerResponse {
	b := x.broker
	deadline := b.Host.Clock.Now().Add(b.Store.PeerWait(inquiryTimeout))
	var calls []*host.Future[brokerResponse]
	for _, peer := range image.Brokers.All {
		if peer.Node == b.Config.NodeID || !b.Cluster.Alive(peer.Node) {
			continue
		}
		call := host.NewFuture[brokerResponse](b.Host.Tasks)
		calls = append(calls, call)
		b.Host.Tasks.Go("records.inquiry", func() {
			cleared, _ := core.CallPeer[[]bool](b, peer.Node, callClears, batches, deadline)
			call.Set(brokerResponse{peer.Node, cleared})
		})
	}
	responses := []brokerResponse{{b.Config.NodeID, x.clears(batches)}}
	for _, call := range calls {
		r, _ := tasks.Await(x.tasks, call, deadline.Sub(b.Host.Clock.Now()))
		if len(r.cleared) == len(batches) {
			responses = append(responses, r)
		}
	}
	return responses
}

// serve is the server side of callClears. A broker that has just started gives no response, because it has forgotten
// what it has rejected. For itself that does not matter: its clients have reconnected, and retry from their oldest
// batch.
func (x *inquiries) serve(now host.Instant, batches []inquiredBatch) []bool {
	if now.Sub(x.startedAt) < batchorder.Window {
		return nil
	}
	return x.clears(batches)
}

func (x *inquiries) clears(batches []inquiredBatch) []bool {
	table := x.broker.Rejections
	cleared := make([]bool, len(batches))
	for i, b := range batches {
		byName := b.Batch
		byName.Partition.Topic = batchorder.IDOfName(b.Topic)
		cleared[i] = table.Clears(b.Batch) && table.Clears(byName)
	}
	return cleared
}
