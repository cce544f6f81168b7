package trial

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// round is one attempt at a procedure. Once a step has failed, the later ones do nothing, so a script needs no error
// checks between steps.
type round struct {
	*procedure
	// name is unique in the run. It names the round's topic, group, user and transactional id.
	name string
	c    *client.Client
	d    *sim.Draws
	// index is a metadata index that includes all of the round's changes. Brokers that lag behind it get no requests,
	// so responses must reflect those changes.
	index uint64
	// err is why the round has ended early. waiting is the last error of the step that is being retried.
	err, waiting error
	// finalCheck, if not nil, is repeated when the cluster has healed, and after the final restart.
	finalCheck func()
}

var (
	// errInDoubt abandons a round whose state is unknown.
	errInDoubt = errors.New("the outcome is unknown")
	// errUnsuitable ends a procedure that faults have left without the brokers that it needs.
	errUnsuitable = errors.New("the remaining brokers do not suit the procedure")
)

func (p *procedure) newRound(n int) *round {
	r := &round{procedure: p, name: fmt.Sprint(strings.ReplaceAll(p.kind.name, " ", "-"), "-", n)}
	r.c, r.d = r.newClient(), p.t.world.Draws("procedure/"+r.name)
	if image := p.t.oracle.shards.newest(); image != nil {
		r.index = image.Index // it has the feature level that the procedure needs
	}
	r.c.SetReplicas(p.t.topics[0].plan.Replicas) // the plan's faults leave such topics a majority
	return r
}

func (r *round) site() *site               { return &site{t: r.t, name: r.name} }
func (r *round) newClient() *client.Client { return r.site().client("client") }
func (r *round) abandoned() bool           { return errors.Is(r.err, errInDoubt) }
func (r *round) skipped() bool             { return errors.Is(r.err, errUnsuitable) }

// violation returns an error that fails the run at once.
func violation(format string, args ...any) error {
	return &client.Violation{What: fmt.Sprintf(format, args...)}
}

// differs returns an error, which a step retries, unless got equals want.
func differs[T any](what string, got, want T) error {
	if reflect.DeepEqual(got, want) {
		return nil
	}
	return fmt.Errorf("%s: got %+v, want %+v", what, got, want)
}

// mustEqual returns a violation unless got equals want.
func mustEqual[T any](what string, got, want T) error {
	if err := differs(what, got, want); err != nil {
		return violation("%v", err)
	}
	return nil
}

// mustRefuse converts the result of a request that must fail with the given code.
func mustRefuse(err error, want wire.ErrorCode) error {
	switch {
	case err == nil:
		return violation("got no error, want %v", want)
	case client.IsCode(err, want):
		return nil
	}
	return err
}

// retryTimeout is how long a step may fail without faults. It is below progressTimeout, so that the failure names the
// step.
const retryTimeout = 90 * time.Second

// step retries an idempotent attempt until it succeeds. During an attempt, r.c.Any() is a broker that has the round's
// changes. A violation, or an error code that is not retriable, fails the run.
func (r *round) step(what string, attempt func() error) {
	if r.err != nil {
		return
	}
	t := r.t
	if !t.stop {
		t.host.Clock.Sleep(time.Duration(r.d.Below(int64(r.plan.Pause) + 1)))
	}
	defer func() { r.waiting = nil }()
	deadline := t.world.Now() + retryTimeout
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 500*time.Millisecond) {
		err := r.chooseBroker()
		if err == nil {
			err = attempt()
		}
		t.world.Note("%s: %s: %v", r.name, what, err)
		if err == nil {
			return
		}
		if t.injectsFaults() {
			deadline = t.world.Now() + retryTimeout
		}
		r.waiting = fmt.Errorf("%s: %w", what, err)
		if errors.Is(err, errInDoubt) || errors.Is(err, errUnsuitable) {
			r.err = r.waiting
			return
		}
		// A step may wait for replicas that are copied at the plan's throttled rate.
		late := t.world.Now() > deadline+catchUpTime(t.liveBrokers(), t.plan.Broker.FillRate)
		if _, violated := errors.AsType[*client.Violation](err); violated || !explainedByFaults(err) || late {
			r.err = r.waiting
			t.violate(r.kind.check, "procedure %s: %w", r.kind.name, r.err)
			return
		}
		t.host.Clock.Sleep(pause)
	}
}

// change is a step that must not be repeated. If its request has an unknown outcome, it abandons the round.
func (r *round) change(what string, attempt func() error) {
	r.step(what, func() error {
		b := r.brokerAt(r.c.Any())
		running := b.running
		// Rounds would be wasted on a broken connection, or on a broker without a controller.
		if _, _, err := client.Quorum(r.c, b.addr()); err != nil {
			return err
		}
		err := r.t.retryIfNoBrokers(attempt())
		if _, violated := errors.AsType[*client.Violation](err); violated || !explainedByFaults(err) {
			return err
		}
		if err != nil || b.running != running {
			return errors.Join(errInDoubt, err)
		}
		r.index = max(r.index, node.Newest(running).Index, r.t.oracle.shards.newest().Index)
		return nil
	})
}

// checkNowAndLater runs steps, and makes them the round's finalCheck.
func (r *round) checkNowAndLater(steps func()) {
	r.finalCheck = steps
	steps()
}

// chooseBroker turns the client to a random broker that has the round's changes.
func (r *round) chooseBroker() (err error) {
	for range r.d.Below(int64(len(r.t.brokers))) {
		r.c.Turn()
	}
	for range r.t.brokers {
		if err = r.current(r.c.Any()); err == nil {
			break
		}
		r.c.Turn()
	}
	return err
}

// current returns an error unless the broker at addr has the round's changes. It keeps them if it restarts, because a
// broker catches up with the controller before it serves clients.
func (r *round) current(addr string) error {
	b := r.brokerAt(addr)
	if b == nil || !b.up() || b.lost != "" {
		return fmt.Errorf("the broker at %q is down", addr)
	}
	if r.t.exempt(checks.ExemptStaleBroker, node.Newest(b.running).Index < r.index) {
		return fmt.Errorf("the broker at %q has stale metadata", addr)
	}
	return nil
}

func (r *round) brokerAt(addr string) *broker {
	if i := slices.IndexFunc(r.t.brokers, func(b *broker) bool { return b.addr() == addr }); i >= 0 {
		return r.t.brokers[i]
	}
	return nil
}
