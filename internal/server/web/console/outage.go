package console

import (
	"fmt"
	"net/http"
	"slices"

	"millrace/internal/base/human"
	"millrace/node"
)

// The topics whose partitions' leaders coordinate groups and transactions.
const offsetsTopic, transactionsTopic = "__consumer_offsets", "__transaction_state"

// coordinators are the leaders of an internal topic's partitions before a list is made. -1 means none.
type coordinators struct {
	q       *request
	topic   string
	leaders []int32
}

// coordinatorsOf looks at the coordinators. A broker lists only what it coordinates, and reports no error for the
// partitions that nobody leads, so only this shows whether a list is complete.
func (q *request) coordinatorsOf(topic string) coordinators {
	c := coordinators{q: q, topic: topic}
	for index := int32(0); ; index++ {
		_, leader, exists := q.server.Broker().Gateway().Leader(topic, index)
		if !exists {
			return c
		}
		c.leaders = append(c.leaders, leader)
	}
}

// missing returns why a list from the brokers that have responded may lack rows, or "" if it is complete.
func (c coordinators) missing(responded []int32) string {
	now, n := c.q.coordinatorsOf(c.topic).leaders, 0
	for i, leader := range c.leaders[:min(len(c.leaders), len(now))] {
		if leader != now[i] || !slices.Contains(responded, leader) {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	reason := fmt.Sprintf("%d of %d coordinators are not available", n, len(c.leaders))
	if down := c.q.downBrokers(); down != "" {
		reason += ": " + down
	}
	return reason
}

// downBrokers names the brokers that are down, as in "broker 3 is down", or is empty.
func (q *request) downBrokers() string {
	var down []int32
	live := q.server.Broker().Gateway().LiveBrokers()
	for _, b := range node.Newest(q.server.Broker()).Brokers.All {
		if !slices.Contains(live, b.Node) {
			down = append(down, b.Node)
		}
	}
	switch len(down) {
	case 0:
		return ""
	case 1:
		return human.Brokers(down) + " is down"
	}
	return human.Brokers(down) + " are down"
}

// explainOutage is explain, and names the brokers that are down if that may be the cause.
func (q *request) explainOutage(err error) *problem {
	p := *explain(err)
	if p.Hint != retryHint || q.user == nil {
		return &p
	}
	if down := q.downBrokers(); down != "" {
		p.Hint = down + "; the overview shows what to do"
	}
	return &p
}

// failedList returns the Unknown of a list whose query has failed while brokers are down. It returns any other error.
func (q *request) failedList(err error) (unknown string, _ error) {
	if err == nil {
		return "", nil
	}
	p, down := explain(err), q.downBrokers()
	if down == "" || p.Status == http.StatusForbidden {
		return "", err
	}
	return p.Message + ": " + down, nil
}

// requireCoordinators fails if groups have several coordinators and all are lost. A page would wait in vain then.
func (q *request) requireCoordinators() error {
	leaders := q.coordinatorsOf(offsetsTopic).leaders
	if len(leaders) > 1 && slices.Max(leaders) < 0 && q.downBrokers() != "" {
		return &problem{http.StatusServiceUnavailable, "no coordinator of groups is available", retryHint}
	}
	return nil
}

// retryAfter returns the page.Refresh of a problem's page, so that it recovers by itself. A change or a download is
// never repeated.
func (q *request) retryAfter(p *problem) int {
	if p.Status != http.StatusServiceUnavailable || q.posted() || q.stream {
		return 0
	}
	return refreshSeconds
}
