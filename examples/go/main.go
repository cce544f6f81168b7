package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// service bills the orders of a cluster.
type service struct{ brokers []string }

// variants are the values of --bug.
var variants = map[string]func(service, context.Context) error{
	"none":                     service.exactlyOnce,
	"commit-before-processing": service.commitBeforeProcessing,
	"no-idempotence":           service.noIdempotence,
	"aborted-side-effects":     service.abortedSideEffects,
}

func main() {
	bug := flag.String("bug", "none", "none, commit-before-processing, no-idempotence or aborted-side-effects")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	brokers := strings.Split(cmp.Or(os.Getenv("MILLRACE_BROKERS"), "127.0.0.1:9092"), ",")
	if err := (service{brokers}).run(ctx, *bug); err != nil {
		log.Fatal(err)
	}
}

// run serves until the context ends.
func (s service) run(ctx context.Context, bug string) error {
	serve := variants[bug]
	if serve == nil {
		return fmt.Errorf("unknown bug %q", bug)
	}
	// The client may give up on a transaction while no broker is reachable. A new client resumes at the committed offsets.
	for err := serve(s, ctx); err != nil && ctx.Err() == nil; err = serve(s, ctx) {
		if network := new(*net.OpError); !errors.As(err, network) {
			return err
		}
		log.Printf("reconnecting: %v", err)
		time.Sleep(250 * time.Millisecond)
	}
	return nil
}

// connection returns the options of every client, and more.
func (s service) connection(more ...kgo.Opt) []kgo.Opt {
	return append(more,
		kgo.SeedBrokers(s.brokers...),
		kgo.MetadataMinAge(250*time.Millisecond), // find a new leader quickly
	)
}

// consumer returns the options of a client that consumes the orders, and more.
func (s service) consumer(more ...kgo.Opt) []kgo.Opt {
	return s.connection(append(more,
		kgo.ConsumeTopics("orders"),
		kgo.ConsumerGroup("billing"),
		kgo.InstanceID(instance), // a restart does not wait for the session timeout
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(500*time.Millisecond),
	)...)
}

// instance must differ between instances of the service, and stay the same across restarts.
const instance = "billing-1"

func invoice(order *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: "invoices", Key: order.Key, Value: bytes.ToUpper(order.Value), Headers: order.Headers}
}

func notification(order *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: "notifications", Key: order.Key, Value: fmt.Appendf(nil, "order %s was billed", order.Key)}
}

// exactlyOnce writes all effects of an order in the transaction that commits its offset.
func (s service) exactlyOnce(ctx context.Context) error {
	return s.transact(ctx, func(orders []*kgo.Record) (output []*kgo.Record, err error) {
		for _, order := range orders {
			output = append(output, invoice(order), notification(order))
		}
		return output, nil
	})
}

// transact commits the output of process together with the offsets of its input.
func (s service) transact(ctx context.Context, process func(orders []*kgo.Record) ([]*kgo.Record, error)) error {
	session, err := kgo.NewGroupTransactSession(s.consumer(kgo.TransactionalID(instance))...)
	if err != nil {
		return err
	}
	defer session.Close()
	// Abort the transaction of a crashed predecessor now: the group's offsets are unavailable while it is open.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}
	for ctx.Err() == nil {
		orders := polled(session.PollFetches(ctx))
		if len(orders) == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		// A shutdown lets the transaction finish.
		finish := context.WithoutCancel(ctx)
		output, err := process(orders)
		if err == nil {
			err = session.ProduceSync(finish, output...).FirstErr()
		}
		if err != nil {
			log.Printf("aborting: %v", err)
		}
		// After an abort the session goes back to the committed offsets.
		if _, err := session.End(finish, kgo.TransactionEndTry(err == nil)); err != nil {
			return err
		}
		if err != nil {
			time.Sleep(250 * time.Millisecond) // the error may last
		}
	}
	return nil
}

// polled returns the records of a poll. The client recovers from fetch errors by itself.
func polled(fetches kgo.Fetches) []*kgo.Record {
	if err := fetches.Err(); err != nil && !errors.Is(err, context.Canceled) {
		log.Printf("fetching: %v", err)
	}
	return fetches.Records()
}
