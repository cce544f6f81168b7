package trial

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// QueuesPlan is a topic of jobs with the share groups that process them; see queues.go.
type QueuesPlan struct {
	Partitions int32
	// Jobs is how many records are produced during the load, in batches of at most Batch.
	Jobs, Batch int64
	Codec       int `json:",omitempty"`
	// Keys, if not 0, is the number of keys that most jobs share. It also adds the queue of queues_order.go.
	Keys int64 `json:",omitempty"`
	// Trouble is the share of the jobs that are not simply accepted.
	Trouble float64 `json:",omitempty"`
	// Delay, if not 0, delivers jobs at their timestamps, which lie at most this far in the future.
	Delay time.Duration `json:",omitempty"`
	// Pause is added to the pauses of all actors, so that the load lasts longer than a lock.
	Pause   time.Duration `json:",omitempty"`
	Groups  []ShareGroupPlan
	Members []ShareMemberPlan
	// LateLetters makes the dead letter topic refuse letters until the faults have ended. StrictLetters makes it refuse
	// them while a replica is out of sync, or if it has only one.
	LateLetters   bool `json:",omitempty"`
	StrictLetters bool `json:",omitempty"`
	// Resets is how often a group's offsets are altered or deleted, Deletes how often records are deleted.
	Resets  int `json:",omitempty"`
	Deletes int `json:",omitempty"`
	// Strikes limits how often a partition's leader crashes or is replaced just after it has responded to a member. If
	// it is above 0, injectLeaderFault may add one crash at a record's delivery limit.
	Strikes int `json:",omitempty"`
	// Pins ends the run with a check that one locked job does not block later ones; see passPinned.
	Pins bool `json:",omitempty"`
	// Backlog, if not 0, ends the run with so many jobs of which half wait; see queues_backlog.go.
	Backlog int `json:",omitempty"`
	// Work, if not empty, ends the run with workers that take time for the jobs of that load; see queues_work.go.
	Work string `json:",omitempty"`
	// Chosen adds workers without a session that choose their locks and delays; see queues_chosen.go.
	Chosen bool `json:",omitempty"`
	// Loss ends a run of five or more brokers with an accepted loss of records; see queues_loss.go.
	Loss bool `json:",omitempty"`
}

// ShareGroupPlan has the configs of a share group.
type ShareGroupPlan struct {
	Lock    time.Duration
	Limit   int16
	Backoff time.Duration `json:",omitempty"`
	// Latest, Committed, Letters and Copies select share.auto.offset.reset=latest, read_committed, a dead letter topic,
	// and letters with a copy of the record.
	Latest    bool `json:",omitempty"`
	Committed bool `json:",omitempty"`
	Letters   bool `json:",omitempty"`
	Copies    bool `json:",omitempty"`
	// Ordered selects millrace.share.order=key.
	Ordered bool `json:",omitempty"`
}

// ShareMemberPlan describes a share consumer, which restarts as a new member after it leaves or crashes.
type ShareMemberPlan struct {
	// Group is an index into QueuesPlan.Groups, and First the broker that the member asks first.
	Group   int `json:",omitempty"`
	First   int `json:",omitempty"`
	Library client.ShareLibrary
	// These fields are passed to client.ShareOptions.
	MaxRecords, MinBytes, MaxBytes int32
	MaxWait                        time.Duration
	Exact                          bool `json:",omitempty"`
	Stubborn                       bool `json:",omitempty"`
	// Commits sends acknowledgements in ShareAcknowledge requests instead of with the next fetch.
	Commits bool `json:",omitempty"`
	// Restless is the probability, per poll, that the member leaves, disconnects, abandons a fetch, repeats a request
	// or acknowledges a record that it does not hold.
	Restless float64 `json:",omitempty"`
	// Quota is consumer_byte_rate; 0 for none.
	Quota int64 `json:",omitempty"`
}

// The topics of the workload.
const (
	jobsTopic    = "jobs"
	lettersTopic = "dlq.jobs"
)

func addQueues(d *sim.Draws, p *Plan) {
	millis := func(low, high int64) time.Duration { return time.Duration(d.Skewed(low, high)) * time.Millisecond }
	x := &QueuesPlan{
		Partitions:    int32(d.Skewed(1, 4)),
		Jobs:          d.Between(30, 70),
		Batch:         d.Between(2, 8),
		Trouble:       float64(d.Between(15, 60)) / 100,
		LateLetters:   d.Chance(0.3),
		StrictLetters: d.Chance(0.5),
		Strikes:       int(d.Below(4)),
		Pins:          d.Chance(0.1),
		Loss:          p.Nodes >= 5,
		Resets:        sim.Pick(d, 0, 0, 0, 1, 2),
		Deletes:       sim.Pick(d, 0, 0, 1, 3),
		Codec:         sim.Pick(d, 0, 0, 0, int(d.Between(1, 4))),
	}
	if d.Chance(0.25) && !p.avoids(checks.AvoidDelayWithClockJumps, p.wallClockJumps()) {
		x.Delay = millis(300, 3000)
	}
	if len(p.Lulls) == 0 {
		x.Pause = millis(20, 150)
	}
	for range sim.Pick(d, 1, 1, 2) {
		g := ShareGroupPlan{
			Lock:      millis(1000, 2500),
			Limit:     int16(d.Between(2, 4)),
			Latest:    d.Chance(0.3),
			Committed: d.Chance(0.6),
			Letters:   d.Chance(0.5),
			Copies:    d.Chance(0.7),
		}
		if d.Chance(0.4) {
			g.Backoff = millis(100, 1000)
		}
		x.Groups = append(x.Groups, g)
	}
	for i := range len(x.Groups) + int(d.Between(1, 3)) {
		m := ShareMemberPlan{
			Group:      i % len(x.Groups),
			First:      int(d.Below(int64(p.Nodes))),
			Library:    sim.Pick(d, client.ShareJava, client.ShareLibrdkafka, client.ShareFranz),
			MaxRecords: int32(d.Skewed(1, 30)),
			MinBytes:   sim.Pick[int32](d, 1, 1, 1, 300),
			MaxBytes:   int32(d.Skewed(200, 1<<20)),
			MaxWait:    millis(150, 500),
			Exact:      d.Chance(0.5),
			Stubborn:   d.Chance(0.5),
			Commits:    d.Chance(0.4),
			Restless:   float64(d.Skewed(10, 200)) / 1000,
		}
		if d.Chance(0.2) {
			m.Quota = d.Skewed(20, 150)
		}
		x.Members = append(x.Members, m)
	}
	if d := sim.NewDraws(p.Seed, "queues/backlog"); d.Chance(0.3) {
		x.Backlog = sim.Pick(d, 100, 100, 200, 200, 1500, 11_500)
	}
	p.Queues = x
	p.orderQueues()
	p.reassignQueues()
	if d := sim.NewDraws(p.Seed, "queues/work"); d.Chance(0.5) {
		x.Work = sim.Pick(d, slices.Sorted(maps.Keys(workLoads))...)
	}
	if sim.NewDraws(p.Seed, "queues/chosen").Chance(0.5) {
		x.Chosen = !p.avoids(checks.AvoidChosenTimesWithClockJumps, p.wallClockJumps())
	}
	p.avoids(checks.AvoidGrowingOrderedQueue, x.Keys > 0)
}

// orderQueues gives the jobs of every second plan shared keys, whose order the first group keeps, and perhaps the other.
func (p *Plan) orderQueues() {
	d := sim.NewDraws(p.Seed, "queues/order")
	if !d.Chance(0.5) {
		return
	}
	p.Queues.Keys = d.Between(2, 8)
	p.Queues.Pins = p.Queues.Pins || d.Chance(0.4)
	for i := range p.Queues.Groups {
		p.Queues.Groups[i].Ordered = i == 0 || d.Chance(0.5)
	}
	for _, b := range p.brokers() {
		b.CleanInterval = cmp.Or(b.CleanInterval, 300*time.Millisecond)
	}
}

// reassignQueues redirects half of the plan's reassignments to the jobs topic.
func (p *Plan) reassignQueues() {
	d := sim.NewDraws(p.Seed, "queues/moves")
	for i := range p.Moves {
		if d.Chance(0.5) {
			p.Moves[i].Topic = jobsTopic
		}
	}
}

func validateQueues(p *Plan) error {
	x := p.Queues
	switch {
	case x == nil:
		return nil
	case x.Partitions < 1 || x.Partitions > 8 || x.Batch < 1 || len(x.Groups) == 0:
		return errors.New("queues need 1 to 8 partitions, batches of at least one record, and a group")
	case x.Work != "" && workLoads[x.Work].workers == 0:
		return fmt.Errorf("queues have no load %q", x.Work)
	}
	for _, m := range x.Members {
		if m.Group < 0 || m.Group >= len(x.Groups) {
			return fmt.Errorf("a member of share group %d of %d", m.Group, len(x.Groups))
		}
	}
	return nil
}

// fewerQueues returns variants of p without share groups, with fewer members, and with single features disabled.
func fewerQueues(p *Plan) []*Plan {
	if p.Queues == nil {
		return nil
	}
	plans := append([]*Plan{p.clone(func(c *Plan) { c.Queues = nil })},
		without(p, len(p.Queues.Members), func(c *Plan, from, to int) {
			c.Queues.Members = slices.Delete(c.Queues.Members, from, to)
		})...)
	changes := []func(*Plan){
		func(c *Plan) {
			x := c.Queues
			x.Groups = x.Groups[:1]
			x.Members = slices.DeleteFunc(x.Members, func(m ShareMemberPlan) bool { return m.Group > 0 })
		},
		func(c *Plan) { c.Queues.Partitions = 1 },
		func(c *Plan) { c.Queues.Jobs /= 2 },
		func(c *Plan) { c.Queues.Strikes = 0 },
		func(c *Plan) { c.Queues.Resets = 0 },
		func(c *Plan) { c.Queues.Deletes = 0 },
		func(c *Plan) { c.Queues.Trouble = 0 },
		func(c *Plan) { c.Queues.Keys = 0 },
		func(c *Plan) { c.Queues.Pins = false },
		func(c *Plan) { c.Queues.Backlog = 0 },
		func(c *Plan) { c.Queues.Work = "" },
		func(c *Plan) { c.Queues.Chosen = false },
		func(c *Plan) { c.Queues.Loss = false },
		func(c *Plan) { c.Queues.Delay, c.Queues.Codec = 0, 0 },
		func(c *Plan) { c.Queues.LateLetters, c.Queues.StrictLetters = false, false },
	}
	for i := range p.Queues.Groups {
		changes = append(changes,
			func(c *Plan) { c.Queues.Groups[i].Backoff = 0 },
			func(c *Plan) { c.Queues.Groups[i].Letters = false },
			func(c *Plan) { c.Queues.Groups[i].Ordered = false },
			func(c *Plan) { c.Queues.Groups[i].Latest = false })
	}
	for i := range p.Queues.Members {
		changes = append(changes,
			func(c *Plan) { c.Queues.Members[i].Restless = 0 },
			func(c *Plan) { c.Queues.Members[i].Quota = 0 })
	}
	return append(plans, variants(p, changes)...)
}

func describeQueues(p *Plan) (lines []string) {
	x := p.Queues
	if x == nil {
		return nil
	}
	lines = append(lines,
		fmt.Sprintf("%s with %s get %s in %s", plural(len(x.Groups), "share group"), plural(len(x.Members), "member"),
			plural(int(x.Jobs), "job"), plural(int(x.Partitions), "partition")))
	if x.Keys > 0 {
		lines = append(lines, fmt.Sprintf("the jobs share %s; a further group reads a compacted topic in order", plural(int(x.Keys), "key")))
	}
	if x.Chosen {
		lines = append(lines, "the workers of a further group choose their locks and delays")
	}
	if x.Strikes > 0 {
		lines = append(lines,
			fmt.Sprintf("up to %d times, a leader crashes or is replaced just after it has responded to a share consumer",
				x.Strikes+1))
	}
	return lines
}

// backoff is the delay after a record's count-th delivery.
func (g *ShareGroupPlan) backoff(count int16) time.Duration {
	return min(g.Backoff<<min(count-1, 8), g.maxBackoff())
}

func (g *ShareGroupPlan) maxBackoff() time.Duration { return 3 * g.Backoff }

// configs returns the group's configs, as alternating names and values.
func (g *ShareGroupPlan) configs() []string {
	list := []string{
		"share.record.lock.duration.ms", fmt.Sprint(g.Lock.Milliseconds()),
		"share.delivery.count.limit", fmt.Sprint(g.Limit),
		"millrace.share.backoff.ms", fmt.Sprint(g.Backoff.Milliseconds()),
		"millrace.share.backoff.max.ms", fmt.Sprint(g.maxBackoff().Milliseconds()),
		"share.partition.max.record.locks", fmt.Sprint(maxLocks),
		"errors.deadletterqueue.copy.record.enable", fmt.Sprint(g.Copies),
	}
	if !g.Latest {
		list = append(list, "share.auto.offset.reset", "earliest")
	}
	if g.Committed {
		list = append(list, "share.isolation.level", "read_committed")
	}
	if g.Ordered {
		list = append(list, "millrace.share.order", "key")
	}
	if g.Letters {
		list = append(list, "errors.deadletterqueue.topic.name", lettersTopic)
	}
	return list
}
