package telemetry

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/host"
)

// The limits of one broker.
const (
	maxInstances     = 16384 // as in Kafka
	maxPerConnection = 16
	maxSeries        = 50_000
	maxSeriesBytes   = 32 << 20

	// linger is the least time for which an idle instance is kept, and the time for which the metrics of a disconnected one are,
	// so that a scrape sees its last push.
	linger        = time.Minute
	sweepInterval = time.Second
)

// connection lists the instances that a connection has used, the latest last.
type connection struct{ instances []*instance }

// instance is the state of one client instance.
type instance struct {
	identity
	conn         *connection // that of its latest request
	expires      host.Instant
	subscription int32 // the id under which protocol and report came about
	protocol
	report *report // nil until it has pushed
}

// protocol is the part of an instance that decides which requests are accepted. It ends with the connection, as in Kafka.
type protocol struct {
	nextGet, nextPush host.Instant // the earliest times
	terminated        bool
}

// report is the latest push of an instance. It is immutable once it is in the table.
type report struct {
	at            time.Time
	group, member string
	series        []series // sorted by key
	bytes         int
}

// table holds the client instances of a broker.
type table struct {
	instances     ordered.Map[ordered.String, *instance]
	series, bytes int
	// budget, unless it is 0, replaces maxSeriesBytes.
	budget    int
	nextSweep host.Instant
	pushes    int64
	rejected  map[wire.ErrorCode]int64
	dropped   drops
}

func instanceKey(id wire.UUID) ordered.String { return ordered.String(id[:]) }

// instance returns the state of a client, or nil if its id belongs to another user. If the table is full, the state is temporary.
func (t *table) instance(who *identity, conn *connection, d *demand, now host.Instant) *instance {
	i, known := t.instances.Get(instanceKey(who.id))
	switch {
	case known && i.user != who.user:
		return nil
	case !known:
		i = &instance{identity: *who}
		i.client = strings.Clone(clip(who.client))
		if t.instances.Len() >= maxInstances {
			return i
		}
		t.instances = t.instances.Set(instanceKey(who.id), i)
	}
	if i.subscription != d.id {
		i.subscription, i.protocol = d.id, protocol{terminated: i.terminated}
		t.setReport(i, nil)
	}
	i.conn, i.expires = conn, now.Add(max(linger, 3*d.interval))
	if !slices.Contains(conn.instances, i) {
		if len(conn.instances) == maxPerConnection {
			t.release(conn.instances[0], conn, now)
			conn.instances = slices.Delete(conn.instances, 0, 1)
		}
		conn.instances = append(conn.instances, i)
	}
	return i
}

// pace returns the earliest time of the next request. Clients round their timers, so a request may be slightly early.
func pace(d *demand, now host.Instant) host.Instant { return now.Add(d.interval - d.interval/20) }

// admitGet applies Kafka's rules to a GetTelemetrySubscriptions request.
func (p *protocol) admitGet(d *demand, now host.Instant) wire.ErrorCode {
	if now < p.nextGet {
		return wire.ErrThrottlingQuotaExceeded
	}
	p.nextGet, p.nextPush = pace(d, now), 0 // clients jitter their first push
	return wire.ErrNone
}

// admitPush applies Kafka's rules, in Kafka's order, to a PushTelemetry request.
func (p *protocol) admitPush(q *wire.PushTelemetryRequest, d *demand, maxBytes int, now host.Instant) wire.ErrorCode {
	switch {
	case p.terminated:
		return wire.ErrInvalidRequest
	case now < p.nextPush && !q.Terminating:
		return wire.ErrThrottlingQuotaExceeded
	}
	p.nextGet, p.nextPush, p.terminated = pace(d, now), pace(d, now), q.Terminating
	switch {
	case q.SubscriptionId != d.id:
		p.nextGet = 0
		return wire.ErrUnknownSubscriptionId
	case q.CompressionType != 0 && !slices.Contains(compressionTypes(), q.CompressionType):
		p.nextGet = 0
		return wire.ErrUnsupportedCompressionType
	case len(q.Metrics) > maxBytes:
		return wire.ErrTelemetryTooLarge
	}
	return wire.ErrNone
}

// holds reports whether an instance is in the table, rather than temporary or expired.
func (t *table) holds(i *instance) bool {
	held, _ := t.instances.Get(instanceKey(i.id))
	return held == i
}

// store replaces the report of an instance with as much of r as the limits allow.
func (t *table) store(i *instance, r *report) {
	if !t.holds(i) {
		t.dropped[brokerLimit] += int64(len(r.series))
		return
	}
	r.accumulate(i.report)
	t.setReport(i, nil)
	kept := 0
	budget := cmp.Or(t.budget, maxSeriesBytes)
	for ; kept < len(r.series) && t.series+kept < maxSeries && t.bytes+r.bytes+r.series[kept].size() <= budget; kept++ {
		r.bytes += r.series[kept].size()
	}
	t.dropped[brokerLimit] += int64(len(r.series) - kept)
	r.series = slices.Clone(r.series[:kept])
	if kept > 0 {
		t.setReport(i, r)
	}
}

func (t *table) setReport(i *instance, r *report) {
	if old := i.report; old != nil {
		t.series, t.bytes = t.series-len(old.series), t.bytes-old.bytes
	}
	i.report = r
	if r != nil {
		t.series, t.bytes = t.series+len(r.series), t.bytes+r.bytes
	}
}

func (t *table) reject(code wire.ErrorCode) {
	if t.rejected == nil {
		t.rejected = map[wire.ErrorCode]int64{}
	}
	t.rejected[code]++
}

func (t *table) disconnect(conn *connection, now host.Instant) {
	for _, i := range conn.instances {
		t.release(i, conn, now)
	}
	conn.instances = nil
}

// release ends an instance's use of a connection.
func (t *table) release(i *instance, conn *connection, now host.Instant) {
	switch {
	case i.conn != conn || !t.holds(i):
	case i.report == nil:
		t.remove(i)
	default:
		i.conn, i.protocol, i.expires = nil, protocol{}, min(i.expires, now.Add(linger))
	}
}

func (t *table) remove(i *instance) {
	t.setReport(i, nil)
	t.instances = t.instances.Delete(instanceKey(i.id))
}

// sweep removes the expired instances.
func (t *table) sweep(now host.Instant) {
	if now < t.nextSweep {
		return
	}
	t.nextSweep = now.Add(sweepInterval)
	for _, i := range t.instances.All {
		if i.expires <= now {
			t.remove(i)
		}
	}
}

// reporting returns copies of the instances that have a report, for use outside the lock.
func (t *table) reporting() []instance {
	var list []instance
	for _, i := range t.instances.All {
		if i.report != nil {
			list = append(list, *i)
		}
	}
	return list
}
