package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The lists in this file have what the responding brokers coordinate, for a front end that says what is missing.

// ReachableGroups returns groups of some types, or of all, and the brokers that have listed theirs.
func (k Client) ReachableGroups(ctx context.Context, types ...string) ([]GroupSummary, []int32, error) {
	groups, responded, err := listEach(ctx, k, func(ctx context.Context, id int32) ([]GroupSummary, error) {
		q := kmsg.NewPtrListGroupsRequest()
		q.TypesFilter = types
		a, err := q.RequestWith(ctx, k.toBroker(id))
		if err != nil {
			return nil, err
		}
		return listedGroups(a, id), kerr.ErrorForCode(a.ErrorCode)
	})
	slices.SortFunc(groups, compareGroups)
	// Both brokers may list a group whose coordinator moves meanwhile.
	return slices.CompactFunc(groups, func(a, b GroupSummary) bool { return a.Group == b.Group }), responded, err
}

// ReachableTransactions returns the transactions in some states, and the brokers that have described theirs.
func (k Client) ReachableTransactions(ctx context.Context, states ...string) ([]Transaction, []int32, error) {
	return listEach(ctx, k, func(ctx context.Context, id int32) ([]Transaction, error) {
		q := kmsg.NewPtrListTransactionsRequest()
		q.StateFilters = states
		a, err := q.RequestWith(ctx, k.toBroker(id))
		if err == nil {
			err = kerr.ErrorForCode(a.ErrorCode)
		}
		if err != nil || len(a.TransactionStates) == 0 {
			return nil, err
		}
		var ids []string
		for _, t := range a.TransactionStates {
			ids = append(ids, t.TransactionalID)
		}
		return k.DescribeTransactions(ctx, true, ids...)
	})
}

// listEach joins the lists of the live brokers that return one.
func listEach[T any](
	ctx context.Context, k Client, list func(context.Context, int32) ([]T, error),
) (all []T, responded []int32, err error) {
	brokers, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, nil, err
	}
	replies := askEach(ctx, brokers, list)
	for _, id := range brokers {
		if r := replies[id]; r.err == nil {
			all, responded = append(all, r.value...), append(responded, id)
		}
	}
	return all, responded, nil
}
