package faultrule

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// pipeEnd is the broker's end of a connection in memory.
type pipeEnd struct {
	host.Conn
	pipe net.Conn
}

func (p pipeEnd) Read(b []byte) (int, error)   { return p.pipe.Read(b) }
func (p pipeEnd) Close() error                 { return p.pipe.Close() }
func (p pipeEnd) SetSendDeadline(host.Instant) {}

func (p pipeEnd) Send(parts ...host.Part) (int64, error) {
	n, err := p.pipe.Write(wire.Records{Parts: parts}.Bytes())
	return int64(n), err
}

// link plays both the client and the broker. It must be used inside a synctest bubble.
type link struct {
	t      *testing.T
	client net.Conn
	broker host.Conn
}

func connect(t *testing.T, i *Injector, rules ...Rule) *link {
	t.Helper()
	for _, r := range rules {
		if _, err := i.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	client, broker := net.Pipe()
	l := &link{t, client, i.Wrap(1, pipeEnd{pipe: broker})}
	t.Cleanup(func() { l.broker.Close() })
	return l
}

func requestFrame(version int16, correlation int32, m wire.Message) []byte {
	frame, _ := flatten(wire.EncodeRequest(nil, wire.RequestHeader{APIVersion: version, CorrelationID: correlation}, m))
	return frame
}

func (l *link) write(frames ...[]byte) { go l.client.Write(slices.Concat(frames...)) }

func readFrame(r io.Reader) ([]byte, error) {
	frame := make([]byte, wire.FrameSizeBytes)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	frame = make([]byte, frameSize(frame)-wire.FrameSizeBytes)
	_, err := io.ReadFull(r, frame)
	return frame, err
}

// serve reads n requests, responds to them with a single Send, and returns them.
func (l *link) serve(n int) (requests []wire.Message) {
	l.t.Helper()
	var responses []byte
	for range n {
		frame, err := readFrame(l.broker)
		if err != nil {
			l.t.Fatalf("the broker reads: %v", err)
		}
		r := wire.NewReader(frame)
		h := wire.ReadRequestHeader(r)
		request, err := wire.DecodeRequest(r, h)
		if err != nil {
			l.t.Fatal(err)
		}
		requests = append(requests, request)
		if p, ok := request.(*wire.ProduceRequest); !ok || p.Acks != 0 {
			frame, _ = flatten(wire.EncodeResponse(nil, h.APIVersion, h.CorrelationID, wire.NewResponse(h.APIKey)))
			responses = append(responses, frame...)
		}
	}
	go l.broker.Send(host.Part{Bytes: responses})
	return requests
}

func (l *link) receive(key, version int16, correlation int32) wire.Message {
	l.t.Helper()
	frame, err := readFrame(l.client)
	if err != nil {
		l.t.Fatalf("the client reads response %d: %v", correlation, err)
	}
	got, m, err := wire.DecodeResponse(frame, key, version)
	if err != nil || got != correlation {
		l.t.Fatalf("got response %d, %v; want %d", got, err, correlation)
	}
	return m
}

func heartbeat(correlation int32) []byte {
	return requestFrame(4, correlation, wire.NewHeartbeatRequest())
}

func produce(acks int16, bytes int) []byte {
	partitions := []wire.ProduceRequestPartitionProduceData{{Records: make([]byte, bytes)}}
	return requestFrame(9, 0, &wire.ProduceRequest{Acks: acks, TopicData: []wire.ProduceRequestTopicProduceData{{Name: "a", PartitionData: partitions}}})
}

func TestPipelinedResponsesStayInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := NewInjector(1, nil)
		l := connect(t, i, Rule{API: "heartbeat", Error: "rebalance_in_progress", Nth: 2, Times: 1}, Rule{API: "Heartbeat", Delay: time.Minute, Nth: 2})
		l.write(heartbeat(1), produce(0, 3*headBytes), heartbeat(2), heartbeat(3))
		if got := l.serve(4)[2].APIKey(); got == wire.KeyHeartbeat {
			t.Error("the broker got the request that failed")
		}
		began := time.Now()
		for n, want := range []struct {
			code  wire.ErrorCode
			after time.Duration
		}{{}, {code: wire.ErrRebalanceInProgress}, {after: time.Minute}} {
			got := l.receive(wire.KeyHeartbeat, 4, int32(n+1)).(*wire.HeartbeatResponse).ErrorCode
			if got != want.code || time.Since(began) != want.after {
				t.Errorf("response %d: %v after %v; want %v", n+1, got, time.Since(began), want)
			}
		}
		if got := i.Rules(); got[0].Hits != 1 || got[1].Hits != 1 || got[1].Matches != 2 {
			t.Errorf("got %+v; want one hit each, and two matches of the second", got)
		}
	})
}

func TestDropsDeliverEarlierResponsesAndClose(t *testing.T) {
	for action, applied := range map[Action]bool{DropRequest: false, DropResponse: true} {
		synctest.Test(t, func(t *testing.T) {
			seen := make(chan Exchange, 3)
			l := connect(t, NewInjector(1, func(e Exchange) { seen <- e }), Rule{Action: action, Nth: 2, Delay: time.Hour})
			l.write(heartbeat(1), heartbeat(2), heartbeat(3))
			if got := l.serve(2)[1].APIKey() == wire.KeyHeartbeat; got != applied {
				t.Errorf("%s: applied is %v", action, got)
			}
			began := time.Now()
			l.receive(wire.KeyHeartbeat, 4, 1)
			if frame, err := readFrame(l.broker); err == nil {
				t.Errorf("%s: the broker got the later request %x", action, frame)
			}
			if _, err := readFrame(l.client); err != io.EOF || time.Since(began) != time.Hour {
				t.Errorf("%s: the client got %v after %v; want EOF after 1h", action, err, time.Since(began))
			}
			<-seen
			if e := <-seen; e.Fault != action || e.Withheld == applied || (e.Response != nil) != applied {
				t.Errorf("%s: observed %+v", action, e)
			}
		})
	}
}

func TestRemovingARuleEndsItsDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := NewInjector(1, nil)
		l := connect(t, i, Rule{Delay: time.Hour})
		l.write(heartbeat(1))
		l.serve(1)
		began := time.Now()
		time.AfterFunc(time.Second, i.Clear)
		l.receive(wire.KeyHeartbeat, 4, 1)
		if time.Since(began) != time.Second {
			t.Errorf("the response came after %v; want 1s", time.Since(began))
		}
	})
}

func TestProduceWithoutAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := connect(t, NewInjector(1, nil), Rule{API: "Produce", Action: DropResponse}, Rule{API: "Produce", Action: DropRequest, Times: 1},
			Rule{API: "Produce", Error: "NOT_LEADER_OR_FOLLOWER"})
		l.write(produce(0, 3*headBytes), heartbeat(1), produce(0, 1))
		l.serve(1)
		l.receive(wire.KeyHeartbeat, 4, 1)
		if frame, err := readFrame(l.broker); !errors.Is(err, io.EOF) {
			t.Errorf("after an error the broker read %x, %v; want EOF", frame, err)
		}
	})
}

func TestTokensAndMalformedFramesPass(t *testing.T) {
	truncated := heartbeat(1)[:16]
	truncated[3] = 12
	for name, stream := range map[string][]byte{
		"tokens":      slices.Concat(requestFrame(0, 1, &wire.SaslHandshakeRequest{Mechanism: "SCRAM-SHA-256"}), heartbeat(2), []byte{0, 0, 0, 1, 'x'}),
		"HTTP":        []byte("GET / HTTP/1.1\r\n\r\n"),
		"negative":    {0xff, 0xff, 0xff, 0xff, 1},
		"unknown API": {0, 0, 0, 8, 0x7f, 0, 0, 0, 0, 0, 0, 1},
		"truncated":   truncated,
	} {
		synctest.Test(t, func(t *testing.T) {
			l := connect(t, NewInjector(1, nil), Rule{API: "Heartbeat", Action: DropRequest})
			l.write(stream)
			got := make([]byte, len(stream))
			if _, err := io.ReadFull(l.broker, got); err != nil || !bytes.Equal(got, stream) {
				t.Errorf("%s: the broker got %x, %v; want %x", name, got, err, stream)
			}
		})
	}
}

func TestShareSessionGetsAFailedPartitionBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, id := NewInjector(1, nil), wire.UUID{1}
		i.topics.Store(id, "a")
		l := connect(t, i, Rule{API: "ShareFetch", Topic: "a", Error: "NOT_LEADER_OR_FOLLOWER", Nth: 2, Times: 1})
		topics := []wire.ShareFetchRequestFetchTopic{{TopicId: id, Partitions: make([]wire.ShareFetchRequestFetchPartition, 1)}}
		for epoch, want := range [][3]int{{1, 0, 0}, {0, 1, 1}, {1, 0, 0}, {0, 0, 0}} {
			l.write(requestFrame(1, 0, &wire.ShareFetchRequest{ShareSessionEpoch: int32(epoch), Topics: topics}))
			topics = nil
			q := l.serve(1)[0].(*wire.ShareFetchRequest)
			failed := countCode(fields(l.receive(wire.KeyShareFetch, 1, 0)), wire.ErrNotLeaderOrFollower)
			if got := [3]int{len(q.Topics), len(q.ForgottenTopicsData), failed}; got != want {
				t.Errorf("epoch %d: added, forgotten and failed topics are %v; want %v", epoch, got, want)
			}
		}
	})
}

func TestChanceFollowsTheSeed(t *testing.T) {
	draw := func(seed uint64) (hits []int) {
		i := NewInjector(seed, nil)
		if _, err := i.Add(Rule{Action: DropRequest, Chance: 0.25}); err != nil {
			t.Fatal(err)
		}
		for n := range 1000 {
			if i.count(i.rules[0]) {
				hits = append(hits, n)
			}
		}
		return hits
	}
	if a := draw(1); !slices.Equal(a, draw(1)) || slices.Equal(a, draw(2)) || len(a) < 200 || len(a) > 300 {
		t.Errorf("seed 1 hit %d of 1000; want about 250, the same each time, and others than seed 2", len(a))
	}
}

func TestInvalidRules(t *testing.T) {
	for want, r := range map[string]Rule{
		"it must be error, delay":     {API: "Produce"},
		"the APIs are Produce, Fetch": {API: "Produse", Action: DropRequest},
		"it can return COORDINATOR_":  {API: "Heartbeat", Error: "OFFSET_OUT_OF_RANGE"},
		`unknown error "NONE"`:        {Error: "NONE", Force: true},
		"no API that the rule":        {Error: "STALE_BROKER_EPOCH"},
		"cannot select a topic":       {API: "EndTxn", Topic: "a", Action: DropRequest},
		"between 0 and 1":             {Action: DropRequest, Chance: 50},
		"must not be negative":        {Delay: -1},
		"needs a delay":               {Action: Delay},
		"not to drop-request":         {Action: DropRequest, Error: "NOT_COORDINATOR"},
	} {
		if _, err := NewInjector(1, nil).Add(r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v; want %q", r, err, want)
		}
	}
	if _, err := NewInjector(1, nil).Add(Rule{API: "Heartbeat", Error: "OFFSET_OUT_OF_RANGE", Force: true}); err != nil {
		t.Errorf("a forced error was refused: %v", err)
	}
}
