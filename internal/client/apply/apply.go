package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// step is one type of request.
type step struct {
	takes func(*Change) bool
	send  func(ctx context.Context, changes []*Change, validate bool) (results, error)
	// validates means that brokers can check the request without executing it.
	validates bool
}

// steps returns the order of changes. It never leaves a topic with a shorter retention than it has before or after the run: topics
// get their overrides before the defaults change, and lose them afterwards. What can restrict the caller comes last.
// Namespaces come first, so that the files' topics are judged by the files' limits.
func (c *Cluster) steps() []step {
	is := func(kind, action string) func(*Change) bool {
		return func(ch *Change) bool { return ch.Kind == kind && ch.Key == "" && ch.Action == action }
	}
	override := func(ch *Change) bool { return ch.isConfig() && ch.Kind != kindBroker }
	return []step{
		{func(ch *Change) bool { return ch.Kind == kindNamespace }, c.sendNamespaces, true},
		{func(ch *Change) bool { return override(ch) && ch.Action != Delete }, c.alterConfigs, true},
		{func(ch *Change) bool { return ch.Kind == kindBroker }, c.alterConfigs, true},
		{func(ch *Change) bool { return override(ch) && ch.Action == Delete }, c.alterConfigs, true},
		{func(ch *Change) bool { return ch.Kind == kindSchema }, c.registerSchemas, false},
		{is(kindTopic, Create), c.createTopics, true},
		{is(kindTopic, Update), c.addPartitions, true},
		{func(ch *Change) bool { return ch.Kind == kindUser && ch.Action != Delete && !c.isCaller(ch.ID) }, c.alterUsers, false},
		{func(ch *Change) bool { return ch.Kind == kindQuota }, c.alterQuotas, true},
		{is(kindTopic, Delete), c.deleteTopics, false},
		{is(kindACL, Create), c.createACLs, false},
		{func(ch *Change) bool { return is(kindUser, Delete)(ch) && !c.isCaller(ch.ID) }, c.alterUsers, false},
		{is(kindACL, Delete), c.deleteACLs, false},
		{func(ch *Change) bool { return c.isCaller(ch.ID) }, c.alterUsers, false},
	}
}

func (c *Cluster) isCaller(id ID) bool {
	return id.Kind == kindUser && "User:"+id.Name == c.Caller.Principal
}

// maxBatchWeight limits the partitions and configs of a request, each of which is a metadata record in Kafka.
const maxBatchWeight = 5000

// batches divides a step's changes into requests. The changes of a resource stay together, so that they are atomic.
func (c *Cluster) batches(p *Plan, s step) (all [][]*Change) {
	changes := slices.DeleteFunc(slices.Clone(p.Changes), func(ch *Change) bool { return !s.takes(ch) })
	if len(changes) > 0 && (changes[0].Kind == kindSchema || changes[0].Kind == kindNamespace) {
		return slices.Collect(slices.Chunk(changes, 1))
	}
	slices.SortStableFunc(changes, func(a, b *Change) int { return c.aclRank(a) - c.aclRank(b) })
	weight, size := 0, batchSize
	if len(changes) > 0 && changes[0].Kind == kindACL { // brokers read all ACLs for each request that deletes some
		size = maxBatchWeight
	}
	for _, group := range byResource(changes) {
		w := len(group)
		if it := group[0].item; it != nil {
			w += int(it.partitions) + len(it.configs)
		}
		if len(all) == 0 || len(all[len(all)-1]) >= size || weight+w > maxBatchWeight {
			all, weight = append(all, nil), 0
		}
		all[len(all)-1] = append(all[len(all)-1], group...)
		weight += w
	}
	return all
}

// aclRank orders ACLs so that an interrupted run neither locks the caller out nor grants more than the files: the caller's are
// created first, then denials. Denials are deleted last.
func (c *Cluster) aclRank(ch *Change) int {
	switch {
	case ch.Kind != kindACL:
		return 0
	case ch.Action == Delete && !ch.found.acl.Allow:
		return 1
	case ch.Action == Delete:
		return 0
	case !ch.item.acl.Allow:
		return -1
	case ch.item.acl.Principal == c.Caller.Principal:
		return -2
	}
	return 0
}

// send sends a batch, and repeats it for the resources with a transient error, such as an exceeded quota.
func (c *Cluster) send(ctx context.Context, s step, batch []*Change, validate bool) (results, error) {
	all := results{}
	for {
		before := len(batch)
		err := c.retry(ctx, func(ctx context.Context) (transient error) {
			r, err := s.send(ctx, batch, validate)
			if err != nil {
				return err
			}
			var again []*Change
			for _, ch := range batch {
				err, answered := r[ch.resource()]
				if !answered {
					err = errors.New("the response omits it")
				}
				all[ch.resource()] = err
				throttledCheck := validate && errors.Is(err, kerr.ThrottlingQuotaExceeded)
				if throttledCheck {
					all[ch.resource()] = nil
				} else if kerr.IsRetriable(err) {
					again, transient = append(again, ch), err
				}
			}
			batch = again
			return transient
		})
		if err == nil || len(batch) == before || ctx.Err() != nil { // progress renews the time limit
			return all, err
		}
	}
}

// describeFailure omits the broker's message if the resource has a secret, which the message may quote.
func (p *Plan) describeFailure(changes []*Change, err error) string {
	ch, message := changes[0], err.Error()
	where := p.spec.fileOf(ch.Owner).path
	if ch.item != nil {
		where = ch.item.position()
	}
	hasSecret, longest := false, 0
	for _, one := range changes {
		for _, it := range one.items() {
			hasSecret = hasSecret || (it.secret && it.Kind != kindUser)
			if len(it.Key) > longest && strings.Contains(message, it.Key) { // one name may be part of another
				where, longest = it.position(), len(it.Key)
			}
		}
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok && hasSecret {
		message = code.Message + " (the broker's message is omitted, because it may quote a secret)"
	} else if hint := admin.TopicConfigHint(message); hint != "" && ch.Kind == kindTopic {
		message += "; " + hint
	}
	return fmt.Sprintf("%s: %v: %s", where, ch.resource(), human.OneLine(message))
}

// validate adds what the brokers would reject to the plan's problems.
func (c *Cluster) validate(ctx context.Context, p *Plan) error {
	for _, s := range c.steps() {
		if !s.validates {
			continue
		}
		for _, batch := range c.batches(p, s) {
			r, err := c.send(ctx, s, batch, true)
			if err != nil {
				return fmt.Errorf("validating the changes: %w", err)
			}
			for _, group := range byResource(batch) {
				switch err := r[group[0].resource()]; {
				case err == nil || errors.Is(err, errRaced) || p.limits.overrules(group[0].resource(), err):
				case isDenial(err) && p.options.DryRun:
					group[0].Note = strings.TrimPrefix(group[0].Note+"; not validated, because the caller may not make this change", "; ")
				default:
					p.problems = append(p.problems, p.describeFailure(group, err))
				}
			}
		}
	}
	return nil
}

// Apply makes the changes of a plan, and returns nil once they are seen in the cluster. It stops at the first batch with
// a failure. When ctx ends it completes the batch in flight, so that the ledger has what was created.
func (c *Cluster) Apply(ctx context.Context, p *Plan) error {
	if err := c.sendChanges(ctx, p); err != nil {
		return err
	}
	if len(p.Changes) > 0 {
		if err := c.readBack(ctx, p); err != nil {
			return err
		}
	}
	if !p.options.DeferSecrets {
		if err := c.recordSets(ctx, p); err != nil {
			return err
		}
	}
	return c.recordRevisions(ctx, p)
}

// sendChanges makes the changes of a plan, and records them in the ledger.
func (c *Cluster) sendChanges(ctx context.Context, p *Plan) error {
	if len(p.MissingSecrets) > 0 {
		return fmt.Errorf("the value of %v is missing", p.MissingSecrets[0])
	}
	if err := p.MissingConsent(); err != nil {
		return err
	}
	if err := c.recordClaims(ctx, p); err != nil {
		return err
	}
	for _, s := range c.steps() {
		for _, batch := range c.batches(p, s) {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := c.applyBatch(context.WithoutCancel(ctx), p, s, batch); err != nil {
				return err
			}
		}
	}
	if p.options.DeferSecrets {
		return nil
	}
	return c.recordHashes(ctx, p)
}

// recordClaims writes the plan's claims, and then checks that no other owner has made the same ones first.
func (c *Cluster) recordClaims(ctx context.Context, p *Plan) error {
	if !p.ledger.exists {
		if err := c.createLedger(ctx, len(p.state.brokers)); err != nil {
			return err
		}
	}
	entries := p.entriesBefore()
	if len(entries) == 0 {
		return nil
	}
	if err := c.writeLedger(ctx, p.Cluster, entries); err != nil {
		return err
	}
	now, err := c.readLedger(ctx)
	if err != nil {
		return err
	}
	for _, it := range p.spec.items() {
		if rival := now.rival(p.spec, it); rival != "" {
			p.fail(it, rivalProblem, rival)
		}
	}
	return p.refusal()
}

const partialHint = "other changes may have been made; it is safe to run the command again"

func (c *Cluster) applyBatch(ctx context.Context, p *Plan, s step, batch []*Change) error {
	r, failed := c.send(ctx, s, batch, false)
	var made []*Change
	var problems []string
	for _, group := range byResource(batch) {
		err, answered := r[group[0].resource()]
		switch {
		case !answered || errors.Is(err, errRaced):
		case err != nil:
			problems = append(problems, p.describeFailure(group, err))
		default:
			made = append(made, group...)
		}
	}
	for _, ch := range made {
		ch.Sent = true
	}
	unrecorded := c.writeLedger(ctx, p.Cluster, p.entriesAfter(made))
	switch {
	case len(problems) > 0 && failed != nil:
		return &admin.Error{Kind: admin.Timeout, Message: listProblems(problems), Hint: partialHint}
	case len(problems) > 0:
		return &admin.Error{Kind: admin.Rejected, Message: listProblems(problems), Hint: partialHint}
	case failed != nil:
		return failed
	}
	return unrecorded
}

// readBack compares again until nothing differs, since brokers learn of changes with a delay.
func (c *Cluster) readBack(ctx context.Context, p *Plan) error {
	began := time.Now()
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		now, err := c.compare(ctx, p.spec, Options{
			Prune: p.options.Prune, Adopt: p.options.Adopt, DeferSecrets: p.options.DeferSecrets, AtStart: p.options.AtStart,
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return &admin.Error{Kind: admin.Timeout, Message: "the changes were sent, but could not be read back: " + err.Error(),
				Hint: "`millrace apply --dry-run` shows what still differs"}
		}
		undeleted, erasures := now.checkDeletions(p.Changes)
		differences := slices.Concat(now.problems, undeleted)
		for _, ch := range now.Changes {
			differences = append(differences, ch.Subject())
		}
		if len(differences) == 0 {
			p.Unverified, p.Superseded = now.Unverified, now.Superseded
			return c.writeLedger(ctx, p.Cluster, erasures)
		}
		if time.Since(began) > c.Timeout {
			return &admin.Error{Kind: admin.Timeout, Message: "the changes were sent, but the cluster still differs in " + listProblems(differences),
				Hint: "another client may be changing the same things; `millrace apply --dry-run` shows the differences"}
		}
		if err := ctxtime.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}
