package node

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
)

// auditLog collects the audit of brokers.
type auditLog struct {
	mutex sync.Mutex
	text  []string
}

func (a *auditLog) write(line []byte) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.text = append(a.text, string(line))
}

func (a *auditLog) lines(t *testing.T) []AuditLine {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	lines := make([]AuditLine, len(a.text))
	for i, text := range a.text {
		if err := json.Unmarshal([]byte(text), &lines[i]); err != nil {
			t.Fatal(err)
		}
	}
	return lines
}

func TestFailedAuthenticationIsReported(t *testing.T) {
	var audit auditLog
	c := loginConfig(t)
	c.Audit = audit.write
	b, stop := startBroker(t, t.TempDir(), c)
	for _, password := range []string{"hunter2", "hunter3", "hunter4", "bob"} {
		r := dialRaw(t, b)
		r.handshake("PLAIN", 1)
		r.token("\x00bob\x00" + password)
	}
	dialRaw(t, b).handshake("MADE-UP", 1)
	counts := map[string]float64{}
	for _, m := range b.Metrics() {
		for _, s := range m.Samples {
			if m.Name == "millrace_authentication_failures_total" && s.Value > 0 {
				counts[s.Labels[0][1]] = s.Value
			}
		}
	}
	if got, want := fmt.Sprint(counts), "map[PLAIN:3 other:1]"; got != want {
		t.Errorf("the metric is %s, want %s", got, want)
	}
	stop()
	var got []string
	for _, l := range audit.lines(t) {
		got = append(got, fmt.Sprint(l.Event, " ", l.Host, " ", l.Mechanism, " ", strings.Contains(l.Reason, "bob"), " ", l.Times))
	}
	want := []string{"authentication-failed 127.0.0.1 PLAIN true 0", "authentication-failed 127.0.0.1 other false 0", "authentication-failed 127.0.0.1 PLAIN true 2"}
	if !slices.Equal(got, want) || strings.Contains(strings.Join(audit.text, ""), "hunter") {
		t.Errorf("the audit is %q, want %q and no password", audit.text, want)
	}
}

func TestAuditOfIdempotentProducers(t *testing.T) {
	var audit auditLog
	c := testConfig()
	c.Properties, c.Audit = map[string]string{"authorizer.class.name": config.StandardAuthorizer}, audit.write
	b, stop := startBroker(t, t.TempDir(), c)
	allow(t, b, adminHost, access.Write, access.Topic, "orders")
	for from, want := range map[string]wire.ErrorCode{adminHost: wire.ErrNone, strangerHost: wire.ErrClusterAuthorizationFailed} {
		q := &wire.InitProducerIdRequest{ProducerId: -1, ProducerEpoch: -1}
		if got := ask[*wire.InitProducerIdResponse](dialFrom(t, b, from), q, 4).ErrorCode; got != want {
			t.Errorf("from %s: %v, want %v", from, got, want)
		}
	}
	stop()
	if lines := audit.lines(t); len(lines) != 1 || lines[0].Host != strangerHost {
		t.Errorf("the audit is %+v, want one refusal, of %s", lines, strangerHost)
	}
}

func TestAuditOfVoters(t *testing.T) {
	var audit auditLog
	b := startCluster(t, 3, nil, func(c *Config) { c.Audit = audit.write })[0].Broker
	two, _ := partsOf(b).core.Store.Catalog().Broker(2)
	for range 2 { // the second one fails
		ask[*wire.RemoveRaftVoterResponse](dialRaw(t, b), &wire.RemoveRaftVoterRequest{VoterId: 2, VoterDirectoryId: wire.UUID(two.Directory)}, 0)
	}
	ask[*wire.AddRaftVoterResponse](dialRaw(t, b), &wire.AddRaftVoterRequest{VoterId: 2, VoterDirectoryId: wire.UUID(two.Directory), TimeoutMs: 30_000}, 1)
	until(t, "two lines", func() bool { return len(audit.lines(t)) >= 2 })
	for i, want := range []string{"voter 2 removed from the controller quorum", "voter 2 added to the controller quorum"} {
		if got := audit.lines(t)[i].Change; got != want {
			t.Errorf("line %d says %q, want %q", i, got, want)
		}
	}
}
