package pipelines

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
)

// saramaHandler writes an invoice for each order.
type saramaHandler struct {
	producer    sarama.SyncProducer
	commitFirst bool
	// fail ends the program. Sarama only logs the error of a claim, and reads that partition again after the next
	// rebalance.
	fail context.CancelCauseFunc
}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for order := range claim.Messages() {
		if h.commitFirst { // BUG: the mark belongs after the write
			session.MarkMessage(order, "")
		}
		invoice := &sarama.ProducerMessage{Topic: "invoices", Key: sarama.ByteEncoder(order.Key),
			Value: sarama.ByteEncoder(order.Value)}
		if _, _, err := h.producer.SendMessage(invoice); err != nil {
			h.fail(err)
			return err
		}
		session.MarkMessage(order, "")
	}
	return nil
}

func withSarama(ctx context.Context, brokers []string, commitFirst bool) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes, config.Producer.RequiredAcks = true, sarama.WaitForAll
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return err
	}
	defer producer.Close()
	group, err := sarama.NewConsumerGroup(brokers, "billing", config)
	if err != nil {
		return err
	}
	defer group.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for err == nil && ctx.Err() == nil { // each rebalance ends Consume
		err = group.Consume(ctx, []string{"orders"}, saramaHandler{producer, commitFirst, fail})
	}
	return errors.Join(err, context.Cause(ctx))
}
