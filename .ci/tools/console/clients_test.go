package console

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sendSingly writes one record at a time, until the function that it returns is called.
func (u tour) sendSingly(id, topic string, pause time.Duration) (stop func()) {
	producer := u.client(u.t, kgo.ClientID(id), kgo.DefaultProduceTopic(topic))
	ctx, cancel := context.WithCancel(u.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			producer.ProduceSync(ctx, kgo.StringRecord("click"))
			time.Sleep(pause)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (u tour) clients() {
	u.createTopic(u.t, "clicks", 1, 3)
	for range 4 { // on a busy machine, one producer stays below the rate that the advice needs
		defer u.sendSingly("tracker", "clicks", 10*time.Millisecond)()
	}
	defer u.sendSingly(hostile, "clicks", 500*time.Millisecond)()
	u.follow("Clients")
	u.reloadUntil("billing-1", "page-views", escaped, "tiny-batches", "linger.ms", "--client-id tracker --produce")
	u.audit("clients")
	u.follow("Requests/s")
	u.until("document.querySelector('[aria-sort]').textContent === 'Requests/s'")
	u.fill("Topic", "clicks")
	u.follow("Filter")
	u.see("tracker", "!billing-1")
	u.until("document.querySelector('[aria-sort]').textContent === 'Requests/s'")
	u.fill("User", "nobody")
	u.choose("Broker", "Broker 2")
	u.follow("Filter")
	u.see("No clients match")
	u.audit("clients-none")

	u.open("topics/clicks")
	u.reloadUntil("Producers", "tracker", escaped, "!billing-1")
	u.audit("topic-producers")
	u.follow(escaped)
	u.see(escaped, "printable client.id", "!tracker")
	u.audit("client-hostile")
	u.follow("Filter")
	u.see(escaped, "1–1 of 1")
}
