package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

// commitBeforeProcessing loses the orders that it holds when it crashes.
func (s service) commitBeforeProcessing(ctx context.Context) error {
	return s.consume(ctx, nil, func(client *kgo.Client, orders []*kgo.Record) error {
		commit(ctx, client, orders) // BUG: this belongs after the write
		return bill(ctx, client, orders)
	})
}

// noIdempotence writes an invoice twice when the response to its write is lost.
func (s service) noIdempotence(ctx context.Context) error {
	options := []kgo.Opt{kgo.DisableIdempotentWrite()} // BUG: the broker cannot recognize a retry
	return s.consume(ctx, options, func(client *kgo.Client, orders []*kgo.Record) error {
		if err := bill(ctx, client, orders); err != nil {
			return err
		}
		commit(ctx, client, orders)
		return nil
	})
}

// abortedSideEffects notifies customers of invoices that an abort takes back, and then notifies them again.
func (s service) abortedSideEffects(ctx context.Context) error {
	notifier, err := kgo.NewClient(s.connection()...) // BUG: its writes are outside the transaction
	if err != nil {
		return err
	}
	defer notifier.Close()
	return s.transact(ctx, func(orders []*kgo.Record) (invoices []*kgo.Record, err error) {
		var notifications []*kgo.Record
		for _, order := range orders {
			invoices, notifications = append(invoices, invoice(order)), append(notifications, notification(order))
		}
		return invoices, notifier.ProduceSync(ctx, notifications...).FirstErr()
	})
}

// consume processes the orders without transactions.
func (s service) consume(ctx context.Context, options []kgo.Opt, process func(*kgo.Client, []*kgo.Record) error) error {
	client, err := kgo.NewClient(s.consumer(append(options, kgo.DisableAutoCommit())...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		if orders := polled(client.PollFetches(ctx)); len(orders) > 0 {
			if err := process(client, orders); err != nil {
				return err
			}
		}
	}
	return nil
}

func bill(ctx context.Context, client *kgo.Client, orders []*kgo.Record) error {
	var invoices []*kgo.Record
	for _, order := range orders {
		invoices = append(invoices, invoice(order))
	}
	return client.ProduceSync(ctx, invoices...).FirstErr()
}

// commit only logs a failure, because the next commit covers these offsets too.
func commit(ctx context.Context, client *kgo.Client, orders []*kgo.Record) {
	if err := client.CommitRecords(ctx, orders...); err != nil {
		log.Printf("committing: %v", err)
	}
}
