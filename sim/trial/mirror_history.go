package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// returningOperator takes the source of a mirror back in time, names the wrong source, and gives the two sides different
// retention. No reported success may splice two histories (X7), or remove the only copy of a record without a preview (X8).
type returningOperator struct {
	*mirroring
	configure func(*broker, *node.Config)
	// previewed are the ranges that the dry runs have listed since the last check.
	previewed []adminapi.MirrorCut
	// ahead is added to the timestamps of new records.
	ahead time.Duration
}

const returnedTopic = "returned"

func (w *mirroring) returnInTime() bool {
	if w.plan.Returns == 0 {
		return true
	}
	nodes, withoutHistories := sim.Pick(w.d, 1, w.plan.Nodes), w.d.Chance(0.3)
	o := &returningOperator{configure: func(b *broker, c *node.Config) {
		if withoutHistories {
			c.DialSource = dialWithoutHistories(b)
		}
		c.Properties["offsets.topic.num.partitions"] = "2"
		c.Properties["log.retention.check.interval.ms"] = "500"
	}}
	o.mirroring = &mirroring{t: w.t, plan: w.plan, d: w.d, name: "dr",
		source: w.t.newSite("north", sim.Pick(w.d, 1, nodes), o.configure), target: w.t.newSite("south", nodes, o.configure)}
	ok := o.createTopic(o.source) && o.append(o.source, w.d.Below(3)) && o.define(adminapi.CallMirrorCreate, adminapi.MirrorDefineRequest{})
	for n := 0; ok && n < w.plan.Returns; n++ {
		ok = o.returnToSnapshot()
	}
	ok = ok && o.append(o.source, 2) && o.awaitCopy()
	ok = ok && sim.Pick(w.d, o.failBackToLongerRetention, o.failBackToLongerRetention, o.nameWrongSource, o.emptySource)()
	return ok && o.source.stop() && o.target.stop()
}

// on repeats a step on a cluster until it succeeds.
func (o *returningOperator) on(s *site, check *checks.Check, what string, step func(*client.Client) error) bool {
	c := s.client("returner")
	defer c.Close()
	return o.t.eventually(check, what, func() error {
		s.boot()
		c.Turn()
		return step(c)
	})
}

func (o *returningOperator) createTopic(s *site) bool {
	return o.on(s, checks.D17, "liveness: creating a topic", func(c *client.Client) error {
		if err := c.CreateTopic(returnedTopic, 1, "retention.ms", "-1", "retention.bytes", "-1"); !errors.Is(err, wire.ErrTopicAlreadyExists) {
			return err
		}
		return nil
	})
}

// append writes at least count records, each in a batch of its own.
func (o *returningOperator) append(s *site, count int64) bool {
	return o.on(s, checks.D17, "liveness: a write", func(c *client.Client) error {
		// The producer must retry by itself: a new one would not know that the client's cached leader is outdated.
		p := client.NewProducer(c, client.ProducerOptions{Acks: -1, Retries: true, Delivery: 10 * time.Second})
		for ; count > 0; count-- {
			o.written++
			record := client.Record{Value: fmt.Append(nil, o.written), Timestamp: o.t.host.Clock.Wall().Add(o.ahead).UnixMilli()}
			b := &client.Batch{Topic: returnedTopic, Records: []client.Record{record}}
			p.Send(b)
			for p.Pump() {
			}
			if b.Outcome != client.Acked {
				return fmt.Errorf("%v: %w", b.Outcome, b.Err)
			}
		}
		return nil
	})
}

func (o *returningOperator) read(s *site) (x contents, ok bool) {
	ok = o.on(s, checks.D17, "liveness: reading "+s.name, func(c *client.Client) (err error) {
		x, err = readContents(c, client.TopicPartition{Topic: returnedTopic})
		return err
	})
	return x, ok
}

// awaitCopy waits until the target has every record of the source, and ends where that does.
func (o *returningOperator) awaitCopy() bool {
	from := o.source.client("comparer")
	defer from.Close()
	return o.on(o.target, checks.X7, "mirror: history: a copy differs from its source", func(c *client.Client) error {
		o.source.boot()
		original, err := readContents(from, client.TopicPartition{Topic: returnedTopic})
		copied, failed := readContents(c, client.TopicPartition{Topic: returnedTopic})
		return cmp.Or(err, failed, copied.equals(&original, false))
	})
}

// runMirrorJob polls an operation until it has finished.
func runMirrorJob[Q any](t *trial, c *client.Client, call adminapi.Call[Q, adminapi.MirrorReport], q *Q, job *adminapi.Job) (*adminapi.MirrorReport, error) {
	defer c.Turn()
	job.Token = t.token()
	for send := adminTransport(c, c.Any()); ; {
		if r, err := call.Invoke(send, q); err != nil || !r.Running {
			return r, err
		}
	}
}

// note records a dry run's ranges, and returns the code that accepts its risks.
func (o *returningOperator) note(r *adminapi.MirrorReport) (code string) {
	o.previewed = append(o.previewed, r.Cuts...)
	if r.Preview == nil {
		return ""
	}
	o.previewed = slices.Concat(o.previewed, r.Preview.Replaced, r.Preview.Deleted)
	return r.Preview.Code
}

// define creates or alters the mirror after a dry run. It accepts no risk.
func (o *returningOperator) define(call adminapi.Call[adminapi.MirrorDefineRequest, adminapi.MirrorReport], q adminapi.MirrorDefineRequest) bool {
	q.Link.Name, q.Link.Source.Brokers = o.name, o.source.addresses()
	return o.operator(string(call), func(c *client.Client) error {
		o.source.boot()
		o.target.boot()
		for _, q.DryRun = range []bool{true, false} {
			r, err := runMirrorJob(o.t, c, call, &q, &q.Job)
			switch {
			case err != nil && strings.Contains(err.Error(), "already exists"):
				return nil
			case err != nil:
				return err
			case q.DryRun:
				o.note(r)
			}
		}
		return nil
	})
}

// returnToSnapshot has the source lose records that the target has copied, and write others in their place.
func (o *returningOperator) returnToSnapshot() bool {
	var disks []*sim.Image
	if _, ok := o.read(o.source); !ok {
		return false
	}
	o.source.destroy()
	for _, b := range o.source.own {
		disks = append(disks, b.node.CopyDisk())
	}
	lost := o.d.Between(1, 3)
	if !o.append(o.source, lost) || !o.awaitCopy() {
		return false
	}
	before, ok := o.read(o.target)
	release := o.distractTarget()
	o.source.destroy()
	for i, b := range o.source.own {
		b.node.RestoreDisk(disks[i])
	}
	ok = ok && o.append(o.source, lost+sim.Pick[int64](o.d, 0, 0, 2, -1))
	release()
	o.t.world.Reach("(mirror) the source returned to a snapshot")
	return ok && o.checkNoSuccess() && o.resume() && o.awaitCopy() && o.checkKept(before, true)
}

// distractTarget stops, pauses or disconnects the target, or lets it watch. It returns the function that ends this.
func (o *returningOperator) distractTarget() (release func()) {
	links := func(change func(from, to *sim.Node)) {
		for _, a := range o.source.own {
			for _, b := range o.target.own {
				change(a.node, b.node)
				change(b.node, a.node)
			}
		}
	}
	switch o.d.Below(5) {
	case 0, 1:
		o.target.destroy()
		return o.target.boot
	case 2:
		for _, b := range o.target.own {
			b.node.Pause(time.Duration(o.d.Between(2, 10)) * time.Second)
		}
	case 3:
		links(o.t.world.Cut)
		return func() { links(o.t.world.Heal) }
	}
	return func() {}
}

// checkNoSuccess tries planned failovers while the two sides have different records, until the status shows that (X7).
func (o *returningOperator) checkNoSuccess() bool {
	failedOver := false
	ok := o.on(o.target, checks.X7, "mirror: history: different records are not reported", func(c *client.Client) error {
		o.source.boot()
		r, err := o.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver, Planned: true})
		if failedOver = err == nil && len(r.Failover.Waiting) == 0; failedOver {
			return nil
		}
		if r, err = o.ask(c, adminapi.MirrorQuery{}); err != nil {
			return err
		}
		topics := r.Mirrors[0].Topics
		if len(topics) != 1 || topics[0].Lag == 0 || !strings.Contains(topics[0].Reason, "the source was truncated") {
			return fmt.Errorf("got %+v, want a truncated source and no lag of 0", topics)
		}
		return nil
	})
	if failedOver {
		o.t.violate(checks.X7, "mirror: history: a planned failover has succeeded although the source has other records")
	}
	return ok && !failedOver
}

// resume reads the preview, and accepts its risks.
func (o *returningOperator) resume() bool {
	return o.operator("a resume", func(c *client.Client) error {
		o.source.boot()
		o.target.boot()
		q := adminapi.MirrorResumeRequest{DryRun: true,
			Name: o.name}
		r, err := runMirrorJob(o.t, c, adminapi.CallMirrorResume, &q, &q.Job)
		if err != nil {
			return err
		}
		q.DryRun, q.Accept = false, o.note(r)
		_, err = runMirrorJob(o.t, c, adminapi.CallMirrorResume, &q, &q.Job)
		return err
	})
}

// checkKept checks that each record which the target had before is still there, or was previewed (X8). With saved, a
// previewed one must be in a lost topic.
func (o *returningOperator) checkKept(before contents, saved bool) bool {
	after, ok := o.read(o.target)
	gone := lacking(before.all, after.all)
	unannounced := gone
	for _, r := range o.previewed {
		unannounced = slices.DeleteFunc(slices.Clone(unannounced), func(x client.Fetched) bool {
			return r.Topic == returnedTopic && x.Offset >= r.Start && (x.Offset < r.End || r.End < 0)
		})
	}
	o.previewed = nil
	if err := noneOf(unannounced, "was removed without a preview"); ok && err != nil {
		o.t.violate(checks.X8, "mirror: preview: %w", err)
		return false
	}
	return ok && (!saved || o.on(o.target, checks.X8, "mirror: preview: a listed record was not saved", func(c *client.Client) error {
		r, err := o.ask(c, adminapi.MirrorQuery{})
		for i := 0; err == nil && i < len(r.Lost); i++ {
			var kept contents
			kept, err = readContents(c, client.TopicPartition{Topic: r.Lost[i].KeptIn})
			gone = lacking(gone, kept.all)
		}
		return cmp.Or(err, noneOf(gone, "is in no lost topic"))
	}))
}

// failBackToLongerRetention fails over to a target that has deleted its oldest records, and back to the source that has them all.
func (o *returningOperator) failBackToLongerRetention() bool {
	short := adminapi.MirrorDefineRequest{Options: &adminapi.MirrorOptions{RetentionMs: 1000}}
	ok := o.define(adminapi.CallMirrorAlter, short) && o.on(o.target, checks.X8, "mirror: its own retention", func(c *client.Client) error {
		start, _, err := c.ListOffset(returnedTopic, 0, client.Earliest)
		if err == nil && start == 0 {
			err = errors.New("it has deleted nothing")
		}
		return err
	})
	o.previewed = nil
	ok = ok && o.append(o.source, o.d.Below(2)) && o.failOverNow(false) && o.append(o.source, o.d.Below(2)) && o.append(o.target, 2)
	o.t.host.Clock.Sleep(sim.Pick(o.d, 0, 3*time.Second)) // these may expire before they are copied
	if o.t.exempt(checks.ExemptExpiredLastRecord, true) { // readers wait for a record at the end
		o.ahead = 30 * time.Minute
	}
	ok = ok && o.append(o.target, 1)
	o.source, o.target, o.name = o.target, o.source, "back"
	before, read := o.read(o.target)
	ok = ok && read && o.define(adminapi.CallMirrorCreate, adminapi.MirrorDefineRequest{Failback: true}) && o.awaitCopy() && o.failOverNow(true)
	o.t.host.Clock.Sleep(3 * time.Second) // the topic's own retention applies again
	o.t.world.Reach("(mirror) failback to a longer retention")
	return ok && o.checkKept(before, true)
}

func (o *returningOperator) failOverNow(planned bool) bool {
	return o.operator("a failover", func(c *client.Client) error {
		o.source.boot()
		o.target.boot()
		r, err := o.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver, Planned: planned})
		if err == nil && len(r.Failover.Waiting) > 0 {
			err = errors.New(strings.Join(r.Failover.Waiting, "; "))
		}
		return err
	})
}

// nameWrongSource asks the live cluster for a failback from a third one that has a topic of the same name.
func (o *returningOperator) nameWrongSource() bool {
	staging := o.t.newSite("staging", 1, o.configure)
	ok := o.createTopic(staging) && o.append(staging, sim.Pick[int64](o.d, 0, 1, 20))
	before, read := o.read(o.source)
	ok = ok && read && o.expectRefusal(o.source, func(c *client.Client) error {
		staging.boot()
		q := adminapi.MirrorDefineRequest{Failback: true, Force: o.d.Chance(0.5)}
		q.Link.Name, q.Link.Source.Brokers = "wrong", staging.addresses()
		_, err := runMirrorJob(o.t, c, adminapi.CallMirrorCreate, &q, &q.Job)
		return err
	})
	o.source, o.target = o.target, o.source
	return ok && o.append(o.target, 1) && o.checkKept(before, false) && staging.stop()
}

// emptySource brings the source back with empty disks and a new topic of the same name, and tries a resume.
func (o *returningOperator) emptySource() bool {
	before, ok := o.read(o.target)
	o.source.destroy()
	for _, b := range o.source.own {
		b.node.ReplaceDisk()
	}
	ok = ok && o.createTopic(o.source) && o.append(o.source, sim.Pick[int64](o.d, 0, 1, 20))
	return ok && o.expectRefusal(o.target, func(c *client.Client) error {
		o.source.boot()
		_, err := o.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorResume})
		return err
	}) && o.checkKept(before, false)
}

// expectRefusal repeats an operation until it is refused for its source.
func (o *returningOperator) expectRefusal(s *site, operation func(*client.Client) error) bool {
	accepted := false
	ok := o.on(s, checks.D17, "liveness: the refusal of an unrelated source", func(c *client.Client) error {
		err := operation(c)
		if accepted = err == nil; accepted || strings.Contains(err.Error(), "unrelated cluster") {
			return nil
		}
		return err
	})
	if accepted {
		o.t.violate(checks.X8, "mirror: preview: an unrelated source was accepted")
	}
	o.t.world.Reach("(mirror) an unrelated source")
	return ok && !accepted
}
