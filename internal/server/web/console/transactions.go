package console

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

type transactionRow struct {
	admin.Transaction
	Holds, Ends string `json:"-"`
}

func showTransactions(q *request, k admin.Client) (*page, error) {
	coordinators := q.coordinatorsOf(transactionsTopic)
	open, responded, err := k.ReachableTransactions(q.ctx, "Ongoing", "PrepareCommit", "PrepareAbort")
	if err != nil {
		return nil, err
	}
	open = slices.DeleteFunc(open, func(t admin.Transaction) bool { return t.OpenSeconds == nil })
	slices.SortFunc(open, func(a, b admin.Transaction) int { return cmp.Compare(*b.OpenSeconds, *a.OpenSeconds) })
	open, l := paginate(q, "transactions", open, nil, nil)
	l.Partial, l.Unknown = !q.seesAll(access.TransactionalID), coordinators.missing(responded)
	rows := make([]transactionRow, len(open))
	for i, t := range open {
		rows[i] = transactionRow{t, human.Partitions(t.Partitions), t.Outlook()}
	}
	blocked, unexplained := q.blockedPartitions(k, l.Unknown == "")
	return brokersPage("Transactions", "transactions", struct {
		Transactions []transactionRow         `json:"transactions"`
		Blocked      []admin.BlockedPartition `json:"blocked"`
		Unexplained  []string                 `json:"unexplainedTopics,omitempty"`
		List         *listing                 `json:"list"`
	}{rows, blocked, unexplained, l}), nil
}

// blockedPartitions returns where open transactions block consumers, and the topics for which only the fact is known.
// It explains none unless all coordinators are available, since the transaction of a missing one seems to hang.
func (q *request) blockedPartitions(
	k admin.Client, available bool,
) (all []admin.BlockedPartition, unexplained []string) {
	all = []admin.BlockedPartition{}
	for _, topic := range k.Activity(q.ctx, adminapi.ActivityQuery{Load: true}).BlockedTopics() {
		if len(all) >= pageRows || !q.user.Allowed(access.Read, access.Topic, topic) {
			continue
		}
		if available {
			if some, err := k.BlockedPartitions(q.ctx, topic, nil); err == nil {
				all = append(all, some...)
				continue
			}
		}
		unexplained = append(unexplained, topic)
	}
	return all[:min(len(all), pageRows)], unexplained
}
