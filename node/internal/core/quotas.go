package core

import (
	"math"
	"time"

	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/quota"
	"millrace/node/store"
)

// Quotas enforces client quotas. One task owns the usage accounts; it is not consulted while no quota applies.
type Quotas struct {
	host   host.Host
	set    *store.Set
	visits *host.Queue[visit]

	// accounts is the number of usage accounts; paused counts throttles by quota and entity level.
	accounts *host.Counter
	paused   [quota.Kinds][quota.Levels]pauses
}

// pauses counts throttles and their total time in nanoseconds.
type pauses struct{ times, time *host.Counter }

// visit is an operation on the accounts. It runs in the quota task.
type visit struct {
	limit  quota.Limit
	ask    func(book *quota.Book, now host.Instant) verdict
	answer *host.Future[verdict]
}

type verdict struct {
	passes bool
	pause  time.Duration
	// size is the result of fetchSize.
	size float64
}

func startQuotas(h host.Host, set *store.Set, static config.Values) *Quotas {
	l := config.Layers{Static: static}
	windows := func(prefix string) quota.Windows {
		return quota.Windows{
			Num: int(l.Int(prefix + "quota.window.num")), Size: l.Duration(prefix + "quota.window.size.seconds"),
		}
	}
	q := &Quotas{
		host: h, set: set, visits: host.NewQueue[visit](h.Tasks, 256, nil), accounts: host.NewCounter(h.Tasks),
	}
	for kind := range q.paused {
		for level := range q.paused[kind] {
			q.paused[kind][level] = pauses{host.NewCounter(h.Tasks), host.NewCounter(h.Tasks)}
		}
	}
	book := quota.NewBook(windows(""), windows("controller."))
	h.Tasks.Go("node.quotas", func() { q.run(book) })
	return q
}

func (q *Quotas) stop() { q.visits.Close() }

func (q *Quotas) run(book *quota.Book) {
	var visits []visit
	var told host.Instant
	for more := true; more; {
		visits, more = q.visits.Take(visits[:0])
		for _, v := range visits {
			now := q.host.Clock.Now()
			answer := v.ask(book, now)
			v.answer.Set(answer)
			if answer.pause == 0 {
				continue
			}
			p := q.paused[v.limit.Kind][v.limit.Entity.Level()]
			p.times.Add(1)
			p.time.Add(int64(answer.pause))
			if told == 0 || now.Sub(told) >= throttleLogInterval {
				told = now
				q.host.Log.Info("client throttled by its quota", "quota", v.limit.Kind.String(), "entry", v.limit.Entity.String(),
					"user", v.limit.User, "client-id", v.limit.ClientID, "pause", answer.pause)
			}
		}
		clear(visits)
		q.accounts.Add(int64(book.Accounts()) - q.accounts.Load())
	}
}

// throttleLogInterval is the minimum time between two log lines about throttled clients.
const throttleLogInterval = time.Minute

// visit runs an operation in the quota task. The wait is short, since that task never blocks.
func (q *Quotas) visit(l quota.Limit, ask func(*quota.Book, host.Instant) verdict) verdict {
	f := host.NewFuture[verdict](q.host.Tasks)
	if !q.visits.Put(visit{limit: l, ask: ask, answer: f}) {
		return verdict{passes: true} // shutting down
	}
	return f.Get()
}

// ask charges an amount and returns the throttle time. With refusable, an amount over the quota is not charged.
func (q *Quotas) ask(l quota.Limit, amount float64, refusable bool) verdict {
	return q.visit(l, func(book *quota.Book, now host.Instant) (v verdict) {
		if !refusable {
			return verdict{passes: true, pause: book.Charge(now, l, amount)}
		}
		v.passes, v.pause = book.Try(now, l, amount)
		return v
	})
}

// hold returns how long a new connection that exceeds connection_creation_rate is held before it is closed.
func (q *Quotas) hold(remote string) time.Duration {
	l, ok := quota.FindAddress(q.set.Catalog().Quotas, access.HostOf(remote))
	if !ok {
		return 0
	}
	if v := q.ask(l, 1, true); !v.passes {
		return v.pause
	}
	return 0
}

// fetchSize is how many bytes a fetch under a limit should read at most.
func (q *Quotas) fetchSize(l quota.Limit) int64 {
	v := q.visit(l, func(book *quota.Book, now host.Instant) verdict { return verdict{size: book.FetchSize(now, l)} })
	return int64(min(max(v.size, 1), math.MaxInt32))
}

// metrics reports throttling by entity type, never by name.
func (q *Quotas) metrics() []Metric {
	times := Metric{Name: "millrace_throttled_total", Kind: MetricCounter,
		Help: "Responses and connections that were throttled, by quota and entity type."}
	seconds := Metric{Name: "millrace_throttled_seconds_total", Kind: MetricCounter, Help: "Total throttle time, by quota and entity type."}
	for kind := range q.paused {
		for level, p := range q.paused[kind] {
			n := p.times.Load()
			if n == 0 {
				continue
			}
			labels := [][2]string{{"entry", quota.Level(level).String()}, {"quota", quota.Kind(kind).String()}}
			times.Append(labels, float64(n))
			seconds.Append(labels, time.Duration(p.time.Load()).Seconds())
		}
	}
	return []Metric{times, seconds,
		CounterMetric("millrace_quota_accounts", "Clients, users and addresses with recent usage of a quota.", MetricGauge, q.accounts)}
}

// StartQuotas starts the quota task unless it is running. The broker calls it after all features have started; the list of
// features may call it earlier to fix the order of tasks. The task stops after all features.
func (b *Broker) StartQuotas() {
	if b.Quotas == nil {
		b.Quotas = startQuotas(b.Host, b.Store, b.Static)
	}
}
