package admin

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// ErrUnconfirmed means that a read was not made, because its result might have been stale. It may be repeated.
var ErrUnconfirmed error = &Error{
	Kind:    Timeout,
	Message: "the controller has not confirmed that the metadata is current",
	Hint:    "`millrace cluster health` shows the cause",
}

// ErrBrokerUnconfirmed is ErrUnconfirmed for a broker that is down, slow or cut off, while others can confirm.
var ErrBrokerUnconfirmed error = &Error{
	Kind:    Timeout,
	Message: "the broker has not confirmed that its metadata is current",
	Hint:    "`millrace cluster health` shows the cause",
}

// confirmations is what a client has learned about the brokers.
type confirmations struct {
	// chosen is the result of chooseBroker when it last asked all brokers, or nil.
	chosen atomic.Pointer[int32]
	// foreign means that the cluster is not Millrace.
	foreign atomic.Bool
}

// Current returns a client whose Request, ListACLs, ListQuotas and Users see every change that was acknowledged before
// them, or fail. Otherwise any broker may respond, even one that lags or is cut off from the controller. Kafka
// cannot confirm its metadata, and is believed.
func (k Client) Current() Client {
	k.reads = currentReads{k: k}
	return k
}

// CurrentOn is Current for requests that only one broker serves.
func (k Client) CurrentOn(broker int32) Client {
	k.reads = currentReads{k: k, only: &broker}
	return k
}

// Request sends a request that reads or changes cluster metadata.
func (k Client) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return k.reads.Request(ctx, q)
}

// currentReads sends each request to a broker that has just confirmed its metadata.
type currentReads struct {
	k Client
	// only is nil if any broker will do.
	only *int32
}

func (r currentReads) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	foreign, err := r.k.isForeign(ctx)
	if err != nil {
		return nil, err
	}
	if foreign {
		return r.k.Kafka.Request(ctx, q)
	}
	broker, err := r.k.chooseBroker(ctx)
	if err == nil && r.only != nil && *r.only != broker {
		broker, err = r.k.firstToConfirm(ctx, *r.only)
		if errors.Is(err, ErrUnconfirmed) {
			err = ErrBrokerUnconfirmed
		}
	}
	if err != nil {
		return nil, err
	}
	return r.k.Kafka.Broker(int(broker)).RetriableRequest(ctx, q)
}

// isForeign keeps the admin call from Kafka, which would log it as a denied request of most users.
func (k Client) isForeign(ctx context.Context) (bool, error) {
	known := k.confirmations
	if known.foreign.Load() || known.chosen.Load() != nil {
		return known.foreign.Load(), nil
	}
	a, err := apiVersions(ctx, k.responsive(ctx))
	if err != nil {
		return false, err
	}
	_, hasLevel := supportedLevel(a)
	known.foreign.Store(!hasLevel)
	return !hasLevel, nil
}

// chooseBroker asks all brokers only if the last choice fails, so that calls do not pile up on one that lags.
func (k Client) chooseBroker(ctx context.Context) (int32, error) {
	if chosen := k.confirmations.chosen.Load(); chosen != nil {
		if broker, err := k.firstToConfirm(ctx, *chosen); err == nil || ctx.Err() != nil {
			return broker, err
		}
	}
	brokers, err := k.brokerIDs(ctx)
	if err != nil {
		return 0, err
	}
	broker, err := k.firstToConfirm(ctx, brokers...)
	if err == nil {
		k.confirmations.chosen.Store(&broker)
	}
	return broker, err
}

// firstToConfirm asks the brokers concurrently, and returns the first that confirms its metadata. It returns
// another error than ErrUnconfirmed only if no broker has timed out.
func (k Client) firstToConfirm(ctx context.Context, brokers ...int32) (int32, error) {
	limited, cancel := optionalContext(ctx)
	defer cancel()
	replies := make(chan reply[int32], len(brokers))
	for _, id := range brokers {
		go func() { replies <- reply[int32]{id, k.confirm(limited, id)} }()
	}
	var failure error
	for range brokers {
		var r reply[int32]
		select {
		case r = <-replies:
		case <-limited.Done():
			r.err = ErrUnconfirmed
		}
		switch {
		case r.err == nil:
			return r.value, nil
		case failure == nil || errors.Is(r.err, ErrUnconfirmed):
			failure = r.err
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return 0, ctx.Err()
	}
	return 0, cmp.Or(failure, ErrUnconfirmed)
}

// confirm makes the admin call, and returns ErrUnconfirmed for a timeout of the broker or of the client. The broker
// stops waiting before the deadline of ctx, so that the call does not delay the next request on its connection.
func (k Client) confirm(ctx context.Context, broker int32) error {
	deadline, _ := ctx.Deadline()
	q := &adminapi.ConfirmRequest{TimeoutMs: int32(time.Until(deadline).Milliseconds() * 4 / 5)}
	ctx, cancel := detachedContext(ctx)
	defer cancel()
	_, err := adminapi.CallConfirmMetadata.Invoke(k.transport(ctx, broker), q)
	e, refused := errors.AsType[*adminapi.Error](err)
	timedOut := refused && int16(e.Code) == kerr.RequestTimedOut.Code
	if timedOut || errors.Is(err, context.DeadlineExceeded) {
		return ErrUnconfirmed
	}
	return err
}
