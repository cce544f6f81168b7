package console

import (
	"slices"
	"time"

	"millrace/internal/client/admin"
)

// topicProducers are the busiest clients that write to a topic.
type topicProducers struct {
	Clients []admin.TopClient `json:"clients"`
	// More counts the producers that are not in Clients.
	More int `json:"more"`
	// Notes say why producers may be missing.
	Notes []string `json:"notes"`
}

const (
	shownProducers = 5
	// producersGrace is how long a topic's page waits for its producers once it has everything else.
	producersGrace = 100 * time.Millisecond
)

// findProducers starts to look for a topic's producers, and returns the function that waits for them.
func (q *request) findProducers(k admin.Client, topic string) (await func() topicProducers) {
	found := make(chan topicProducers, 1)
	go func() {
		top, err := k.Top(q.ctx, admin.TopQuery{Topic: topic, Sort: "in"})
		if err != nil {
			found <- unknownProducers(explain(err).Message)
			return
		}
		all := slices.DeleteFunc(top.Clients, func(c admin.TopClient) bool { return c.BytesIn == 0 })
		shown := min(len(all), shownProducers)
		found <- topicProducers{Clients: all[:shown], More: len(all) - shown, Notes: top.Notes}
	}()
	return func() topicProducers {
		select {
		case producers := <-found:
			return producers
		case <-time.After(producersGrace):
			return unknownProducers("the brokers have not answered yet")
		}
	}
}

func unknownProducers(reason string) topicProducers {
	return topicProducers{Clients: []admin.TopClient{}, Notes: []string{"the producers are unknown: " + reason}}
}
