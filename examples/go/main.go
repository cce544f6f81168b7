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

func main() {
	bug := flag.String("bug", "none", "none, commit-before-processing, no-idempotence or aborted-side-effects")
	flag.Parse()
	serve := map[string]func(context.Context) error{
		"none":                     exactlyOnce,
		"commit-before-processing": commitBeforeProcessing,
		"no-idempotence":           noIdempotence,
		"aborted-side-effects":     abortedSideEffects,
	}[*bug]
	if serve == nil {
		log.Fatalf("unknown bug %q", *bug)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// The client may give up on a transaction while no broker is reachable. A new client resumes at the committed offsets.
	for err := serve(ctx); err != nil && ctx.Err() == nil; err = serve(ctx) {
		if network := new(*net.OpError); !errors.As(err, network) {
			log.Fatal(err)
		}
		log.Printf("reconnecting: %v", err)
		time.Sleep(250 * time.Millisecond)
	}
}

// connection returns the options of every client, and more.
func connection(more ...kgo.Opt) []kgo.Opt {
	return append(more,
		kgo.SeedBrokers(strings.Split(cmp.Or(os.Getenv("MILLRACE_BROKERS"), "127.0.0.1:9092"), ",")...),
		kgo.MetadataMinAge(250*time.Millisecond), // find a new leader quickly
	)
}

// consumer returns the options of a client that consumes the orders, and more.
func consumer(more ...kgo.Opt) []kgo.Opt {
	return connection(append(more,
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
func exactlyOnce(ctx context.Context) error {
	return transact(ctx, func(orders []*kgo.Record) (output []*kgo.Record, err error) {
		for _, order := range orders {
			output = append(output, invoice(order), notification(order))
		}
		return output, nil
	})
}

// transact commits the output of process together with the offsets of its input.
func transact(ctx context.Context, process func(orders []*kgo.Record) ([]*kgo.Record, error)) error {
	session, err := kgo.NewGroupTransactSession(consumer(kgo.TransactionalID(instance))...)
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
