package sharegroup

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

const (
	// OrderTimeout limits one attempt to deliver orders. The next begins soon after its Confirm, or after twice this time.
	OrderTimeout = 3 * time.Second
	orderBackoff = 500 * time.Millisecond
)

// Order tells the leader of a partition to reset the group's queue to Start, or to close it if Start is negative.
type Order struct {
	Topic     wire.UUID
	Partition int32
	Epoch     kind.Position
	Start     int64
}

// Orders is the work that a share group emits: the broker delivers the orders, and then sends [Confirm].
type Orders struct {
	GroupID string
	List    []Order
}

// pendingOrders returns the unconfirmed orders. Those of a deleted topic wait until it is restored or purged.
func (g *group) pendingOrders(cluster kind.Cluster) Orders {
	out := Orders{GroupID: g.id}
	for _, id := range sortedIDs(g.topics) {
		if _, ok := cluster.TopicByID(id); !ok {
			continue
		}
		for _, o := range g.topics[id].orders {
			if o.pending {
				out.List = append(out.List, Order{id, o.partition, o.epoch, o.start})
			}
		}
	}
	return out
}

// scheduleOrders repeats the unconfirmed orders after d, if there are any.
func (g *group) scheduleOrders(env *kind.Env, d time.Duration) {
	for _, id := range sortedIDs(g.topics) {
		if slices.ContainsFunc(g.topics[id].orders, func(o order) bool { return o.pending }) {
			env.Timers.Start(kind.GroupTimer, "", d)
			return
		}
	}
	env.Timers.Cancel(kind.GroupTimer, "")
}

func (g *group) repeatOrders(env *kind.Env) kind.Outcome {
	orders := g.pendingOrders(env.Cluster)
	return kind.Outcome{
		Accepted: func() { g.scheduleOrders(env, 2*OrderTimeout) },
		Stored: func() {
			if len(orders.List) > 0 {
				env.Emit(orders)
			}
		},
	}
}

// Pending requests the unconfirmed [Orders], so that a handler can deliver them before it responds.
type Pending struct{ request }

// Evaluate implements kind.Request.
func (*Pending) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	return kind.Outcome{Reply: of.(*group).pendingOrders(env.Cluster)}
}

// Confirm ends an attempt to deliver orders. Done lists those that leaders have applied.
type Confirm struct {
	request
	Done []Order
}

// Evaluate implements kind.Request.
func (r *Confirm) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	done := map[Order]bool{}
	for _, o := range r.Done {
		done[o] = true
	}
	changed := map[wire.UUID]*topicState{}
	for _, id := range sortedIDs(g.topics) {
		t := *g.topics[id]
		t.orders = nil
		for _, o := range g.topics[id].orders {
			if o.pending && done[Order{id, o.partition, o.epoch, o.start}] {
				o.pending, changed[id] = false, &t
			}
			if o.pending || o.start != startDeleted {
				t.orders = append(t.orders, o)
			}
		}
	}
	out := kind.Outcome{Accepted: func() { g.scheduleOrders(env, orderBackoff) }}
	g.putTopics(&out, changed)
	return out
}
