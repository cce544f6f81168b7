package admin

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/adminapi"
	"millrace/node/level"
)

// ErrUnconfirmed means that a read was not made, because its result might have been stale. It may be repeated.
var ErrUnconfirmed error = &Error{
	Kind:    Timeout,
	Message: "the controller has not confirmed that the metadata is current",
	Hint:    "`millrace cluster health` shows the cause",
}

// confirmations is what a client has learned from adminapi.CallConfirmMetadata.
type confirmations struct {
	// fastest is the broker that confirmed first when all were asked, or nil.
	fastest atomic.Pointer[int32]
	// unsupported means that the cluster is Kafka, or has a broker of a release without that call.
	unsupported atomic.Bool
}

// Current returns a client whose Request, ListACLs, ListQuotas and Users see every change that was acknowledged before
// them, or fail. Otherwise any broker may respond, even one that lags or is cut off from the controller. With Kafka and
// with releases before 0.6.0, which cannot confirm their metadata, it changes nothing.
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
	known := r.k.confirmations
	if !known.unsupported.Load() {
		broker, err := r.confirmedBroker(ctx)
		if err == nil {
			return r.k.Kafka.Broker(int(broker)).RetriableRequest(ctx, q)
		}
		if !errors.Is(err, errors.ErrUnsupported) {
			return nil, err
		}
		known.unsupported.Store(true)
	}
	return r.k.Kafka.Request(ctx, q)
}

// confirmedBroker asks all brokers only if the fastest fails, so that calls do not pile up on one that lags.
func (r currentReads) confirmedBroker(ctx context.Context) (int32, error) {
	fastest := r.k.confirmations.fastest.Load()
	if fastest == nil {
		if err := r.k.checkConfirmationSupport(ctx); err != nil {
			return 0, err
		}
	}
	if r.only != nil {
		return r.k.firstToConfirm(ctx, *r.only)
	}
	if fastest != nil {
		if broker, err := r.k.firstToConfirm(ctx, *fastest); err == nil || ctx.Err() != nil {
			return broker, err
		}
	}
	brokers, err := r.k.brokerIDs(ctx)
	if err != nil {
		return 0, err
	}
	broker, err := r.k.firstToConfirm(ctx, brokers...)
	if err == nil {
		r.k.confirmations.fastest.Store(&broker)
	}
	return broker, err
}

// checkConfirmationSupport keeps the call from Kafka, which would log it as a denied request of most users.
func (k Client) checkConfirmationSupport(ctx context.Context) error {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "millrace", "1"
	a, err := q.RequestWith(ctx, k.responsive(ctx))
	if err != nil {
		return err
	}
	if level.Level(new(FeatureLevel).record(a)) < level.Eleven {
		return errors.ErrUnsupported
	}
	return nil
}

// firstToConfirm asks the brokers concurrently, and returns the first that confirms its metadata. It returns another
// error than ErrUnconfirmed only if no broker has timed out.
func (k Client) firstToConfirm(ctx context.Context, brokers ...int32) (int32, error) {
	replies := make(chan reply[int32], len(brokers))
	for _, id := range brokers {
		go func() {
			// Not cancelled with the others: that would close a connection that later requests need.
			send := k.transport(context.WithoutCancel(ctx), id)
			_, err := adminapi.CallConfirmMetadata.Invoke(send, &struct{}{})
			replies <- reply[int32]{id, err}
		}()
	}
	ctx, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	var failure error
	for range brokers {
		select {
		case r := <-replies:
			switch {
			case r.err == nil:
				return r.value, nil
			case adminapi.IsUnknown(r.err):
				return 0, errors.ErrUnsupported
			case callTimedOut(r.err):
				failure = ErrUnconfirmed
			case failure == nil:
				failure = r.err
			}
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return 0, ctx.Err()
			}
			return 0, ErrUnconfirmed
		}
	}
	return 0, cmp.Or(failure, ErrUnconfirmed)
}

func callTimedOut(err error) bool {
	e, ok := errors.AsType[*adminapi.Error](err)
	return ok && int16(e.Code) == kerr.RequestTimedOut.Code
}
