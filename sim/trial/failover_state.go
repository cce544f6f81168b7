package trial

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// stateKeeper is an operator who takes a Schema Registry and a queue through a planned failover, a disaster and a failback,
// between two further clusters. The checks are in failover_schemas.go, failover_queue.go and failover_order.go.
type stateKeeper struct {
	*movingApplication
	// texts are the schemas of all ids that either registry has acknowledged.
	texts map[int32]string
	// jobs are the states of the acknowledged records of failoverJobs, by offset.
	jobs map[int64]jobState
	// ordered has the same records for the group of failover_order.go, and orderedRounds counts its workers.
	ordered       map[int64]*orderedJob
	orderedRounds int
}

func (w *mirroring) keepState() bool {
	if !w.plan.State {
		return true
	}
	configure := func(_ *broker, c *node.Config) {
		c.Properties["offsets.topic.num.partitions"] = "2"
		c.Properties["group.share.delivery.count.limit"] = "10"
	}
	sites := &mirroring{t: w.t, plan: w.plan, d: w.d, name: "state-1"}
	sites.source = w.t.newSite("upper", sim.Pick(w.d, 1, 1, w.plan.Nodes), configure)
	sites.target = w.t.newSite("lower", sim.Pick(w.d, 1, 1, w.plan.Nodes), configure)
	k := &stateKeeper{movingApplication: &movingApplication{mirroring: sites}, texts: map[int32]string{}, jobs: map[int64]jobState{}}
	k.ordered = map[int64]*orderedJob{}
	for _, step := range []func() bool{k.setUpState, k.switchAsPlanned, k.disaster, k.returnAndRestore} {
		if !step() {
			return false
		}
	}
	return k.source.stop() && k.target.stop()
}

func (k *stateKeeper) setUpState() bool {
	created := k.on(k.source, checks.D17, "liveness: creating a queue", func(c *client.Client) error {
		if err := c.CreateTopic(failoverJobs, 1, "retention.ms", "-1", "retention.bytes", "-1"); !errors.Is(err, wire.ErrTopicAlreadyExists) && err != nil {
			return err
		}
		err := c.CreateTopic(failoverLetters, 1, "errors.deadletterqueue.group.enable", "true")
		if err != nil && !errors.Is(err, wire.ErrTopicAlreadyExists) {
			return err
		}
		return c.AlterGroup(failoverWorkers, "share.auto.offset.reset", "earliest",
			"errors.deadletterqueue.topic.name", failoverLetters)
	})
	return created && k.configureOrder() && k.register(k.source, sharedSubject) && k.work(k.source, 0) && k.follow(false)
}

// follow creates the next mirror, and waits until it has copied everything once.
func (k *stateKeeper) follow(failback bool) bool {
	if failback {
		k.source, k.target = k.target, k.source
		k.name += "-back"
	}
	topics := ""
	if k.plan.Named {
		topics = failoverJobs
	}
	created := k.operator("creating a mirror", func(c *client.Client) error {
		return k.define(c, k.name, topics, failback)
	})
	return created && k.on(k.target, checks.D17, "liveness: the first copy of a registry and a queue", func(c *client.Client) error {
		r, err := k.ask(c, adminapi.MirrorQuery{})
		if err != nil {
			return err
		}
		status := r.Mirrors[0]
		behind := slices.ContainsFunc(status.Topics, func(t adminapi.MirrorTopic) bool { return t.Lag != 0 })
		if behind || len(status.Topics) < 2 || status.Groups == 0 || status.GroupsAt.IsZero() {
			return fmt.Errorf("got %+v", status)
		}
		return nil
	})
}

func (k *stateKeeper) switchAsPlanned() bool {
	if k.d.Chance(0.3) { // the consumers move first, and go on working at the mirror
		if !k.failOver(adminapi.MirrorFailoverRequest{Groups: failoverWorkers}) || !k.consume(k.target, 0) {
			return false
		}
	}
	return k.failOver(adminapi.MirrorFailoverRequest{}) && k.work(k.target, 0)
}

// disaster separates the clusters. Both register schemas, and the mirror fails over.
func (k *stateKeeper) disaster() bool {
	if !k.follow(true) {
		return false
	}
	k.separate(k.t.world.Cut)
	if !k.registerSome(k.source) {
		return false
	}
	var report *adminapi.MirrorFailover
	ok := k.operator("a failover", func(c *client.Client) error {
		r, err := k.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver})
		if err == nil && k.d.Chance(0.3) { // the response was lost
			r, err = k.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver})
		}
		if err == nil {
			report = r.Failover
		}
		return err
	})
	ok = ok && k.work(k.target, k.announcedRepeats(report))
	ok = ok && k.repairRegistry(k.target, report) && k.registerSome(k.target)
	k.separate(k.t.world.Heal)
	return ok
}

// announcedRepeats returns how many jobs a failover has said may run again.
func (k *stateKeeper) announcedRepeats(f *adminapi.MirrorFailover) (jobs int) {
	for _, text := range f.Missing {
		if strings.Contains(text, "every finished job") && !strings.Contains(text, orderedWorkers) {
			return anyRepeats
		}
		if _, rest, found := strings.Cut(text, "up to "); found && !strings.Contains(text, orderedWorkers) {
			_, _ = fmt.Sscanf(rest, "%d finished jobs", &jobs) // another text leaves 0
		}
	}
	return jobs
}

func (k *stateKeeper) separate(change func(from, to *sim.Node)) {
	for _, a := range k.source.own {
		for _, b := range k.target.own {
			change(a.node, b.node)
			change(b.node, a.node)
		}
	}
}

func (k *stateKeeper) returnAndRestore() bool {
	if !k.follow(true) || !k.failOver(adminapi.MirrorFailoverRequest{}) || !k.work(k.target, 0) {
		return false
	}
	k.t.world.Reach("(mirror) a queue and a registry have failed back")
	for range 2 { // a repeated restore must change nothing
		if !k.restoreSchemas() {
			return false
		}
	}
	return k.registerSome(k.target) && k.checkSchemas()
}
