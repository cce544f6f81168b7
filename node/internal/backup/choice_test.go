package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/node/internal/buckets"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// written returns the history of a log in which the leaderships, one letter each, have written 100 offsets in turn. A
// question mark is one that is not recorded.
func written(leaders string) history.History {
	var spans []history.Span
	for i, letter := range leaders {
		id := history.ID(letter)
		if letter == '?' {
			id = history.NoID
		}
		spans = history.Extend(spans, []history.Span{{ID: id, Start: int64(100 * i)}})
	}
	return history.Of(spans, int64(100*len(leaders)))
}

// The claims of a cluster, its second one after `remote claim`, and that of a cluster that was restored from it.
var (
	firstClaim    = buckets.Claim{Number: 1, Cluster: "prod", Token: "p"}
	secondClaim   = buckets.Claim{Number: 2, Cluster: "prod", Token: "p"}
	restoredClaim = buckets.Claim{Number: 3, Cluster: "new", Token: "n"}
)

// logOf returns a log with one extent for each leadership.
func logOf(c buckets.Claim, leaders string, f fit) *tieredLog {
	l := &tieredLog{Claim: c, history: written(leaders), fit: f}
	for i, letter := range leaders {
		u := remote.Upload{Start: int64(100 * i), Nonce: uint64(letter)}
		l.extents = append(l.extents, &candidate{Extent: remote.Extent{Upload: u, End: u.Start + 100}})
	}
	return l
}

func TestChooseLog(t *testing.T) {
	disputed := planOptions{Disputed: buckets.History{firstClaim}}
	for _, c := range []struct {
		name    string
		options planOptions
		logs    []*tieredLog
		// chosen is an index of logs, or -1. omitted has the first and last offset of each omission, and whether it is a loss.
		chosen  int
		omitted string
	}{
		{"one owner", planOptions{}, []*tieredLog{logOf(firstClaim, "abc", fitContinues)}, 0, ""},
		{"a successor has added nothing", planOptions{},
			[]*tieredLog{logOf(firstClaim, "abc", fitContinues), logOf(restoredClaim, "ab", fitContinues)}, 0, ""},
		{"a successor has added records", planOptions{},
			[]*tieredLog{logOf(firstClaim, "abc", fitContinues), logOf(restoredClaim, "abcd", fitContinues)}, 1, ""},
		{"a copy has uploaded before the claim", disputed,
			[]*tieredLog{logOf(firstClaim, "abx", fitContinues), logOf(secondClaim, "abcd", fitContinues)}, 1, "200-299 false"},
		{"the backup is the copy's", disputed,
			[]*tieredLog{logOf(firstClaim, "ab", fitContinues), logOf(secondClaim, "acd", fitDiffers)}, 0, "100-299 true"},
		{"a failback has truncated the backup's records", planOptions{}, []*tieredLog{logOf(firstClaim, "ac", fitDiffers)}, -1, "100-199 true"},
		{"another history was replaced later", planOptions{},
			[]*tieredLog{logOf(secondClaim, "ax", fitDiffers), logOf(restoredClaim, "abc", fitContinues)}, 1, "100-199 false"},
		{"only a copy may have tiered it", disputed, []*tieredLog{logOf(firstClaim, "abx", fitContinues)}, -1, "200-299 true"},
		{"the same, for one topic", planOptions{Disputed: disputed.Disputed, AcceptDisputed: true},
			[]*tieredLog{logOf(firstClaim, "abx", fitContinues)}, 0, ""},
		{"unknown", planOptions{}, []*tieredLog{logOf(firstClaim, "???", fitUnknown)}, -1, "0-299 true"},
		{"unknown, and accepted", planOptions{AcceptUnknown: true}, []*tieredLog{logOf(firstClaim, "???", fitUnknown)}, 0, ""},
	} {
		p := &planner{planOptions: c.options, job: &partitionJob{Stored: storedPartition{End: 200, History: written("ab")}}}
		chosen := slices.Index(c.logs, p.chooseLog(c.logs))
		var omitted []string
		for _, o := range p.Omitted {
			words := strings.Fields(o.Text)
			omitted = append(omitted, fmt.Sprintf("%s-%s %t", words[1], words[3], o.Loss))
		}
		if got := strings.Join(omitted, ", "); chosen != c.chosen || got != c.omitted {
			t.Errorf("%s: got log %d and the omissions %q, want %d and %q", c.name, chosen, got, c.chosen, c.omitted)
		}
	}
}

func TestCompareWithBackup(t *testing.T) {
	// afterGap is a log whose extents below an offset have expired.
	afterGap := func(leaders string, extents int) *tieredLog {
		l := logOf(firstClaim, leaders, 0)
		l.extents = l.extents[extents:]
		return l
	}
	for _, c := range []struct {
		name, saved string
		log         *tieredLog
		want        fit
	}{
		{"a descendant", "ab", afterGap("abcd", 3), fitContinues},
		{"an ancestor", "ab", afterGap("a", 0), fitContinues},
		{"diverged, and longer", "ab", afterGap("axy", 2), fitDiffers},
		{"diverged, and no longer", "abc", afterGap("ax", 0), fitDiffers},
		{"unrelated", "ab", afterGap("xyz", 0), fitDiffers},
		{"unrecorded, with the backup's last extent", "??", afterGap("???", 1), fitContinues},
		{"unrecorded, without common records", "??", afterGap("???", 2), fitUnknown},
		{"recorded only after the backup", "??", afterGap("??c", 2), fitUnknown},
	} {
		saved := logOf(firstClaim, c.saved, 0)
		stored := storedPartition{End: saved.history.End, History: recordedOnly(saved.history)}
		p := &planner{job: &partitionJob{Stored: stored}, saved: saved.extents}
		if got, err := p.compareWithBackup(c.log); got != c.want || err != nil {
			t.Errorf("%s: got %d and %v, want %d", c.name, got, err, c.want)
		}
	}
}

func TestFitOfExpired(t *testing.T) {
	tag := uint64(firstClaim.Tag()) << 40
	for _, c := range []struct {
		name, extent, log, saved string
		upload                   remote.Upload
		want                     fit
	}{
		{"an ancestor of the log", "ab", "abc", "a", remote.Upload{}, fitContinues},
		{"truncated by a failback", "ax", "abc", "a", remote.Upload{Nonce: tag}, fitDiffers},
		{"all has expired", "ab", "", "a", remote.Upload{Nonce: tag}, fitContinues},
		{"all has expired, and it is another cluster's", "ab", "", "a", remote.Upload{}, fitDiffers},
		{"all has expired, and it contradicts the backup", "xy", "", "a", remote.Upload{Nonce: tag}, fitDiffers},
		{"unrecorded, by the list's leader", "??", "???", "?", remote.Upload{Nonce: tag, Epoch: 5}, fitContinues},
		{"unrecorded, by an earlier leader", "??", "???", "?", remote.Upload{Nonce: tag, Epoch: 4}, fitUnknown},
	} {
		l := &tieredLog{Claim: firstClaim, LeaderEpoch: 5, history: written(c.log)}
		e := &candidate{Extent: remote.Extent{Upload: c.upload, End: 200}, index: &remote.Index{History: written(c.extent)}}
		if got := l.fitOfExpired(e, written(c.saved)); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestCheckOwnersBackup(t *testing.T) {
	reclaimed := buckets.History{firstClaim, secondClaim}
	takenBack := buckets.History{firstClaim, restoredClaim, {Number: 4, Cluster: "prod", Token: "p"}}
	for _, c := range []struct {
		name      string
		m         manifest
		claims    buckets.History
		announced int32
		want      string
	}{
		{"the heartbeat lags", manifest{Cluster: "prod", Claim: firstClaim}, reclaimed[:1], 1, ""},
		{"made by a copy", manifest{Cluster: "prod", Claim: firstClaim}, reclaimed, 1, "`--backup 1 --newer` restores the last owner's"},
		{"made by a copy, into a bucket of its own", manifest{Cluster: "prod", OwnBucket: true}, reclaimed, 1, "no record"},
		{"made before the snapshot", manifest{Cluster: "prod", Claim: firstClaim}, reclaimed, 2, ""},
		{"made after the claim", manifest{Cluster: "prod", Claim: secondClaim}, reclaimed, 1, ""},
		{"the heartbeat is unreadable", manifest{Cluster: "prod", Claim: firstClaim}, reclaimed, 0, "no record"},
		{"a successor was restored from an earlier one", manifest{Cluster: "prod", Claim: firstClaim}, takenBack[:2], 1, ""},
		{"made by an abandoned successor", manifest{Cluster: "new", Claim: restoredClaim}, takenBack, 1, "taken the bucket back"},
	} {
		c.m.Number = 2
		err := checkOwnersBackup(&c.m, c.claims, c.announced)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestUnchangedUntil(t *testing.T) {
	for _, c := range []struct {
		name string
		p    plan
		want int64
	}{
		{"exact", plan{AbortFrom: 50}, 100},
		{"a commit is aborted", plan{AbortFrom: 50, Aborted: 1}, 50},
		{"a gap", plan{Missing: []Gap{{Start: 30, End: 40}}}, 30},
		{"records have expired in the middle", plan{Missing: []Gap{{Start: 30, End: 40, Expired: true}}}, 30},
		{"the first records have expired", plan{Missing: []Gap{{End: 10, Expired: true}}}, 100},
	} {
		c.p.End, c.p.Pieces = 100, []piece{{From: 10}}
		if got := c.p.unchangedUntil(); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestSoleCopies(t *testing.T) {
	stored := func(leaders string, start int64, lastEpoch int32) *storedPartition {
		h := written(leaders)
		return &storedPartition{Start: start, End: h.End, History: recordedOnly(h), LastEpoch: lastEpoch}
	}
	shared := []remote.Extent{{End: 100}}
	for _, c := range []struct {
		name           string
		deleted, other *storedPartition
		want           []offsetRange
	}{
		{"a later backup has all", stored("ab", 0, 0), stored("abc", 0, 0), nil},
		{"it lacks both ends", stored("abc", 0, 0), stored("ab", 50, 0), []offsetRange{{0, 50}, {200, 300}}},
		{"it has another history", stored("ab", 0, 0), stored("axy", 0, 0), []offsetRange{{100, 200}}},
		{"it is compacted further", stored("a", 0, -1), stored("ab", 0, -1), []offsetRange{{0, 100}}},
		{"unrecorded", stored("??", 0, 0), stored("???", 0, 0), []offsetRange{{0, 200}}},
		{"unrecorded, with a common extent", &storedPartition{End: 200, Copies: shared}, &storedPartition{End: 300, Copies: shared}, []offsetRange{{100, 200}}},
	} {
		got := subtract(offsetRange{c.deleted.Start, c.deleted.End}, c.deleted.sharedWith(c.other))
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
