package transactions

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// transactionStates are Kafka's state names. Dead and PrepareEpochFence never occur here.
var transactionStates = []string{txn.Empty.String(), txn.Ongoing.String(), txn.PrepareCommit.String(), txn.PrepareAbort.String(),
	txn.CompleteCommit.String(), txn.CompleteAbort.String(), "Dead", "PrepareEpochFence"}

// longestPattern limits the length of a transactional id pattern.
const longestPattern = 1000

// transactionFilter holds the filters of ListTransactions.
type transactionFilter struct {
	*wire.ListTransactionsRequest
	pattern *regexp.Regexp
	now     int64
}

func newTransactionFilter(q *wire.ListTransactionsRequest, now int64) (*transactionFilter, wire.ErrorCode) {
	f := &transactionFilter{ListTransactionsRequest: q, now: now}
	if q.TransactionalIdPattern == nil || *q.TransactionalIdPattern == "" {
		return f, wire.ErrNone
	}
	if len(*q.TransactionalIdPattern) > longestPattern {
		return nil, wire.ErrInvalidRegularExpression
	}
	var err error
	if f.pattern, err = regexp.Compile(`\A(?:` + *q.TransactionalIdPattern + `)\z`); err != nil {
		return nil, wire.ErrInvalidRegularExpression
	}
	return f, wire.ErrNone
}

func (f *transactionFilter) wants(t *txn.Transaction) bool {
	return (len(f.ProducerIdFilters) == 0 || slices.Contains(f.ProducerIdFilters, t.ProducerID)) &&
		(len(f.StateFilters) == 0 || slices.Contains(f.StateFilters, t.State.String())) &&
		(f.DurationFilter < 0 || f.now-t.StartedMillis > f.DurationFilter) &&
		(f.pattern == nil || f.pattern.MatchString(t.ID))
}

// listTransactions lists the transactional ids that this broker coordinates, as listGroups does groups.
//
// Versions: 1 filters by how long a transaction is open; 2 by a regular expression.
func (s *Service) listTransactions(c *core.Request, q *wire.ListTransactionsRequest) wire.Message {
	a := wire.NewListTransactionsResponse()
	for _, name := range q.StateFilters {
		if !slices.Contains(transactionStates, name) {
			a.UnknownStateFilters = append(a.UnknownStateFilters, name)
		}
	}
	filter, code := newTransactionFilter(q, s.broker.Host.Clock.Wall().UnixMilli())
	if code != wire.ErrNone {
		a.ErrorCode = code
		return a
	}
	deadline := c.Now().Add(coordinatorTimeout)
	now := s.coordinators.Current()
	answers, code := core.AskLocalCoordinators[txn.Request, txn.Response](c, now, &txn.ListRequest{Wanted: filter.wants}, deadline)
	a.ErrorCode = code
	for i, f := range answers {
		if f == nil {
			continue // another broker lists them
		}
		listed, ok := core.Await(c, f, deadline)
		switch {
		case !ok:
			a.ErrorCode = wire.ErrCoordinatorNotAvailable
		case listed.Error == wire.ErrNotCoordinator:
			a.ErrorCode = cmp.Or(a.ErrorCode, s.broker.LoadError(now.Topic(), i))
		case listed.Error != wire.ErrNone:
			a.ErrorCode = listed.Error
		}
		for _, t := range listed.Found {
			if !c.Allowed(core.OnTransactionalID(access.Describe, t.ID)) {
				continue
			}
			a.TransactionStates = append(a.TransactionStates, wire.ListTransactionsResponseTransactionState{
				TransactionalId: t.ID, ProducerId: t.ProducerID, TransactionState: t.State.String(),
			})
		}
	}
	if a.ErrorCode != wire.ErrNone {
		a.TransactionStates = nil
	}
	slices.SortFunc(a.TransactionStates, func(x, y wire.ListTransactionsResponseTransactionState) int {
		return strings.Compare(x.TransactionalId, y.TransactionalId)
	})
	return a
}
