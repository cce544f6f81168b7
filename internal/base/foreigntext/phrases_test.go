package foreigntext

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"log"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// clientOf returns a client whose connections are pipes to respond, which gets each request without its size.
func clientOf(t *testing.T, respond func(request []byte) []byte) *kgo.Client {
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go serve(far, respond)
		return near, nil
	}
	client, err := kgo.NewClient(kgo.Dialer(dial), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func serve(c net.Conn, respond func(request []byte) []byte) {
	defer c.Close()
	for {
		var size uint32
		if err := binary.Read(c, binary.BigEndian, &size); err != nil {
			return
		}
		request := make([]byte, size)
		if _, err := io.ReadFull(c, request); err != nil {
			return
		}
		if _, err := c.Write(respond(request)); err != nil {
			return
		}
	}
}

// oldBroker advertises only Produce and Metadata, and has the topic t with one partition.
func oldBroker(request []byte) []byte {
	var response kmsg.Response = &kmsg.ApiVersionsResponse{
		ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 0, MaxVersion: 3}, {ApiKey: 3, MaxVersion: 1}},
	}
	if kmsg.Key(binary.BigEndian.Uint16(request)) == kmsg.Metadata {
		response = &kmsg.MetadataResponse{
			Brokers: []kmsg.MetadataResponseBroker{{Host: "pipe"}},
			Topics:  []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{}}}},
		}
	}
	response.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
	body := response.AppendTo(request[4:8:8]) // after the correlation id
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

func TestLibraryErrors(t *testing.T) {
	ctx, old := t.Context(), clientOf(t, oldBroker)
	_, tooOld := old.SeedBrokers()[0].Request(ctx, kmsg.NewPtrDescribeACLsRequest())
	ssh := clientOf(t, func([]byte) []byte { return []byte("SSH-2.0\r\n") })
	cases := []struct {
		name    string
		matches func(error) bool
		err     error
	}{
		{"IsBrokerTooOld", IsBrokerTooOld, tooOld},
		{"IsOtherProtocol", IsOtherProtocol, ssh.Ping(ctx)},
		{"IsNoSuchPartition", IsNoSuchPartition, old.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: 1}).FirstErr()},
		{"IsJSONTooDeep", IsJSONTooDeep, json.Unmarshal([]byte(strings.Repeat("[", 20_000)), new(any))},
	}
	for _, c := range cases {
		for _, provoked := range cases {
			if got, want := c.matches(provoked.err), c.name == provoked.name; got != want {
				t.Errorf("%s(%v): got %t, want %t", c.name, provoked.err, got, want)
			}
		}
	}
}

func TestUnknownJSONField(t *testing.T) {
	d := json.NewDecoder(strings.NewReader(`{"added":1}`))
	d.DisallowUnknownFields()
	if got, ok := UnknownJSONField(d.Decode(&struct{}{})); !ok || got != `"added"` {
		t.Errorf(`got %s, %t; want "added"`, got, ok)
	}
}

func TestRaftQuorumLoss(t *testing.T) {
	var lines strings.Builder
	node, err := raft.NewRawNode(&raft.Config{
		ID: 1, ElectionTick: 2, HeartbeatTick: 1, MaxInflightMsgs: 1, CheckQuorum: true,
		Storage: raft.NewMemoryStorage(), Logger: &raft.DefaultLogger{Logger: log.New(&lines, "", 0)},
	})
	if err != nil {
		t.Fatal(err)
	}
	voters := []uint64{1, 2}
	for _, id := range voters {
		node.ApplyConfChange(&raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: &id})
	}
	if err := node.Campaign(); err != nil {
		t.Fatal(err)
	}
	for _, id := range voters {
		if err := node.Step(&raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), From: &id, Term: new(uint64(1))}); err != nil {
			t.Fatal(err)
		}
	}
	early := IsRaftQuorumLoss(lines.String())
	for range 4 {
		node.Tick()
	}
	if early || !IsRaftQuorumLoss(lines.String()) {
		t.Errorf("got the log\n%swant a loss of the quorum after the election", &lines)
	}
}
