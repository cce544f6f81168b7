package recordapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
	"millrace/internal/client/recopy"
	"millrace/internal/server/web/memory"
)

const (
	// maxKeyBytes limits the memory for the keys of the topic that one request compares with.
	maxKeyBytes = 32 << 20
	// An upload holds back up to undecidedBytes of lines that later ones may make harmless, for up to undecidedTime.
	// It waits undecidedPatience for the next line.
	undecidedBytes    = 8 << 20
	undecidedTime     = 10 * time.Second
	undecidedPatience = sizedPatience

	wayOut = "; without the field offset, a line is written unchecked"
)

// copyGuard refuses the lines of a page that would replace newer values, or that retention would delete at once
// (decision 112). A line is one of a page if it has an offset and a timestamp. No other line is refused, and a request
// without such lines costs nothing.
type copyGuard struct {
	// ages is nil until the first line of a page. newer is nil unless records replace the earlier ones of their keys.
	ages  *recopy.Ages
	newer *recopy.NewerValues
	// failure is why no line with a key can be compared.
	failure error
	// keys covers keyBytes of newer.
	keys     memory.Hold
	keyBytes int
	giveBack func()

	// held are the items since the last release, and heldBytes their size.
	held      []*item
	heldBytes int
	// older are those among them that are older than their key's value, and waiting the expired ones by partition.
	older   []*item
	waiting map[int32][]*item
}

// beginGuard reads the topic's policy. The guard has a client of its own, since its fetches would delay the user's
// other requests.
func (w *writer) beginGuard() error {
	kafka, giveBack, err := w.clients.take(w.user)
	if err != nil {
		return err
	}
	g, k := &w.guard, admin.NewClient(kafka, produceTimeout)
	policy := recopy.ReadPolicy(w.Context(), k, w.topic)
	if policy.Err != nil {
		giveBack()
		return policy.Err
	}
	g.giveBack, g.keys, g.waiting = giveBack, w.user.Memory().NewHold(), map[int32][]*item{}
	g.ages, g.newer = recopy.NewExpiry(k, policy, time.Now()).NewAges(), recopy.NewNewerValues(k, policy)
	if g.newer != nil {
		g.newer.Reserve = func(bytes int) bool {
			allowed := bytes <= maxKeyBytes && g.keys.Keep(bytes)
			if allowed {
				g.keyBytes = bytes
			}
			return allowed
		}
	}
	return nil
}

func (g *copyGuard) close() {
	if g.giveBack != nil {
		g.giveBack()
	}
}

// unchecked is the error of a line for which the guard has failed.
func unchecked(cause error) error {
	if _, denied := errors.AsType[*recopy.UnreadableError](cause); denied {
		return refuse(http.StatusForbidden, "%v%s", cause, wayOut)
	}
	return refuse(http.StatusServiceUnavailable, "it cannot be checked: %v%s", cause, wayOut)
}

// judge takes the next items of the request. They are held until release.
func (w *writer) judge(items []*item) {
	g := &w.guard
	g.held = append(g.held, items...)
	if g.ages == nil && !slices.ContainsFunc(items, (*item).isCopy) {
		return
	}
	var failure error
	if g.ages == nil {
		failure = w.beginGuard()
	} else {
		g.ages.Advance(time.Now())
	}
	if g.newer != nil && g.failure == nil {
		g.failure = w.readKeys(items)
	}
	for _, it := range items {
		g.heldBytes += it.size() + memory.RecordBytes
		if failure != nil && it.isCopy() {
			it.err = unchecked(failure)
		}
		if it.err == nil && g.newer != nil {
			w.compare(it)
		}
		if it.err == nil && g.ages != nil {
			w.checkAge(it)
		}
	}
}

// readKeys reads as much of the topic as the oldest of some items needs, so that a copy in pages does not read all of
// it for each.
func (w *writer) readKeys(items []*item) error {
	g := &w.guard
	if g.keyBytes > 0 {
		g.keys.Keep(g.keyBytes) // it shows that the request is not idle
	}
	var oldest time.Time
	for _, it := range items {
		if it.isCopy() && it.record.Key != nil && (oldest.IsZero() || it.record.Timestamp.Before(oldest)) {
			oldest = it.record.Timestamp
		}
	}
	if oldest.IsZero() || g.newer.Covers(oldest) {
		return nil
	}
	reading := w.user.Memory().NewHold()
	defer reading.Release()
	if err := reading.Grow(logread.ReadBytes); err != nil {
		return err
	}
	return g.newer.Prepare(w.Context(), oldest)
}

func (w *writer) compare(it *item) {
	g := &w.guard
	switch {
	case it.record.Key == nil:
	case !it.isCopy():
		_ = g.newer.Add(w.Context(), it.record, time.Time{}) // a new write needs no read, so it cannot fail
	case g.failure != nil:
		it.err = unchecked(g.failure)
	default:
		if err := g.newer.Add(w.Context(), it.record, it.record.Timestamp); err != nil {
			it.err = refuse(http.StatusConflict, "%v within the broker's memory%s", err, wayOut)
		} else if g.newer.ReplacesKeyOf(it.record) {
			g.older, it.older = append(g.older, it), true
		}
	}
}

func (w *writer) checkAge(it *item) {
	g := &w.guard
	expired := g.ages.HasExpired(it.record.Timestamp)
	unknownPartition := checkPartition(w.metadata, it.record.Partition) != nil // the write refuses that
	if unknownPartition || (expired && !it.isCopy()) {
		return
	}
	step, err := g.ages.Add(w.Context(), it.record)
	if err != nil {
		it.err = unchecked(err)
		return
	}
	it.newBatch = step.NewBatch
	if expired {
		g.waiting[step.Partition] = append(g.waiting[step.Partition], it)
	}
	if step.Lost {
		g.refuseExpired(step.Partition)
	}
	if !g.ages.IsWaitingIn(step.Partition) {
		delete(g.waiting, step.Partition)
	}
}

func (g *copyGuard) refuseExpired(partition int32) {
	refusal := refuse(http.StatusConflict, "%s%s", g.ages.Risk(), wayOut)
	for _, it := range g.waiting[partition] {
		it.err = cmp.Or(it.err, refusal)
	}
	delete(g.waiting, partition)
}

// awaitsLines reports whether some held items would be refused unless later ones make up for them, and may wait.
func (g *copyGuard) awaitsLines() bool {
	if g.ages == nil || g.heldBytes >= undecidedBytes {
		return false
	}
	return g.ages.IsWaiting() || (g.newer != nil && g.newer.Replaces())
}

// release returns the held items, with an error for each that does harm if the request ends here.
func (g *copyGuard) release() []*item {
	for _, it := range g.older {
		if g.newer.ReplacesKeyOf(it.record) {
			it.err = errReplacesNewer
		}
	}
	for _, it := range g.older {
		g.newer.Withdraw(it.record)
	}
	for partition := range g.waiting {
		g.refuseExpired(partition)
	}
	if g.ages != nil {
		g.ages.Withdraw()
	}
	items := g.held
	g.held, g.heldBytes, g.older = nil, 0, nil
	return items
}

// writeGuarded is write for released items. It begins a batch where the guard needs one.
func (w *writer) writeGuarded(items []*item) (healthy bool) {
	w.refuseUnrepaired(items)
	defer w.reportReplaced(items)
	for rest := items; len(rest) > 0; {
		end := 1 + slices.IndexFunc(rest[1:], func(it *item) bool { return it.newBatch })
		if end == 0 {
			end = len(rest)
		}
		if !w.write(rest[:end]) {
			stopped := refuse(http.StatusServiceUnavailable, "it was not written, after the failure of an earlier record")
			for _, it := range rest[end:] {
				it.err = cmp.Or(it.err, stopped)
			}
			return false
		}
		rest = rest[end:]
	}
	w.verifyAges(items)
	return true
}

// verifyUpload fails if retention has deleted an expired line while the upload went on.
func (w *writer) verifyUpload() error {
	if w.guard.ages == nil {
		return nil
	}
	if err := w.guard.ages.VerifyAgain(w.Context()); err != nil {
		return refuse(http.StatusConflict, "%v", err)
	}
	return nil
}

// verifyAges fails the expired items of a page that were written, if retention has already deleted one.
func (w *writer) verifyAges(items []*item) {
	ages := w.guard.ages
	if ages == nil {
		return
	}
	var expired []*item
	for _, it := range items {
		if it.isCopy() && ages.HasExpired(it.record.Timestamp) {
			ages.NoteWritten(it.record.Partition, it.record.Offset, it.record.Timestamp)
			expired = append(expired, it)
		}
	}
	if err := ages.Verify(w.Context()); err != nil {
		_ = failAll(expired, refuse(http.StatusConflict, "%v", err))
	}
}
