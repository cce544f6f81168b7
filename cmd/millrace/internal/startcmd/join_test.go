package startcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
)

// TestParseQuorumPeers distinguishes a quorum without a leader, which is retriable, from a broker that cannot be joined.
func TestParseQuorumPeers(t *testing.T) {
	answer := func(code int16, hosts ...string) *kmsg.DescribeQuorumResponse {
		a := kmsg.NewPtrDescribeQuorumResponse()
		a.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{ErrorCode: code}}}}
		for i, host := range hosts {
			a.Nodes = append(a.Nodes, kmsg.DescribeQuorumResponseNode{NodeID: int32(i + 1), Listeners: []kmsg.DescribeQuorumResponseNodeListener{{Host: host, Port: 9192}}})
		}
		return a
	}
	if peers, err := parseQuorumPeers(answer(0, "10.0.0.1", "10.0.0.2"), "10.0.0.1:9092"); err != nil || len(peers) != 2 || peers[1].Addr != "10.0.0.2:9192" {
		t.Errorf("%v, %v", peers, err)
	}
	if _, err := parseQuorumPeers(answer(kerr.NotLeaderForPartition.Code), "10.0.0.1:9092"); !kerr.IsRetriable(err) {
		t.Errorf("no leader: %v", err)
	}
	if _, err := parseQuorumPeers(answer(0), "10.0.0.1:9092"); err == nil || kerr.IsRetriable(err) || !strings.Contains(err.Error(), "--peer-listen") {
		t.Errorf("nobody can join: %v", err)
	}
	if _, err := parseQuorumPeers(answer(0, "127.0.0.1"), "10.0.0.1:9092"); err == nil || !strings.Contains(err.Error(), "only from its own machine") {
		t.Errorf("closed to other machines: %v", err)
	}
}

func TestJoinWaitsForTheCluster(t *testing.T) {
	errWantsSASL := fmt.Errorf("closed by a broker that runs: %w", io.EOF)
	for _, c := range []struct {
		err   error
		waits bool
	}{
		{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, true},
		{&net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", IsNotFound: true}}, true},
		{context.DeadlineExceeded, true},
		{io.EOF, true},
		{errWantsSASL, false},
		{kerr.NotLeaderForPartition, true},
		{kerr.SaslAuthenticationFailed, false},
		{kerr.ClusterAuthorizationFailed, false},
		{&net.OpError{Op: "remote error", Err: errors.New("tls: certificate required")}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said strings.Builder
			up := time.Now().Add(time.Hour)
			retry := joinRetry{at: "a:1", session: cli.NewSession(cli.Streams{Out: io.Discard, Err: &said}), log: slog.New(slog.NewTextHandler(&said, nil)),
				serves: func(string) bool { return c.err == errWantsSASL }}
			err := retry.run(t.Context(), func() error {
				if time.Now().Before(up) {
					return c.err
				}
				return nil
			})
			if reminded := strings.Contains(said.String(), "still waiting"); (err == nil) != c.waits || reminded != c.waits {
				t.Errorf("%v for an hour: got error %v and reminders %v, want waiting = %v", c.err, err, reminded, c.waits)
			}
		})
	}
}

func TestServesTellsABrokerFromALoadBalancerWithoutOne(t *testing.T) {
	b, err := millrace.Start(t.Context(), millrace.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	balancer, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer balancer.Close()
	go func() {
		for c, err := balancer.Accept(); err == nil; c, err = balancer.Accept() {
			c.Close()
		}
	}()
	if serves(balancer.Addr().String()) {
		t.Error("got true for a listener that closes every connection, want false")
	}
	for began := time.Now(); !serves(b.Addr()); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("got false for a broker, want true")
		}
	}
}
