package console

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sendSingly writes one record for each interval, until the function that it returns is called.
//
// A broker counts tiny batches only above 20 a second on one connection. A producer that awaits each response stays
// below that on a busy machine, so this one has acks=0, and makes up for the time that it has lost.
func (u tour) sendSingly(id, topic string, interval time.Duration) (stop func()) {
	producer := u.client(u.t, kgo.ClientID(id), kgo.DefaultProduceTopic(topic), kgo.RequiredAcks(kgo.NoAck()),
		kgo.DisableIdempotentWrite())
	ctx, cancel := context.WithCancel(u.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for next := time.Now(); ctx.Err() == nil; next = next.Add(interval) {
			time.Sleep(time.Until(next))
			producer.ProduceSync(ctx, kgo.StringRecord("click"))
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (u tour) clients() {
	u.createTopic(u.t, "clicks", 1, 3)
	defer u.sendSingly("tracker", "clicks", 5*time.Millisecond)()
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
