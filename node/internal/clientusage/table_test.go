package clientusage

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// world is a table with a clock that the test advances.
type world struct {
	*Table
	now host.Instant
}

func newWorld(t testing.TB) *world {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(wait)
	const start = host.Instant(time.Hour)
	return &world{NewTable(h.Tasks, start, func(wire.UUID) string { return "by-id" }), start}
}

func (w *world) pass(d time.Duration) { w.now = w.now.Add(d) }

// peer is a connection with the identity of its requests.
type peer struct {
	Connection
	world *world
	who   adminapi.ClientIdentity
}

func (w *world) connect(id string) *peer {
	p := &peer{world: w, who: adminapi.ClientIdentity{User: "ann", ClientID: id, Address: "10.0.0.1", Library: "kgo", Version: "1"}}
	p.Open(w.Table, "10.0.0.1:4000")
	return p
}

func (p *peer) send(r Request) {
	r.Identity, r.At = p.who, p.world.now
	p.Count(&r)
}

func (p *peer) produce(topic string, bytes, records int64) {
	p.Produced(topic, bytes, records)
	p.send(Request{API: wire.KeyProduce, BytesIn: bytes, BytesOut: 50})
}

func (p *peer) close() { p.Close(p.world.now) }

// usage returns a client's entry, which is zero if there is none.
func (w *world) usage(id string) adminapi.ClientUsage {
	for _, u := range w.Report(w.now, "").Clients {
		if u.ClientID == id {
			return u
		}
	}
	return adminapi.ClientUsage{}
}

func (w *world) total() adminapi.ClientCounts {
	r := w.Report(w.now, "")
	for i := range r.Clients {
		r.Unattributed.Add(&r.Clients[i].ClientCounts)
	}
	return r.Unattributed
}

func TestCountsCoverTheReportedTime(t *testing.T) {
	w := newWorld(t)
	p := w.connect("steady")
	for range 330 {
		p.produce("t", 1000, 10)
		w.pass(100 * time.Millisecond)
	}
	if seconds, u := w.Report(w.now, "").Seconds, w.usage("steady"); seconds != 13 || u.Requests != 130 || u.Topics[0].Batches != 130 {
		t.Errorf("got %+v in %v s, want 130 requests and batches in 13 s", u, seconds)
	}
	w.pass(15 * time.Second)
	if got := w.Report(w.now, "").Clients; len(got) != 0 {
		t.Errorf("got %+v after a pause, want no client", got)
	}
	p.send(Request{API: wire.KeyMetadata})
	if u := w.usage("steady"); u.Requests != 1 || u.Connections != 1 || u.Connects != 0 || len(u.Topics) != 0 {
		t.Errorf("got %+v, want one request on the old connection", u)
	}
}

func TestHandshakeBelongsToTheAuthenticatedUser(t *testing.T) {
	w := newWorld(t)
	for _, works := range []bool{true, false} {
		p := w.connect("app")
		p.who.User = "ANONYMOUS"
		p.send(Request{API: wire.KeyApiVersions, Error: wire.ErrUnsupportedVersion, BytesIn: 1})
		p.send(Request{API: wire.KeySaslAuthenticate, BytesIn: 1})
		if works {
			p.who.User = "bob"
			p.produce("t", 100, 1)
		}
		p.close()
	}
	for user, bytes := range map[string]int64{"bob": 102, "ANONYMOUS": 2} {
		got := w.Report(w.now, user).Clients
		if len(got) != 1 || got[0].BytesIn != bytes || got[0].Connects != 1 || got[0].Connections != 0 || got[0].Errors != 0 {
			t.Errorf("%s: got %+v, want one closed connection with %d bytes", user, got, bytes)
		}
	}
}

// The heavy clients are far lighter than the flood as a whole, and the newcomer must displace established clients that
// each have more in the table than it sends between two evictions.
func TestFloodHidesNoHeavyClientAndLosesNoCount(t *testing.T) {
	w := newWorld(t)
	early, late := w.connect("early"), w.connect("late")
	var requests int64
	for i := range maxClients * 3 / 4 {
		p := w.connect(fmt.Sprint("established-", i))
		for range 12 {
			p.produce("t", 100, 1)
			requests++
		}
	}
	const flood, every = 60_000, 200
	for i := range flood {
		p := w.connect(fmt.Sprint("producer-", i))
		if i%2 == 0 {
			p.who.Address = fmt.Sprint("host", i)
		}
		p.produce("t", 100, 1)
		p.close()
		requests++
		if i%every == 0 {
			early.produce("t", 100, 1)
			requests++
		}
		if i%every == 0 && i >= flood/2 {
			late.produce("t", 100, 1)
			requests++
		}
		w.pass(200 * time.Microsecond)
	}
	for id, sent := range map[string]int64{"early": flood / every, "late": flood / every / 2, "producer-": flood / 2} {
		var got int64
		for _, u := range w.Report(w.now, "").Clients {
			if u.ClientID == id && u.Address == "10.0.0.1" {
				got = u.Requests
			}
		}
		if got < sent*9/10 || got > sent {
			t.Errorf("%s: got %d requests, want nearly %d", id, got, sent)
		}
	}
	r := w.Report(w.now, "")
	if got := w.total().Requests; got != requests || !r.Overflowed || r.Unattributed.Requests == 0 {
		t.Errorf("got %d requests, %d unattributed, overflow %v; want %d, some, true", got, r.Unattributed.Requests, r.Overflowed, requests)
	}
	w.pass(15 * time.Second)
	if r = w.Report(w.now, ""); r.Overflowed || r.Unattributed.Requests != 0 {
		t.Errorf("got %+v after the flood, want no overflow", r)
	}
}

func TestIdleRowsAreReusedWithoutOverflow(t *testing.T) {
	w := newWorld(t)
	for i := range 3 * maxClients {
		w.connect(fmt.Sprint("job-", i)).produce("t", 1<<20, 1)
		w.pass(10 * time.Millisecond)
		if i%500 == 0 && w.Report(w.now, "").Overflowed {
			t.Fatalf("got an overflow after %d clients, want none with 1,500 at a time", i)
		}
	}
}

func TestMemoryIsBoundedWithManyConnectionsAndLongIDs(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	w := newWorld(t)
	const connections, perConnection, ofTable = 100_000, 800, 8 << 20
	padding, before := strings.Repeat("é", 1000), heap()
	open := make([]*Connection, connections)
	for i := range open {
		open[i] = new(Connection)
		open[i].Open(w.Table, "10.0.0.1:4000")
		open[i].Produced("t", 100, 1)
		open[i].Count(&Request{Identity: adminapi.ClientIdentity{ClientID: fmt.Sprint(i, padding)}, At: w.now})
	}
	if got := heap() - before; got > connections*perConnection+ofTable {
		t.Errorf("got %d bytes for each connection, want at most %d", got/connections, perConnection)
	}
	runtime.KeepAlive(open)
	if got := heap() - before; got > ofTable {
		t.Errorf("got %d bytes without the connections, want at most %d", got, ofTable)
	}
	for _, u := range w.Report(w.now, "").Clients {
		if !u.Prefix || len(u.ClientID) > maxName || !utf8.ValidString(u.ClientID) {
			t.Fatalf("got %+v, want a valid prefix of the ID", u.ClientIdentity)
		}
	}
}

func TestBusyTopicSurvivesManyOthers(t *testing.T) {
	w := newWorld(t)
	p := w.connect("connect")
	for i := range 1000 {
		p.produce(fmt.Sprint("light-", i), 100, 1)
		if i >= 500 && i%5 == 0 {
			p.produce("busy", 100, 1)
		}
	}
	u := w.usage("connect")
	if len(u.Topics) != maxTopics || !u.TopicsOmitted || u.Topics[0].Topic != "busy" || u.Topics[0].Batches != 100 || u.Batches != 1100 {
		t.Errorf("got %+v, want 100 of 1,100 batches in the first topic, and omitted topics", u)
	}
}

func TestConcurrentConnectionsLoseNoCount(t *testing.T) {
	w := newWorld(t)
	const tasks, each = 4, maxClients
	var all sync.WaitGroup
	for task := range tasks {
		all.Go(func() {
			shared := w.connect("shared")
			for i := range each {
				shared.produce("t", 1, 1)
				p := w.connect(fmt.Sprint("id-", task, "-", i))
				p.produce("t", 1, 1)
				p.close()
			}
			w.Report(w.now, "")
		})
	}
	all.Wait()
	if got := w.total(); got.Requests != 2*tasks*each || got.Connects != tasks*each+tasks {
		t.Errorf("got %+v, want %d requests on %d connections", got, 2*tasks*each, tasks*each+tasks)
	}
}

func TestRequestAllocatesNothing(t *testing.T) {
	p := newWorld(t).connect("app")
	for range 100 {
		p.produce("t", 100, 1)
	}
	if got := testing.AllocsPerRun(100, func() { p.produce("t", 100, 1) }); got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}

// BenchmarkCount is the cost of a small produce request, on connections that share a row.
func BenchmarkCount(b *testing.B) {
	w := newWorld(b)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		p := w.connect("orders-service")
		for pb.Next() {
			p.produce("orders", 100, 1)
		}
	})
}

// BenchmarkNewClient is the cost of a connection with a new client ID, including the evictions.
func BenchmarkNewClient(b *testing.B) {
	w := newWorld(b)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		p := w.connect(fmt.Sprint("producer-", i))
		p.produce("orders", 100, 1)
		p.close()
	}
}
