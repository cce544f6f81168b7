package trial

import (
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// expiring is state that the cluster must keep for the default of a config, and then remove.
type expiring struct {
	config    string
	retention time.Duration
	exists    func(p *oldPartition, leader string) (bool, error)
}

func (x *oldCluster) expiringState() []expiring {
	return []expiring{
		{"producer.id.expiration.ms", day, x.hasProducer},
		{"retention.ms", 7 * day, x.hasRecords},
		{"offsets.retention.minutes", 7 * day, x.hasOffset},
		{"transactional.id.expiration.ms", 7 * day, x.hasTransactionalID},
	}
}

// skipDays creates one item of each kind of expiring state, and checks it and the scrubs after each skip (A6).
func (x *oldCluster) skipDays() {
	w := x.t.world
	first := w.Now()
	p := x.createPartition("expiring")
	x.write(p, 1)
	x.commit(p.topic, p)
	x.initTransactor(p.topic)
	last := w.Now()
	x.checkWrongClock(p)
	for _, d := range x.plan.Skips {
		scrubs := x.scrubs()
		x.skip(d)
		for _, e := range x.expiringState() {
			x.checkExpiry(e, p, first, last)
		}
		for i, n := range x.scrubs() {
			if d >= day && n == scrubs[i] {
				x.violate(checks.A6, "broker %d has finished no scrub in %v, want one a day", i+1, d)
			}
		}
		x.write(x.aged, 1)
		x.repeatLastWrite(x.aged)
	}
}

// skip lets d pass, and then gives the brokers time for the work that is due.
func (x *oldCluster) skip(d time.Duration) {
	if !x.ended() {
		x.t.world.Skip(d)
		x.sleep(2 * time.Second)
	}
}

// checkExpiry checks state that was created between two times.
func (x *oldCluster) checkExpiry(e expiring, p *oldPartition, first, last time.Duration) {
	// A skip fires each periodic task once, and some removals need two rounds. The longest period is an hour.
	const maxRounds = 3
	for round := 1; !x.ended(); round++ {
		var exists bool
		x.atLeader(p, "look for the state of "+e.config, func(b *broker) (err error) {
			exists, err = e.exists(p, b.addr())
			return err
		})
		now := x.t.world.Now()
		switch {
		case !exists && now-first < e.retention:
			x.violate(checks.A6, "%s is %v, but the state is gone after %v", e.config, e.retention, now-first)
		case !exists || now-last < e.retention:
			return
		case round == maxRounds:
			x.violate(checks.A6, "%s is %v, but the state exists after %v", e.config, e.retention, now-last)
		}
		x.skip(time.Hour)
	}
}

func (x *oldCluster) scrubs() (counts []int) {
	for _, b := range x.site.own {
		counts = append(counts, b.node.Said("scrub finished"))
	}
	return counts
}

func (x *oldCluster) hasProducer(p *oldPartition, leader string) (bool, error) {
	producers, err := (&round{name: p.topic, c: x.c}).describeProducers(leader)
	return len(producers) > 0, err
}

func (x *oldCluster) hasRecords(p *oldPartition, _ string) (bool, error) {
	start, _, err := x.c.ListOffset(p.topic, 0, client.Earliest)
	return start == 0, err
}

func (x *oldCluster) hasOffset(p *oldPartition, _ string) (bool, error) {
	offset, _, err := x.c.FetchOffset(p.topic, p.topic, 0)
	return offset >= 0, err
}

func (x *oldCluster) hasTransactionalID(p *oldPartition, _ string) (bool, error) {
	addr, err := client.TransactionCoordinator(x.c, p.topic)
	if err != nil {
		return false, err
	}
	q := &wire.DescribeTransactionsRequest{TransactionalIds: []string{p.topic}}
	err = request(x.c, addr, q, func(a *wire.DescribeTransactionsResponse) error {
		return a.TransactionStates[0].ErrorCode.Err()
	})
	if client.IsCode(err, wire.ErrTransactionalIdNotFound) {
		return false, nil
	}
	return true, err
}
