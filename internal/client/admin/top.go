package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// TopQuery selects and orders the clients of Top. The zero value returns all of them, by bytes.
type TopQuery struct {
	// User is a name, with or without "User:".
	User string
	// Topic selects the clients that write or read a topic, or have advice about it. Their bytes, records and batches are
	// then those of that topic, so its producers are the clients with BytesIn above zero.
	Topic string
	// Brokers are those to ask. Empty means all.
	Brokers []int32
	// Sort is one of TopSorts, or empty for the first.
	Sort string
	// Limit, if positive, cuts the list. Clients with advice are kept beyond it.
	Limit int
}

// Top is a sample of the cluster's clients. All names in it are untrusted text.
type Top struct {
	// Seconds is the longest time that a broker's rates cover.
	Seconds float64     `json:"seconds"`
	Clients []TopClient `json:"clients"`
	// Matched is the number of clients before TopQuery.Limit.
	Matched int `json:"matched"`
	// Brokers have responded. The clients of the Missing ones are unknown.
	Brokers []int32         `json:"brokers"`
	Missing []MissingBroker `json:"missing"`
	// OwnOnly is set if other users' clients are hidden, for lack of DESCRIBE on the cluster.
	OwnOnly bool `json:"ownOnly"`
	// Notes are sentences without a full stop, which a front end must show: each says what the sample lacks. They cover
	// Missing and OwnOnly.
	Notes []string `json:"notes"`
}

// MissingBroker is a broker whose clients are unknown.
type MissingBroker struct {
	Broker int32  `json:"broker"`
	Reason string `json:"reason"`
}

// TopClient sums the connections with one user, client ID, address and library over all brokers. Short-lived clients
// with generated IDs, such as producer-17 and producer-18, are one TopClient, with Prefix set. Rates are per second.
type TopClient struct {
	adminapi.ClientIdentity
	Brokers []int32 `json:"brokers"`
	// Connections is the number that are open, and Connects the rate of new ones.
	Connections int     `json:"connections"`
	Connects    float64 `json:"connectsPerSecond"`
	// BytesIn is what the client sends, and BytesOut what it receives.
	BytesIn  float64 `json:"bytesInPerSecond"`
	BytesOut float64 `json:"bytesOutPerSecond"`
	// Requests includes Produces and Fetches. Errors are the requests with at least one error.
	Requests float64 `json:"requestsPerSecond"`
	Produces float64 `json:"producesPerSecond"`
	Fetches  float64 `json:"fetchesPerSecond"`
	Errors   float64 `json:"errorsPerSecond"`
	// Throttled is the rate of throttled responses, and ThrottleMs their average throttle time.
	Throttled  float64 `json:"throttledPerSecond"`
	ThrottleMs float64 `json:"throttleMs"`
	// WaitSeconds is what remains of a long throttle time, during which the client may send nothing.
	WaitSeconds int64 `json:"waitSeconds,omitempty"`
	TopBatches
	// Topics are the busiest that the caller may describe, in that order.
	Topics []TopTopic `json:"topics"`
	// Advice is empty unless the client plainly wastes resources.
	Advice []Advice `json:"advice"`
	// Quota limits the client's bytes in its busier direction.
	Quota QuotaAdvice `json:"quota"`
}

// TopBatches describes produced batches. All fields are zero for a client that produces nothing.
type TopBatches struct {
	Records float64 `json:"producedRecordsPerSecond"`
	// BatchBytes and BatchRecords are averages.
	BatchBytes   float64 `json:"batchBytes"`
	BatchRecords float64 `json:"batchRecords"`
}

// TopTopic is a client's traffic with one topic, in bytes of record batches per second.
type TopTopic struct {
	Topic    string  `json:"topic"`
	BytesIn  float64 `json:"bytesInPerSecond"`
	BytesOut float64 `json:"bytesOutPerSecond"`
	TopBatches
}

// Advice says what a client should change. Problem and Action are sentences without a full stop.
type Advice struct {
	Kind    AdviceKind `json:"kind"`
	Problem string     `json:"problem"`
	Action  string     `json:"action"`
	adminapi.Evidence
	// Quota limits the behaviour until the client is changed.
	Quota QuotaAdvice `json:"quota"`
}

// AdviceKind names a cause of load. Its value is also its label.
type AdviceKind string

// The kinds of advice.
const (
	AdviceTinyBatches       AdviceKind = "tiny-batches"
	AdviceProducerPerSend   AdviceKind = "producer-per-send"
	AdviceConnectionPerSend AdviceKind = "connection-per-send"
	AdviceCommitPerRecord   AdviceKind = "commit-per-record"
	AdviceErrorLoop         AdviceKind = "error-loop"
	AdviceOldRecords        AdviceKind = "old-records"
)

// QuotaAdvice is a quota of about half of a client's rate at its busiest broker.
type QuotaAdvice struct {
	// Command is quoted for a POSIX shell, and has no connection flags. It is empty if no quota can select the client,
	// or if one throttles it already.
	Command string `json:"command"`
	// Scope is a sentence without a full stop: whom the quota limits, or why there is no command.
	Scope string `json:"scope"`
	// Entity is whom a quota for the client names, or nil if none can.
	Entity []QuotaEntity `json:"entity,omitempty"`
	// Limit is the QuotaKind.Name that Command sets, and Value what it sets it to.
	Limit string `json:"limit,omitempty"`
	Value string `json:"value,omitempty"`
}

// Name returns the client ID for display: with "*" after a prefix, and "-" if it is empty. It is not escaped.
func (c *TopClient) Name() string {
	if c.Prefix {
		return c.ClientID + "*"
	}
	return human.OrDash(c.ClientID)
}

// Software returns the library and its version, or "-".
func (c *TopClient) Software() string {
	return human.OrDash(strings.TrimSpace(c.Library + " " + c.Version))
}

// TopSorts are the values of TopQuery.Sort. The largest value comes first, except for the batch size.
var TopSorts = []string{"bytes", "in", "out", "requests", "errors", "throttle", "connects", "batch"}

func (c *TopClient) sortValue(by string) float64 {
	switch by {
	case "in":
		return c.BytesIn
	case "out":
		return c.BytesOut
	case "requests":
		return c.Requests
	case "errors":
		return c.Errors
	case "throttle":
		return max(c.Throttled*c.ThrottleMs, 1000*float64(min(c.WaitSeconds, 1))) // milliseconds of each second
	case "connects":
		return c.Connects
	case "batch":
		if c.BatchBytes == 0 {
			return 0
		}
		return 1 / c.BatchBytes
	}
	return c.BytesIn + c.BytesOut
}

// Check returns an error of kind Invalid for a query that Top would reject without asking a broker.
func (q TopQuery) Check() error {
	if q.Sort != "" && !slices.Contains(TopSorts, q.Sort) {
		message := fmt.Sprintf("cannot sort by %q: want one of %s", q.Sort, strings.Join(TopSorts, ", "))
		return &Error{Kind: Invalid, Message: message}
	}
	return nil
}

// Top returns what the clients have done in the last 10 to 15 seconds. It needs no earlier call and does not wait: it
// sends one request to each broker. The brokers apply the ACLs. It fails if no broker reports its clients, and if the
// caller may not describe q.Topic or see the clients of q.User.
func (k Client) Top(ctx context.Context, q TopQuery) (*Top, error) {
	if err := q.Check(); err != nil {
		return nil, err
	}
	ids, missing, err := k.topBrokers(ctx, q.Brokers)
	if err != nil {
		return nil, err
	}
	request := adminapi.ClientsRequest{User: strings.TrimPrefix(q.User, "User:"), Topic: q.Topic}
	replies := askEach(ctx, ids, func(ctx context.Context, id int32) (*adminapi.ClientsReport, error) {
		return adminapi.CallClients.Invoke(k.transport(ctx, id), &request)
	})
	reports := map[int32]*adminapi.ClientsReport{}
	for _, id := range ids {
		r := replies[id]
		switch explained := callError(r.err); {
		case r.err == nil:
			reports[id] = r.value
		case errors.Is(explained, kerr.ClusterAuthorizationFailed):
			return nil, explained
		case errors.Is(explained, kerr.TopicAuthorizationFailed):
			return nil, TopicError{Topic: q.Topic, Err: explained}
		case adminapi.IsUnknown(r.err):
			missing = append(missing, MissingBroker{id, countsNoClients})
		default:
			missing = append(missing, MissingBroker{id, "it did not answer: " + human.RootCause(r.err).Error()})
		}
	}
	slices.SortFunc(missing, func(a, b MissingBroker) int { return cmp.Compare(a.Broker, b.Broker) })
	if len(reports) == 0 {
		return nil, noTopError(missing)
	}
	return newTop(q, reports, missing), nil
}

const countsNoClients = "it does not count clients"

// topBrokers returns the brokers to ask, and those that are known to be down.
func (k Client) topBrokers(ctx context.Context, wanted []int32) (ids []int32, down []MissingBroker, err error) {
	cluster, err := k.listBrokers(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range wanted {
		if !slices.ContainsFunc(cluster.Brokers, func(b Broker) bool { return b.ID == id }) {
			message := fmt.Sprintf("broker %d does not exist", id)
			return nil, nil, &Error{Kind: NotFound, Message: message, Hint: "see `millrace cluster describe`"}
		}
	}
	down = []MissingBroker{}
	for _, b := range cluster.Brokers {
		switch {
		case len(wanted) > 0 && !slices.Contains(wanted, b.ID):
		case b.Fenced:
			down = append(down, MissingBroker{b.ID, "it is down or fenced"})
		default:
			ids = append(ids, b.ID)
		}
	}
	return ids, down, nil
}

func (m MissingBroker) note() string {
	return fmt.Sprintf("the clients of broker %d are unknown: %s", m.Broker, m.Reason)
}

func noTopError(missing []MissingBroker) error {
	e := &Error{Kind: Rejected, Hint: "it needs a current release of Millrace"}
	var notes []string
	for _, m := range missing {
		notes = append(notes, m.note())
		if m.Reason != countsNoClients {
			e.Kind, e.Hint = Unreachable, "see `millrace cluster describe`"
		}
	}
	e.Message = cmp.Or(strings.Join(notes, "; "), "the cluster lists no brokers")
	return e
}
