package recordapi

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/httpmember"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/node"
	"millrace/node/access"
)

const (
	// shareTimeout is how long a leader gets to respond, beyond a request's wait. It gives up a write after 4 seconds.
	shareTimeout = 5 * time.Second
	// shareFetchBytes limits a leader's response, except for its first batch.
	shareFetchBytes = 1 << 20
	// recordLimit is the acquire mode in which a fetch locks no more records than it asks for.
	recordLimit = 1
)

// queueCall is a request about a share group's queue in a topic.
type queueCall struct {
	*call
	gateway node.Gateway
	group   string
	topicID [16]byte
	// lock and delay are the times that the request has chosen, or nil.
	lock, delay *time.Duration
}

// serveQueue is serve for the routes of queues. It adds the parameter group, and checks the permission on it.
func (a *api) serveQueue(handle func(*queueCall) error, parameters ...string) endpoint.Handler {
	return a.serve(func(c *call) error {
		q := &queueCall{call: c, gateway: a.server.Broker().Gateway(), group: c.query.Get("group")}
		if strings.TrimSpace(q.group) == "" || len(q.group) > math.MaxInt16 || !utf8.ValidString(q.group) {
			return invalid("the parameter group must name a share group, as in ?group=workers")
		}
		if err := rest.Require(c.user, access.Read, access.Group, q.group); err != nil {
			return err
		}
		var exists bool
		if q.topicID, _, exists = q.gateway.Leader(c.topic, 0); !exists {
			return refuse(http.StatusNotFound, "Topic %s not found.", c.topic)
		}
		if err := q.parseTimes(); err != nil {
			return err
		}
		return handle(q)
	}, access.Read, append(parameters, "group")...)
}

// temporary reports whether a retry may cure an error.
func temporary(err error) bool { return explain(err).Status == http.StatusServiceUnavailable }

// delivery is the jobs that one fetch has locked in one partition. No other fetch has its member ID, so the leader can
// tell this delivery of an offset from every other.
type delivery struct {
	member    string
	partition int32
}

// receipt names one delivery of one job. It is all the state that settling the job needs.
type receipt struct {
	delivery
	offset int64
}

// String returns a text that needs no escaping in a URL, in JSON or in a shell.
func (r receipt) String() string {
	return fmt.Sprintf("%d.%d.%s", r.partition, r.offset, strings.TrimPrefix(r.member, httpmember.Prefix))
}

// parseReceipt also checks the receipt's user and group, for a clear message. The leader checks them again.
func (c *queueCall) parseReceipt(text string) (receipt, error) {
	partitionText, tail, _ := strings.Cut(text, ".")
	offsetText, id, _ := strings.Cut(tail, ".")
	partition, partitionErr := strconv.ParseUint(partitionText, 10, 31)
	offset, offsetErr := strconv.ParseUint(offsetText, 10, 62)
	r := receipt{delivery{httpmember.Prefix + id, int32(partition)}, int64(offset)}
	if partitionErr != nil || offsetErr != nil || !httpmember.Is(r.member) {
		return r, invalid("%.100q is not a receipt; send the field receipt of a job as it is", text)
	}
	if user := c.user.Who().User(); !httpmember.BelongsTo(r.member, user, c.group) {
		return r, refuse(http.StatusForbidden, "the receipt was not issued to %s in group %.100q", user, c.group)
	}
	return r, nil
}

// newShareFetch returns a ShareFetch without a session, which locks up to so many records for a member ID.
func newShareFetch(group, member string, records int, wait time.Duration) *kmsg.ShareFetchRequest {
	q := kmsg.NewPtrShareFetchRequest()
	q.GroupID, q.MemberID, q.ShareAcquireMode = &group, &member, recordLimit
	q.MaxRecords, q.MaxBytes, q.MaxWaitMillis = int32(records), shareFetchBytes, int32(wait.Milliseconds())
	return q
}

func fetchTopic(id [16]byte, partitions []int32) kmsg.ShareFetchRequestTopic {
	topic := kmsg.ShareFetchRequestTopic{TopicID: id}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
	}
	return topic
}

func sendShareFetch(
	ctx context.Context, k *kgo.Client, leader int32, q *kmsg.ShareFetchRequest,
) (*kmsg.ShareFetchResponse, error) {
	if leader < 0 {
		return nil, fmt.Errorf("partition %d: %w", q.Topics[0].Partitions[0].Partition, kerr.LeaderNotAvailable)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(q.MaxWaitMillis)*time.Millisecond+shareTimeout)
	defer cancel()
	a, err := q.RequestWith(ctx, k.Broker(int(leader)))
	if err != nil {
		return nil, fmt.Errorf("fetching from broker %d: %w", leader, err)
	}
	return a, shareError(a.ErrorCode, a.ErrorMessage)
}

// shareError returns the error of a whole share request.
func shareError(code int16, message *string) error {
	switch {
	case message == nil:
	case code == kerr.PolicyViolation.Code: // a chosen time exceeds an operator's maximum
		return invalid("%s", *message)
	case code == kerr.UnsupportedVersion.Code: // the leader has yet to learn of an upgrade
		return refuse(http.StatusServiceUnavailable, "%s", *message)
	}
	return kerr.ErrorForCode(code)
}
