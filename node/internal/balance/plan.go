package balance

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
)

const (
	// Factor is the replication factor of topics without an explicit one.
	Factor = catalog.Grown
	// rest is how long a partition that has moved is left alone by moves that are not needed.
	rest = time.Hour
	// replaceAfter is how long a broker must be silent before others take its place. Only a single silent one is replaced: when
	// there are several it is the network.
	replaceAfter = 30 * time.Minute
	// full is how much of a disk may be used, in percent. What must move may go to fuller ones, as long as spare bytes stay free.
	full  = 80
	spare = 10 << 30
	// wholeFill is the size from which on a partition counts as a whole fill, of which it takes parts hundredths.
	wholeFill = 128 << 20
	parts     = 100
	// maxInto and maxFrom bound what is under way into a broker and out of one.
	maxInto, maxFrom = 2 * parts, 4 * parts
	// overhead is what a partition weighs beside its bytes: files, memory, work.
	overhead = 1 << 20
)

// Load is a broker's load report.
type Load struct {
	Node int32
	// Silent is how long the broker has been unreachable; 0 if it responded.
	Silent time.Duration
	// Total and Free are the file system's capacity and free space, in bytes.
	Total, Free int64
	Topics      []TopicLoad
}

// TopicLoad is a broker's load for one topic.
type TopicLoad struct {
	Topic      catalog.ID
	Partitions []PartitionLoad
}

// PartitionLoad is a broker's load for one partition: the size of its segments, and its produce and fetch
// traffic in bytes per second.
type PartitionLoad struct {
	Index          int32
	Bytes, Traffic int64
}

// Move is a planned reassignment or leader change of a partition.
type Move struct {
	catalog.Reassignment
	// Reason explains the move, with the figures at the time of planning.
	Reason string
}

// Planned is the result of planning.
type Planned struct {
	Moves []Move
	// Later counts the reassignments that must wait for others to finish.
	Later int
	// Stuck describes the reassignments that are needed but impossible.
	Stuck []string
}

// broker is one of the cluster as the plan sees it: with everything that is under way, and what the plan adds.
type broker struct {
	*catalog.Broker
	// up says that the broker is there, counts that it has its part of the load, open that it gets data.
	up, counts, open, draining bool
	// index is the broker's position in the fleet.
	index int
	// preferred says that it is in a rack that should have the leaders. All are when no rack is named.
	preferred bool
	// share is its disk's part of all disks that count.
	share float64
	// lost says that others take its place, after it was silent for so long.
	lost   bool
	silent time.Duration
	// total and used are bytes of the disk, with what comes; leaving is what goes some time after that. held is the part of the disk
	// that was used before the plan, in percent.
	total, used, leaving int64
	held                 int
	// weight is that of all replicas, fair what it should be.
	weight, fair int64
	leads        int
	traffic      int64
	// had is what the broker had before the plan.
	had had
	// into and from are the fills under way, in hundredths.
	into, from int
	// neighbours are the brokers that it shares a shard with, or will.
	neighbours []int32
}

// had is what reasons tell of a broker.
type had struct {
	partitions, leads int
	bytes, traffic    int64
}

// part is a partition with the replicas that it has or is getting.
type part struct {
	id             catalog.PartitionID
	topic          *catalog.Topic
	shard          uint64
	replicas       []int32
	bytes, traffic int64
	// moving says that it is under way, resting that it has moved lately, pinned that a client has asked for that move.
	moving, resting, pinned bool
	// redirected says that its move has a target that is leaving, and needs another.
	redirected bool
	// spread is shared by the partitions of the topic.
	spread *spread
	// wants is catalog.Partition.Wants.
	wants int32
	// position is the index in planner.parts.
	position int32
}

func (q *part) weight() int64 { return q.bytes + overhead }

type planner struct {
	fleet
	image   *catalog.Image
	options Options
	parts   []part
	topics  []spread
	// sets are the known member sets of each node, and setCounts their number by size. copysets are those that placement
	// uses. The maps are read by key only.
	sets          map[int32][][]int32
	setCounts     map[int]int
	copysets      [][]int32
	substituted   map[shardMember][]*broker
	maxNeighbours int
	stuck         []stuck
	out           Planned
}

// fleet is all brokers.
type fleet struct {
	brokers []broker
	nodes   []int32 // in order
	// named says that there are racks or machines.
	named bool
	// average is the weight of all replicas, divided by the brokers.
	average int64
}

// Options are the operator's settings for a plan.
type Options struct {
	// LeaderRacks are the preferred racks for leaders; empty means all.
	LeaderRacks []string
	// Released is a catalog index. Reassignments up to it no longer pin their partitions for an hour.
	Released uint64
}

// Plan returns the reassignments to start now. loads should cover all registered brokers; a broker without
// one receives nothing. now is the wall clock in Unix milliseconds, as in catalog.Move.
func (o Options) Plan(image *catalog.Image, loads []Load, now int64) Planned {
	return o.plan(image, loads, now, (*planner).restore, (*planner).grow, (*planner).regrow, (*planner).mourn, (*planner).drain,
		(*planner).relieve, (*planner).fillSets, (*planner).spreadTopicReplicas, (*planner).preferRacks, (*planner).spreadTopicLeaders,
		(*planner).spreadLeaders, (*planner).spreadBytes, (*planner).spreadTraffic)
}

// Plan is [Options.Plan] with the default options.
func Plan(image *catalog.Image, loads []Load, now int64) Planned {
	return Options{}.Plan(image, loads, now)
}

// Regrow is the part of Plan that runs while balancing is paused: it restores replicas that the cluster
// itself removed.
func Regrow(image *catalog.Image, loads []Load, now int64) Planned {
	return Options{}.plan(image, loads, now, (*planner).regrow)
}

// plan takes the reasons to move something one after the other.
func (o Options) plan(image *catalog.Image, loads []Load, now int64, reasons ...func(*planner)) Planned {
	if image.Brokers.Len() < 2 {
		return Planned{}
	}
	p := &planner{image: image, options: o}
	p.addBrokers(loads)
	first := p.addParts()
	p.addLoads(loads, first)
	p.addMoves(first, now)
	p.weigh()
	p.addSets()
	p.addNeighbours()
	for _, move := range reasons {
		move(p)
	}
	for _, s := range p.stuck {
		p.out.Stuck = append(p.out.Stuck, s.why+": "+counted(s.partitions, "partition"))
	}
	return p.out
}

// stuck is a sentence about partitions that cannot move, and how many there are.
type stuck struct {
	why        string
	partitions int
}

// cannot notes a partition that should move and cannot.
func (p *planner) cannot(why string) {
	for i := range p.stuck {
		if p.stuck[i].why == why {
			p.stuck[i].partitions++
			return
		}
	}
	p.stuck = append(p.stuck, stuck{why, 1})
}

func (p *planner) addBrokers(loads []Load) {
	silent := 0
	for node, b := range p.image.Brokers.All {
		is := broker{Broker: b, draining: catalog.Draining(p.image, int32(node)), index: len(p.brokers)}
		is.preferred = len(p.options.LeaderRacks) == 0 || slices.Contains(p.options.LeaderRacks, b.Rack)
		i := slices.IndexFunc(loads, func(l Load) bool { return l.Node == int32(node) })
		if i >= 0 && loads[i].Silent == 0 && !b.Fenced {
			is.up, is.total, is.used = true, loads[i].Total, loads[i].Total-loads[i].Free
		} else {
			silent++
			if i >= 0 {
				is.silent, is.lost = loads[i].Silent, loads[i].Silent >= replaceAfter
			}
		}
		if is.total > 0 {
			is.held = int(100 * is.used / is.total)
		}
		is.counts = is.up && !is.draining
		p.named = p.named || b.Rack != "" || b.Machine != ""
		p.nodes = append(p.nodes, b.Node)
		p.brokers = append(p.brokers, is)
	}
	for i := range p.brokers {
		p.brokers[i].lost = p.brokers[i].lost && silent == 1
	}
}

// broker is nil for a node that is not registered.
func (p *fleet) broker(node int32) *broker {
	i, ok := slices.BinarySearch(p.nodes, node)
	if !ok {
		return nil
	}
	return &p.brokers[i]
}

// addParts returns where the partitions of each topic begin.
func (p *planner) addParts() map[catalog.ID]int {
	first, all := make(map[catalog.ID]int, p.image.Topics.Len()), 0
	for t := range p.image.StoredTopics {
		all += len(t.Partitions)
	}
	p.parts, p.topics = make([]part, 0, all), make([]spread, 0, p.image.Topics.Len()+p.image.Deleted.Len())
	shared := p.newTally()
	for t := range p.image.StoredTopics {
		first[t.ID] = len(p.parts)
		topic := spread{parts: p.parts[len(p.parts) : len(p.parts)+len(t.Partitions)], tally: shared}
		if len(t.Partitions) >= len(p.brokers) {
			topic.tally = p.newTally()
		}
		p.topics = append(p.topics, topic)
		for i := range t.Partitions {
			p.parts = append(p.parts, part{
				id: catalog.PartitionID{Topic: t.ID, Index: int32(i)}, topic: t, shard: t.Partitions[i].Shard, replicas: t.Partitions[i].Replicas,
				wants: t.Partitions[i].Wants, position: int32(len(p.parts)), spread: &p.topics[len(p.topics)-1],
			})
		}
	}
	return first
}

func (p *planner) find(first map[catalog.ID]int, id catalog.PartitionID) *part {
	at, ok := first[id.Topic]
	if at += int(id.Index); !ok || id.Index < 0 || at >= len(p.parts) || p.parts[at].id != id { // deleted meanwhile
		return nil
	}
	return &p.parts[at]
}

func (p *planner) addLoads(loads []Load, first map[catalog.ID]int) {
	for _, l := range loads {
		for _, t := range l.Topics {
			for _, held := range t.Partitions {
				if q := p.find(first, catalog.PartitionID{Topic: t.Topic, Index: held.Index}); q != nil {
					q.bytes = max(q.bytes, held.Bytes)
					q.traffic += held.Traffic
				}
			}
		}
	}
}

// addMoves takes what is under way for done, and counts it in the windows of the brokers that are there.
func (p *planner) addMoves(first map[catalog.ID]int, now int64) {
	for id, m := range p.image.Moves.All {
		q := p.find(first, id)
		if q == nil {
			continue
		}
		q.replicas = m.Replicas
		late := func(n int32) bool { return !m.Decided && p.leaves(n) && !slices.Contains(m.Was, n) }
		if slices.ContainsFunc(m.Replicas, p.lost) || slices.ContainsFunc(m.Replicas, late) {
			q.redirected = true
			continue
		}
		q.moving = true
		if slices.ContainsFunc(m.Replicas, func(n int32) bool { return !p.broker(n).up }) {
			continue
		}
		p.count(q, m.From, m.Was, m.Replicas)
	}
	for _, r := range p.image.Reasons.All {
		if now-r.Begun >= rest.Milliseconds() || r.Number <= p.options.Released || r.Origin == catalog.OriginLanes {
			continue
		}
		pinned := r.Origin != catalog.OriginAutomatic
		for _, m := range r.Moved {
			if q := p.find(first, m.ID); q != nil {
				q.resting, q.pinned = true, pinned
			}
		}
	}
}

// gone words why others take the place of a node.
func (p *fleet) gone(node int32) string {
	if b := p.broker(node); b != nil {
		return fmt.Sprintf("broker %d was silent for %v", node, b.silent.Truncate(time.Minute))
	}
	return fmt.Sprintf("broker %d is no longer part of the cluster", node)
}

// lost says that a node is gone for good as far as anybody knows.
func (p *fleet) lost(node int32) bool {
	b := p.broker(node)
	return b == nil || b.lost
}

// weigh adds up what brokers have, and what they should have.
func (p *planner) weigh() {
	var weight, total int64
	for i := range p.parts {
		q := &p.parts[i]
		for n, node := range q.replicas {
			if b := p.broker(node); b != nil {
				b.add(q, n == 0, 1)
				b.had = had{b.had.partitions + 1, b.leads, b.had.bytes + q.bytes, b.traffic}
			}
			weight += q.weight()
		}
	}
	p.average = weight / int64(len(p.brokers))
	for i := range p.brokers {
		if b := &p.brokers[i]; b.counts {
			total += max(b.total>>20, 1)
		}
	}
	for i := range p.brokers {
		b := &p.brokers[i]
		if b.counts {
			b.share = float64(max(b.total>>20, 1)) / float64(total)
			b.fair = int64(float64(weight) * float64(max(b.total>>20, 1)) / float64(total))
		}
		b.open = b.counts && b.room(0)
	}
}

// room reports whether a broker has space for a required reassignment of the given size.
func (b *broker) room(bytes int64) bool { return bytes <= left(b.total, b.total-b.used) }

// left is how much can still come to a disk.
func left(total, free int64) int64 { return free - min(total/100*(100-full), spare) }

// ease says whether a broker can take so many bytes more that need not move: its disk is not to get full by them, or is no fuller
// than the others.
func (p *fleet) ease(b *broker, bytes int64) bool {
	return b.used+bytes <= b.total/100*full || b.held <= p.others(b)
}

// relieved says that the disk is not nearly full, or will not be when what leaves is gone.
func (b *broker) relieved() bool { return b.used-b.leaving <= b.total/100*full }
