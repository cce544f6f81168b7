package admin

import (
	"context"
	"fmt"

	"millrace/internal/api/adminapi"
)

// AccessInfo returns the first response of a broker that discloses who the client is and how it authorizes. The result
// is empty if none does, like Kafka.
func (k Client) AccessInfo(ctx context.Context, q adminapi.AccessQuery) (*adminapi.AccessInfo, error) {
	ids, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	// All are asked at once, so that a broker which hangs delays nothing.
	results := make(chan reply[*adminapi.AccessInfo], len(ids))
	for _, id := range ids {
		go func() {
			// The request outlives the call, since its cancellation would close a connection that later requests need.
			detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(k.timeout, optionalTimeout))
			defer cancel()
			info, err := adminapi.CallAccessInfo.Invoke(k.transport(detached, id), &q)
			results <- reply[*adminapi.AccessInfo]{info, err}
		}()
	}
	undisclosed := false
	var waited <-chan struct{}
	for range ids {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-waited:
			return &adminapi.AccessInfo{}, nil
		case r := <-results:
			if r.err == nil {
				return r.value, nil
			}
			if !adminapi.IsUnknown(r.err) {
				err = r.err
			} else if !undisclosed { // during an upgrade another broker may know the call
				limited, cancel := optionalContext(ctx)
				defer cancel()
				undisclosed, waited = true, limited.Done()
			}
		}
	}
	if err != nil && !undisclosed {
		return nil, fmt.Errorf("reading the authorizer's settings: %w", callError(err))
	}
	return &adminapi.AccessInfo{}, nil
}

// OpenConnections returns the number of a broker's client connections, if it discloses that.
func (k Client) OpenConnections(ctx context.Context, broker int32) (open int64, known bool) {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	info, err := Call(ctx, k, broker, adminapi.CallAccessInfo, &adminapi.AccessQuery{})
	if err != nil || info.Settings == nil {
		return 0, false
	}
	return info.Settings.Connections, true
}

// OtherUsers returns the users in the brokers' properties, and whether only those and the stored ones can
// authenticate. Brokers that do not respond, or do not disclose it, are taken to be set up like the others.
func (k Client) OtherUsers(ctx context.Context) (names []string, complete bool) {
	ids, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, false
	}
	disclosed, admitsAny := false, false
	for _, r := range askEach(ctx, ids, func(ctx context.Context, id int32) (*adminapi.AccessInfo, error) {
		return Call(ctx, k, id, adminapi.CallAccessInfo, &adminapi.AccessQuery{})
	}) {
		if r.err == nil && r.value.Settings != nil && r.value.Settings.OtherUsers != nil {
			other := r.value.Settings.OtherUsers
			names, disclosed, admitsAny = append(names, other.Names...), true, admitsAny || other.Any
		}
	}
	return names, disclosed && !admitsAny
}
