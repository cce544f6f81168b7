package node

import (
	"math"
	"time"

	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/quota"
	"millrace/node/store"
)

// quotas keeps clients to their quotas. One task has the book of what they use; as long as there are no quotas nobody asks it.
type quotas struct {
	host   host.Host
	set    *store.Set
	rates  quota.Windows
	visits *host.Queue[visit]

	// accounts is how many clients have one; paused counts those that were paused, by kind and by level of the entity.
	accounts *host.Counter
	paused   [quota.Kinds][quota.Levels]pauses
}

// pauses are how often somebody was paused, and for how long, in nanoseconds.
type pauses struct{ times, time *host.Counter }

// visit is a question to the book: may this be used, or else, how long is the pause for it.
type visit struct {
	limit  quota.Limit
	amount float64
	// asks says that what does not pass will not happen.
	asks   bool
	answer *host.Future[verdict]
}

type verdict struct {
	passes bool
	pause  time.Duration
}

func startQuotas(h host.Host, set *store.Set, static config.Values) *quotas {
	l := config.Layers{Static: static}
	windows := func(prefix string) quota.Windows {
		return quota.Windows{
			Num: int(l.Int(prefix + "quota.window.num")), Size: l.Duration(prefix + "quota.window.size.seconds"),
		}
	}
	q := &quotas{
		host: h, set: set, rates: windows(""), visits: host.NewQueue[visit](h.Tasks, 256, nil), accounts: host.NewCounter(h.Tasks),
	}
	for kind := range q.paused {
		for level := range q.paused[kind] {
			q.paused[kind][level] = pauses{host.NewCounter(h.Tasks), host.NewCounter(h.Tasks)}
		}
	}
	book := quota.NewBook(q.rates, windows("controller."))
	h.Tasks.Go("node.quotas", func() { q.run(book) })
	return q
}

func (q *quotas) stop() { q.visits.Close() }

func (q *quotas) run(book *quota.Book) {
	var visits []visit
	var told host.Instant
	for more := true; more; {
		visits, more = q.visits.Take(visits[:0])
		for _, v := range visits {
			now := q.host.Clock.Now()
			answer := verdict{passes: true}
			if v.asks {
				answer.passes, answer.pause = book.Try(now, v.limit, v.amount)
			} else {
				answer.pause = book.Charge(now, v.limit, v.amount)
			}
			v.answer.Set(answer)
			if answer.pause == 0 {
				continue
			}
			p := q.paused[v.limit.Kind][v.limit.Entity.Level()]
			p.times.Add(1)
			p.time.Add(int64(answer.pause))
			if told == 0 || now.Sub(told) >= tellPauses {
				told = now
				q.host.Log.Info("a client is paused for its quota", "quota", v.limit.Kind.String(), "entry", v.limit.Entity.String(),
					"user", v.limit.User, "client-id", v.limit.ClientID, "pause", answer.pause)
			}
		}
		clear(visits)
		q.accounts.Add(int64(book.Accounts()) - q.accounts.Load())
	}
}

// tellPauses is the time between two lines in the log about paused clients.
const tellPauses = time.Minute

// ask waits for the book. It answers at once, since its task waits for nothing.
func (q *quotas) ask(l quota.Limit, amount float64, asks bool) verdict {
	f := host.NewFuture[verdict](q.host.Tasks)
	if !q.visits.Put(visit{limit: l, amount: amount, asks: asks, answer: f}) {
		return verdict{passes: true} // the node stops
	}
	return f.Get()
}

// hold says for how long a new connection from an address is held before it is closed, for connection_creation_rate.
func (q *quotas) hold(remote string) time.Duration {
	l, ok := quota.FindAddress(q.set.Catalog().Quotas, access.HostOf(remote))
	if !ok {
		return 0
	}
	if v := q.ask(l, 1, true); !v.passes {
		return v.pause
	}
	return 0
}

// most is the largest answer to a fetch that a limit lets pass without a pause.
func (q *quotas) most(l quota.Limit) int64 {
	return int64(min(max(l.Rate*(time.Duration(q.rates.Num-1)*q.rates.Size).Seconds(), 1), math.MaxInt32))
}

// metrics tell who is paused by the kind of entry, and never by name.
func (q *quotas) metrics() []Metric {
	times := Metric{Name: "millrace_throttled_total", Kind: MetricCounter,
		Help: "Answers and connections that were throttled for a quota, by the quota and by the kind of entry that sets it."}
	seconds := Metric{Name: "millrace_throttled_seconds_total", Kind: MetricCounter, Help: "For how long they were, all together."}
	for kind := range q.paused {
		for level, p := range q.paused[kind] {
			n := p.times.Load()
			if n == 0 {
				continue
			}
			labels := [][2]string{{"entry", quota.Level(level).String()}, {"quota", quota.Kind(kind).String()}}
			times.Samples = append(times.Samples, Sample{Labels: labels, Value: float64(n)})
			seconds.Samples = append(seconds.Samples, Sample{Labels: labels, Value: time.Duration(p.time.Load()).Seconds()})
		}
	}
	return []Metric{times, seconds,
		count("millrace_quota_accounts", "Clients, users and addresses under a quota that have used something of it lately.", MetricGauge, q.accounts)}
}
