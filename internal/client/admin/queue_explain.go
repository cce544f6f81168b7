package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// QueueExplanation is the state of a share group in one partition, or that of one record.
type QueueExplanation struct {
	Group  string `json:"group"`
	Offset *int64 `json:"offset,omitempty"`
	adminapi.QueueStatus
	// Transaction is the open transaction that blocks the group, and Letter the dead letter of the record at Offset.
	Transaction *BlockedPartition `json:"transaction,omitempty"`
	Letter      *FoundLetter      `json:"letter,omitempty"`
	// Skipped is set if the group gets no record at Offset, because of a transaction.
	Skipped string `json:"skipped,omitempty"`
	// Text says the same in sentences. The first is the summary.
	Text []string `json:"text"`
}

// ExplainQueue explains the unfinished records of a share group in a partition, or the record at offset if that is not nil.
func (k Client) ExplainQueue(ctx context.Context, group, topic string, partition int32, offset *int64) (*QueueExplanation, error) {
	switch kind, err := k.GroupType(ctx, group); {
	case err != nil:
		return nil, err
	case kind == "":
		return nil, noShareGroup(group)
	case kind != "share":
		return nil, NotShareGroup(group, kind)
	}
	r, err := k.askQueue(ctx, &adminapi.QueueQuery{Group: []byte(group), Topic: topic, Partition: partition, Explain: true, Offset: offset})
	if err != nil {
		return nil, err
	}
	if len(r.Statuses) != 1 {
		return nil, errors.New("the broker's response omits the partition")
	}
	e := &QueueExplanation{Group: group, Offset: offset, QueueStatus: r.Statuses[0]}
	if blocked := k.queueTransactions(ctx, r.Statuses); len(blocked) > 0 {
		e.Transaction = &blocked[0]
	}
	e.Skipped = k.findSkipped(ctx, e)
	if e.mayHaveLetter() && !e.LettersHidden {
		e.Letter = k.findLetter(ctx, e)
	}
	e.Text = e.sentences()
	return e, nil
}

func (e *QueueExplanation) sentences() []string {
	head := fmt.Sprintf("%s-%d of group %s: ", e.Topic, e.Partition, human.Printable(e.Group))
	if !e.Open && e.Blocked != "" {
		return []string{head + e.Blocked}
	}
	var transaction []string
	if e.Transaction != nil {
		transaction = e.Transaction.Text
	}
	if !e.Open {
		head += "no member has fetched from this partition; share.auto.offset.reset decides where the first one starts"
		return append([]string{head}, transaction...)
	}
	text := []string{head + e.summary()}
	if e.Locked >= e.MaxLocks {
		text = append(text, fmt.Sprintf("nothing more is delivered until a lock ends: share.partition.max.record.locks is %d", e.MaxLocks))
	}
	if e.Blocked != "" {
		text = append(text, e.Blocked)
	}
	if e.Paused {
		text = append(text, "deliveries are paused while the partition's leadership moves")
	}
	if e.Offset != nil {
		text = append(text, fmt.Sprintf("offset %d: %s", *e.Offset, e.offsetState(*e.Offset)))
		if e.mayHaveLetter() {
			text = append(text, e.letterSentence())
		}
		return append(text, transaction...)
	}
	text = append(text, transaction...)
	if e.Unchecked > 0 && e.Order == nil {
		const unchecked = "the timestamps from offset %d on are not read yet; those records count as available"
		text = append(text, fmt.Sprintf(unchecked, e.End-e.Unchecked))
	}
	text = append(text, e.keySentences()...)
	for i := range e.Ranges {
		r := &e.Ranges[i]
		offsets := fmt.Sprint("offset ", r.First)
		if r.Last > r.First {
			offsets = fmt.Sprintf("offsets %d to %d", r.First, r.Last)
		}
		text = append(text, offsets+": "+e.rangeState(r))
	}
	if e.MoreRanges > 0 {
		text = append(text, "and "+human.Count(e.MoreRanges, "more range")+"; name an offset to see its state")
	}
	return text
}

func (e *QueueExplanation) summary() string {
	available, others := e.Lag-e.Locked-e.Delayed-e.Letters-e.BehindTransaction, ""
	if e.Order != nil {
		available -= e.BehindKey
		others = fmt.Sprintf(", %d waiting for their key", e.BehindKey)
	}
	if e.BehindTransaction > 0 {
		others += fmt.Sprintf(", %d blocked by an open transaction", e.BehindTransaction)
	}
	return fmt.Sprintf("%s from offset %d on: %d available, %d locked, %d delayed, %d waiting for a dead letter%s",
		human.Count(int(e.Lag), "unfinished record"), e.Start,
		max(available, 0), e.Locked, e.Delayed, e.Letters, others)
}

// keySentences names the keys with the most waiting records.
func (e *QueueExplanation) keySentences() (text []string) {
	if e.Order == nil {
		return nil
	}
	for _, k := range e.Order.Keys {
		text = append(text, fmt.Sprintf("%s: %s waiting behind offset %d", keyText(k.QueueKeyName, "a key"), human.Count(int(k.Waiting), "record"), k.First))
	}
	if e.Order.KeysHidden && len(text) > 0 {
		text = append(text, "keys are shown only with READ on the topic")
	}
	if e.Order.KeysKnown < e.End {
		text = append(text, fmt.Sprintf("the keys from offset %d on are not read yet; those records count as available", e.Order.KeysKnown))
	}
	return text
}

// keyText quotes a key, which may be binary. It returns otherwise if the broker has not given it.
func keyText(k adminapi.QueueKeyName, otherwise string) string {
	quoted := strings.ReplaceAll(fmt.Sprintf("%q", k.Key), "`", `\x60`) // backquotes mark commands
	switch {
	case k.Key == nil:
		return otherwise
	case k.KeyTruncated:
		return "key " + quoted + "..."
	}
	return "key " + quoted
}

// keyWaitText says what the first record of a range waits for.
func keyWaitText(r *adminapi.QueueRange) string {
	w := r.BehindKey
	key := keyText(w.QueueKeyName, "its key")
	text := fmt.Sprintf("waits for offset %d, the record before it with %s", w.Before, key)
	if w.Before > r.First {
		text = fmt.Sprintf("waits for the lock of offset %d, a later record with %s", w.Before, key)
	} else if w.Current != w.Before {
		text += fmt.Sprintf("; the key is at offset %d", w.Current)
	}
	if r.Last > r.First {
		return "each waits for its key; the first " + text
	}
	return text
}

// keyUnread reports whether the leader of an ordered queue has yet to read the key of a record.
func (e *QueueExplanation) keyUnread(offset int64) bool {
	return e.Order != nil && offset >= e.Order.KeysKnown && offset < e.End
}

func (e *QueueExplanation) offsetState(offset int64) string {
	const unread = "; the leader has not read its key yet, so it may have to wait for an earlier record"
	switch {
	case e.Skipped != "":
		return e.skippedState()
	case len(e.Ranges) > 0 && e.Ranges[0].State == "available" && e.keyUnread(offset):
		return e.rangeState(&e.Ranges[0]) + unread
	case len(e.Ranges) > 0:
		return e.rangeState(&e.Ranges[0])
	case offset < e.LogStart:
		return fmt.Sprintf("removed from the log, which starts at offset %d", e.LogStart)
	case offset < e.Start && e.Letter != nil:
		return "was given up, and is below the start offset"
	case offset < e.Start:
		return "below the start offset: accepted, given up, or older than the group; the broker no longer knows which"
	case e.keyUnread(offset):
		return "not delivered yet" + unread
	case offset < e.End:
		return "available, not delivered yet"
	case offset-e.End < e.BehindTransaction:
		return fmt.Sprintf("blocked by an open transaction, which begins at offset %d", e.End)
	case e.Committed:
		return fmt.Sprintf("not written yet, or behind an open transaction: the last stable offset is %d", e.End)
	}
	return fmt.Sprintf("not written yet: the partition ends at offset %d", e.End)
}

// causeDescription explains a adminapi.QueueRange.Cause.
func causeDescription(cause string) string {
	return map[string]string{
		"released": "released by its consumer", "expired": "its lock ended without an acknowledgement", "rejected": "rejected by its consumer",
		"exhausted": "it reached the delivery limit", "gap": "the log has no record there", "aborted": "its transaction was aborted",
	}[cause]
}

func (e *QueueExplanation) rangeState(r *adminapi.QueueRange) string {
	seconds := func(ms int64) string { return human.Seconds(float64(ms) / 1000) }
	parts := []string{r.State}
	switch {
	case r.Holder != nil:
		by := "member " + human.Printable(r.Holder.Member)
		if r.Holder.Host != "" {
			by = fmt.Sprintf("%s at %s (%s)", human.Printable(cmp.Or(r.Holder.Client, "a client")), human.Printable(r.Holder.Host), by)
		}
		held := "for " + seconds(r.HeldMs)
		if r.Inherited {
			held = "since before the leader changed"
		}
		parts = []string{"locked by " + by + " " + held, "the lock expires in " + seconds(r.LockLeftMs)}
	case r.BehindKey != nil:
		parts = []string{keyWaitText(r)}
	case r.DueInMs > 0 && r.ByTimestamp:
		parts = []string{"due in " + seconds(r.DueInMs) + ", at its timestamp"}
	case r.DueInMs > 0 && r.ChosenMs > 0:
		parts = []string{"due in " + seconds(r.DueInMs) + ", after the delay that its worker chose"}
	case r.DueInMs > 0:
		parts = []string{"due in " + seconds(r.DueInMs) + ", after its back-off"}
	case r.State == "acknowledged":
		parts = []string{"accepted"}
	case r.State == "archiving":
		parts = []string{"given up"}
	}
	if r.Deliveries > 0 {
		parts = append(parts, fmt.Sprintf("delivered %d of at most %d times", r.Deliveries, e.DeliveryLimit))
	}
	if cause := causeDescription(r.Cause); cause != "" {
		parts = append(parts, cause)
	}
	if r.State == "archiving" && e.LetterReason == "" {
		parts = append(parts, "its dead letter is being written")
	} else if r.State == "archiving" {
		parts = append(parts, "its dead letter has waited for "+seconds(max(time.Since(e.LetterSince).Milliseconds(), 0))+": "+e.LetterReason)
	}
	return strings.Join(parts, "; ")
}
