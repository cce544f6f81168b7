package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// Call makes an admin call to one broker, once. An error may come with a partial response.
func Call[Q, R any](ctx context.Context, k Client, broker int32, call adminapi.Call[Q, R], q *Q) (*R, error) {
	r, err := call.Invoke(k.transport(ctx, broker), q)
	return r, callError(err)
}

func (k Client) transport(ctx context.Context, broker int32) adminapi.Transport {
	return func(payload []byte) ([]byte, error) {
		_, response, err := k.describeLogDirsTagged(ctx, broker, []kmsg.DescribeLogDirsRequestTopic{}, payload)
		return response, err
	}
}

// callError converts a broker's error to the errors of this package. It returns other errors unchanged.
func callError(err error) error {
	e, ok := errors.AsType[*adminapi.Error](err)
	if !ok {
		return err
	}
	if adminapi.IsUnknown(e) {
		return &Error{Kind: Rejected, Message: e.Message, Hint: "it needs a current release of Millrace"}
	}
	switch code := kerr.TypedErrorForCode(int16(e.Code)); code {
	case kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed:
		return code
	case kerr.ResourceNotFound:
		return &Error{Kind: NotFound, Message: e.Error()}
	}
	return &Error{Kind: Rejected, Message: e.Error()}
}

// brokerMetadata returns the brokers and the controller, without waiting for a broker that hangs.
func (k Client) brokerMetadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{}
	a, err := q.RequestWith(ctx, k.responsive(ctx))
	if err != nil {
		return nil, fmt.Errorf("listing brokers: %w", err)
	}
	return a, nil
}

// brokerIDs returns the live brokers, sorted.
func (k Client) brokerIDs(ctx context.Context) (ids []int32, err error) {
	metadata, err := k.brokerMetadata(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range metadata.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}

// ControllerID returns a broker that takes requests for the whole cluster.
func (k Client) ControllerID(ctx context.Context) (int32, error) {
	metadata, err := k.brokerMetadata(ctx)
	if err != nil {
		return 0, err
	}
	if metadata.ControllerID < 0 || k.isDown(metadata.ControllerID) {
		for _, b := range metadata.Brokers {
			if !k.isDown(b.NodeID) {
				return b.NodeID, nil
			}
		}
	}
	return metadata.ControllerID, nil
}

// onAllBrokers runs an operation on all live brokers at once, and fails if any of them does.
func onAllBrokers[R any](ctx context.Context, k Client, do func(id int32) (R, error)) ([]R, error) {
	ids, err := k.brokerIDs(ctx)
	results, failures := make([]R, len(ids)), make([]error, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() {
			results[i], failures[i] = do(id)
			if e, ok := errors.AsType[*Error](failures[i]); ok {
				failures[i] = &Error{Kind: e.Kind, Message: fmt.Sprintf("broker %d: %s", id, e.Message), Hint: e.Hint}
			}
		})
	}
	all.Wait()
	return results, cmp.Or(err, cmp.Or(failures...))
}
