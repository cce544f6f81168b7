package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/system/ctxtime"
)

// The results of VerifyTable.
const (
	// TableMatches means that the table has exactly the committed records that the log still holds, up to the table's offsets.
	TableMatches = "matches"
	TableDiffers = "differs"
	// TableHasGaps means that the rows match, but that the table has gaps which no operator has acknowledged.
	TableHasGaps = "gaps"
	// TableInconclusive means that there are rows or records, but none that could be compared.
	TableInconclusive = "inconclusive"
	// TableStalled means that the rows match, but that the table lacks later records and is not taking them.
	TableStalled = "stalled"
	// TableHasWarnings means that the rows match, but that the table has warnings which no operator has acknowledged.
	TableHasWarnings = "warnings"
)

// A step of a verification is repeated for long enough to outlast a leader election.
const verifyAttempts, verifyPause = 10, time.Second

// TableVerification is the comparison of a table with its topic.
type TableVerification struct {
	Topic  string `json:"topic"`
	Result string `json:"result"`
	adminapi.TableComparison
	// Unchecked counts the rows whose records retention or compaction has removed.
	Unchecked int64 `json:"unchecked"`
	// Warnings say how the table may differ from its source although it matches the log.
	Warnings []string `json:"warnings,omitempty"`
	// Stalled is why a table that lacks records is not taking them.
	Stalled string `json:"stalled,omitempty"`
}

// VerifyTable has the leaders compare a table's rows with their logs. progress gets the rows read, and an upper limit.
func (k Client) VerifyTable(ctx context.Context, topic string, progress func(done, total int64)) (*TableVerification, error) {
	plan, err := k.verifyOnController(ctx, adminapi.CallTableVerifyPlan, adminapi.TableVerifyRequest{Topic: topic})
	if err != nil {
		return nil, err
	}
	var read int64
	for q := (adminapi.TableVerifyRequest{Topic: topic, Identity: plan.Identity}); ; {
		progress(read, 2*plan.Rows)
		files, err := k.verifyOnController(ctx, adminapi.CallTableVerifyFiles, q)
		if err != nil {
			return nil, err
		}
		read += files.Rows
		if q.After = files.After; q.After == "" {
			break
		}
	}
	v := &TableVerification{Topic: topic, TableComparison: plan.TableComparison, Warnings: plan.Warnings}
	if err := k.verifyPages(ctx, v, plan, func() { progress(read+v.Matched+v.Different, read+v.Rows) }); err != nil {
		return nil, tableError(err)
	}
	v.Unchecked = max(v.Rows-v.Matched-v.Different-v.Duplicates-v.Unexpected, 0)
	if v.Pending > 0 {
		if v.Stalled, err = k.tableStall(ctx, topic); err != nil {
			return nil, err
		}
	}
	v.Result = v.result()
	return v, nil
}

// tableStall returns why a table takes no records, or "" if its lag is only that of its commit interval.
func (k Client) tableStall(ctx context.Context, topic string) (string, error) {
	t, err := k.DescribeTable(ctx, topic)
	if err != nil || t.State == adminapi.TableActive || t.State == adminapi.TableStarting {
		return "", err
	}
	return fmt.Sprintf("%s: %s", t.State, t.Reason), nil
}

func (v *TableVerification) result() string {
	switch {
	case v.Differences() > 0:
		return TableDiffers
	case v.UnacceptedOffsets > 0:
		return TableHasGaps
	case v.Matched == 0 && v.Unchecked+v.Pending+v.GapOffsets+v.Expired > 0:
		return TableInconclusive
	case v.Stalled != "":
		return TableStalled
	case len(v.Warnings) > 0:
		return TableHasWarnings
	}
	return TableMatches
}

// verifyPages adds the results of all pages to v.
func (k Client) verifyPages(ctx context.Context, v *TableVerification, plan *adminapi.TableVerifyResponse, progress func()) error {
	ask := func(call verifyCall, ranges ...adminapi.TableRange) (*adminapi.TableVerifyResponse, error) {
		q := adminapi.TableVerifyRequest{Topic: v.Topic, Identity: plan.Identity, Ranges: ranges, ListKeys: plan.ListKeys}
		return retryVerifyStep(ctx, func() (*adminapi.TableVerifyResponse, error) { return k.verifyOnLeader(ctx, call, q) })
	}
	checks := map[int32]*adminapi.TableKeyCheck{}
	for _, r := range plan.Ranges {
		checks[r.Partition] = &adminapi.TableKeyCheck{Planned: r}
	}
	for rest := plan.Ranges; len(rest) > 0; {
		progress()
		page, err := ask(adminapi.CallTableVerifyPage, rest...)
		if err != nil {
			return err
		}
		v.Add(page.TableComparison)
		v.GapOffsets += page.GapOffsets
		v.UnacceptedOffsets += page.UnacceptedOffsets
		for _, keys := range page.Keys {
			checks[keys.Partition].Add(keys)
		}
		rest = page.Ranges
	}
	listKeys := func(r adminapi.TableRange) (*adminapi.TableVerifyResponse, error) {
		return ask(adminapi.CallTableVerifyKeys, r)
	}
	for _, r := range plan.Ranges {
		if err := checks[r.Partition].Finish(listKeys); err != nil {
			return err
		}
		v.Add(checks[r.Partition].Result)
	}
	return nil
}

type verifyCall = adminapi.Call[adminapi.TableVerifyRequest, adminapi.TableVerifyResponse]

func (k Client) verifyOnController(ctx context.Context, call verifyCall, q adminapi.TableVerifyRequest) (*adminapi.TableVerifyResponse, error) {
	r, err := retryVerifyStep(ctx, func() (*adminapi.TableVerifyResponse, error) {
		id, err := k.ControllerID(ctx)
		if err != nil {
			return nil, err
		}
		return k.verifyStep(ctx, id, call, q)
	})
	return r, tableError(err)
}

// verifyOnLeader sends the leader of the first range all its ranges, since they share data files. The response has what remains of q.
func (k Client) verifyOnLeader(ctx context.Context, call verifyCall, q adminapi.TableVerifyRequest) (*adminapi.TableVerifyResponse, error) {
	m, err := k.Admin.Metadata(ctx, q.Topic)
	if err == nil {
		err = m.Topics[q.Topic].Err
	}
	if err != nil {
		return nil, fmt.Errorf("finding the leaders of %s: %w", q.Topic, err)
	}
	partitions := m.Topics[q.Topic].Partitions
	first, ok := partitions[q.Ranges[0].Partition]
	if !ok || first.Leader < 0 {
		return nil, fmt.Errorf("partition %d of %s has no leader", q.Ranges[0].Partition, q.Topic)
	}
	var led, others []adminapi.TableRange
	for _, r := range q.Ranges {
		if partitions[r.Partition].Leader == first.Leader {
			led = append(led, r)
		} else {
			others = append(others, r)
		}
	}
	q.Ranges = led
	page, err := k.verifyStep(ctx, first.Leader, call, q)
	if err != nil {
		return nil, err
	}
	page.Ranges = append(page.Ranges, others...)
	slices.SortFunc(page.Ranges, func(a, b adminapi.TableRange) int { return int(a.Partition - b.Partition) })
	return page, nil
}

func (k Client) verifyStep(ctx context.Context, broker int32, call verifyCall, q adminapi.TableVerifyRequest) (*adminapi.TableVerifyResponse, error) {
	q.Token = rand.Text()
	for {
		r, err := call.Invoke(k.transport(ctx, broker), &q)
		if err != nil || !r.Running {
			return r, err
		}
	}
}

func retryVerifyStep[R any](ctx context.Context, step func() (R, error)) (r R, err error) {
	err = ctxtime.Retry{Pause: verifyPause, Attempts: verifyAttempts}.Do(ctx, func() (_ bool, err error) {
		r, err = step()
		if e, decided := errors.AsType[*adminapi.Error](err); decided {
			code := kerr.TypedErrorForCode(int16(e.Code))
			return !code.Retriable || code == kerr.UnknownTopicOrPartition, err
		}
		return err == nil, err
	})
	return r, err
}
