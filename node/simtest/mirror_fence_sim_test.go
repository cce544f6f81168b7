package simtest_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim/client"
)

// laggingKafka makes the source of a mirror look like two brokers of Kafka. The one at sourceAddr applies the deletion
// of an ACL long after the response, as a Kafka broker with stale metadata does.
type laggingKafka struct {
	h host.Host
	// beforeFence runs when a request creates an ACL.
	beforeFence func()
	// lastACLs is the last current response to DescribeAcls, which the lagging broker repeats until staleUntil.
	lastACLs   []byte
	staleUntil host.Instant
	// holdsFetches keeps records from the mirror.
	holdsFetches bool
	// staleResponses counts the repeated responses.
	staleResponses int
}

const (
	behindKafka = "source:9090"
	promptKafka = "source:9093"
	kafkaLag    = 30 * time.Second
)

func (k *laggingKafka) listen(addr string) error {
	listener, err := k.h.Transport.Listen(addr)
	if err != nil {
		return err
	}
	k.h.Tasks.Go("accept", func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			k.h.Tasks.Go("forward", func() {
				defer c.Close()
				_ = k.forward(c, addr) // the mirror sees the closed connection
			})
		}
	})
	return nil
}

func readFrame(c host.Conn) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(c, frame[4:])
	return frame, err
}

func (k *laggingKafka) forward(c host.Conn, addr string) error {
	broker, err := k.h.Transport.Dial(behindKafka, host.Never)
	if err != nil {
		return err
	}
	defer broker.Close()
	for {
		request, err := readFrame(c)
		if err != nil {
			return err
		}
		header := wire.ReadRequestHeader(wire.NewReader(request[4:]))
		if header.APIKey == wire.KeyCreateAcls {
			k.beforeFence()
		}
		request = bytes.ReplaceAll(request, []byte(`"mirror.`), []byte(`"absent.`)) // Kafka has no admin calls
		if _, err := broker.Send(host.Part{Bytes: request}); err != nil {
			return err
		}
		response, err := readFrame(broker)
		if err != nil {
			return err
		}
		parts, err := k.respond(addr, header, response)
		if err != nil {
			return err
		}
		if _, err := c.Send(parts...); err != nil {
			return err
		}
	}
}

// respond returns the response of the Kafka broker at addr, given that of the real broker.
func (k *laggingKafka) respond(addr string, q wire.RequestHeader, response []byte) ([]host.Part, error) {
	switch stale := k.h.Clock.Now() < k.staleUntil; {
	case q.APIKey == wire.KeyMetadata:
		_, m, err := wire.DecodeResponse(response[4:], q.APIKey, q.APIVersion)
		if err != nil {
			return nil, err
		}
		m.(*wire.MetadataResponse).Brokers = []wire.MetadataResponseBroker{
			{NodeId: 1, Host: "source", Port: 9093}, {NodeId: 2, Host: "source", Port: 9092},
		}
		return wire.EncodeResponse(nil, q.APIVersion, q.CorrelationID, m)
	case q.APIKey == wire.KeyFetch:
		for k.holdsFetches {
			k.h.Clock.Sleep(100 * time.Millisecond)
		}
	case q.APIKey == wire.KeyDeleteAcls:
		k.staleUntil = k.h.Clock.Now().Add(kafkaLag)
	case q.APIKey == wire.KeyDescribeAcls && !stale:
		k.lastACLs = response
	case q.APIKey == wire.KeyDescribeAcls && addr == sourceAddr:
		k.staleResponses++
		response = append(response[:8], k.lastACLs[8:]...) // after the size and the correlation id
		binary.BigEndian.PutUint32(response, uint32(len(response)-4))
	}
	return []host.Part{{Bytes: response}}, nil
}

// startLaggingKafka starts a source with the topic t, and returns a world for its clients.
func (x *configWorld) startLaggingKafka() (*laggingKafka, *configWorld) {
	k := new(laggingKafka)
	x.world.AddNode("source").Boot(func(h host.Host) {
		c := x.config
		c.Listen, c.NodeID = behindKafka, 1
		_, err := node.Start(h, c)
		k.h = h
		for _, addr := range []string{sourceAddr, promptKafka} {
			if err == nil {
				err = k.listen(addr)
			}
		}
		if err != nil {
			x.world.Fail(fmt.Errorf("start the source: %w", err))
		}
	})
	c := client.New(x.h, client.Options{Name: "source", Brokers: []string{behindKafka}})
	source := &configWorld{simBrokers: &simBrokers{h: x.h, c: c}}
	x.must(source.createTopic("t", 1))
	source.produce(x.record("first", 1))
	return k, source
}

// A failover that cannot finish lifts its fence. A round that then reads the fence from a lagging broker must not take
// it for an operator's deny ACL, or the topic would refuse all writes after the next failover.
func TestALiftedFenceIsNotCopiedFromALaggingBroker(t *testing.T) {
	secured := map[string]string{
		"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
	}
	err := runConfigWorld(3, secured, func(x *configWorld) {
		k, source := x.startLaggingKafka()
		source.permit("t", access.All)
		x.mirrorOnFirst(0)
		x.await("the ACL is copied", func() bool { return x.metadata().ACLs.Len() == 1 })

		wroteLate := false
		k.beforeFence = func() {
			k.holdsFetches = true
			for !wroteLate {
				k.h.Clock.Sleep(10 * time.Millisecond)
			}
		}
		x.h.Tasks.Go("late writer", func() {
			x.await("the fence arrives", func() bool { return k.holdsFetches })
			source.produce(x.record("late", 1))
			wroteLate = true
		})
		q := &adminapi.MirrorFailoverRequest{Planned: true, Fence: true}
		q.Name, q.Token = "m", "failover"
		x.await("the failover ends", func() bool {
			r, err := adminapi.CallMirrorFailover.Invoke(x.adminOf(0), q)
			return err != nil || !r.Running
		})
		k.holdsFetches = false
		x.want(k.staleUntil != 0, "got no deletion of the fence, want the failover to lift it")

		record := "mirror-fences/" + source.clusterID()
		x.want(x.metadata().HasDocument(record), "got no record of the fence, want it while a broker has the fence")
		during := k.staleResponses
		for end := x.h.Clock.Now().Add(2 * kafkaLag); x.h.Clock.Now() < end; x.h.Clock.Sleep(100 * time.Millisecond) {
			x.want(x.metadata().ACLs.Len() == 1, "got %d ACLs, want only the source's own", x.metadata().ACLs.Len())
		}
		x.want(k.staleResponses > during, "got no round that read the lifted fence, want some")
		x.await("the record of the fence ends", func() bool { return !x.metadata().HasDocument(record) })
	})
	if err != nil {
		t.Error(err)
	}
}

func (x *configWorld) clusterID() string {
	return *x.ask(x.c.Any(), wire.NewMetadataRequest()).(*wire.MetadataResponse).ClusterId
}
