package mirror

import (
	"slices"
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
)

func TestDirection(t *testing.T) {
	owner := func(failovers uint64) catalog.Ownership { return catalog.Ownership{Since: 1, Failovers: failovers} }
	tookOver := func(o catalog.Ownership) catalog.Import { return catalog.Import{Mirror: "m", Owner: o} }
	fenced := catalog.Ownership{Since: 1, Fenced: true}
	for name, c := range map[string]struct {
		direction
		want bool
	}{
		"an old primary that was never a mirror":  {direction{higherEpochs: true}, false},
		"fenced here":                             {direction{here: tookOver(fenced), neverMirrored: true}, false},
		"the source never was a mirror":           {direction{here: tookOver(owner(1)), neverMirrored: true}, true},
		"the source is fenced":                    {direction{here: tookOver(owner(1)), there: fenced}, true},
		"taken from a third cluster, then there":  {direction{here: tookOver(owner(5)), there: owner(1), takenThere: true}, false},
		"more failovers here":                     {direction{here: tookOver(owner(2)), there: owner(1), takenThere: true, takenHere: true}, true},
		"more failovers there":                    {direction{here: tookOver(owner(1)), there: owner(2), higherEpochs: true}, false},
		"no records, and the higher epochs here":  {direction{here: tookOver(catalog.Ownership{}), higherEpochs: true}, true},
		"no records, and the higher epochs there": {direction{here: tookOver(catalog.Ownership{})}, false},
	} {
		if got := c.newerHere(); got != c.want {
			t.Errorf("%s: got newerHere %t, want %t", name, got, c.want)
		}
	}
}

func TestFailoverRequest(t *testing.T) {
	type request = adminapi.MirrorFailoverRequest
	topics := adminapi.MirrorTopicsRequest{Topics: "a"}
	for _, c := range []struct {
		request
		valid, fencesMillrace, fencesKafka bool
	}{
		{request{Planned: true}, true, true, false},
		{request{Planned: true, Fence: true}, true, true, true},
		{request{Planned: true, NoFence: true}, true, false, false},
		{request{Planned: true, Fence: true, NoFence: true}, false, false, false},
		{request{Fence: true}, false, true, true},
		{request{Planned: true, Groups: "g", Fence: true}, false, true, true},
		{request{DryRun: true, Groups: "g"}, true, true, false},
		{request{Groups: "g"}, false, true, false},
		{request{Planned: true, Groups: "g", MirrorTopicsRequest: topics}, false, true, false},
	} {
		got := [3]bool{checkFailoverRequest(&c.request) == nil, triesFence(&c.request, true), triesFence(&c.request, false)}
		if want := [3]bool{c.valid, c.fencesMillrace, c.fencesKafka}; got != want {
			t.Errorf("%+v: got valid, fences Millrace, fences Kafka %v, want %v", c.request, got, want)
		}
	}
}

func TestWhyUnfinished(t *testing.T) {
	for _, c := range []struct {
		here                  PartitionStatus
		earlierEnd, sourceEnd int64
		want                  string
	}{
		{PartitionStatus{Matched: true, End: 5, LastStable: 5}, 5, 5, ""},
		{PartitionStatus{End: 5, LastStable: 5}, 5, 5, "not been compared"},
		{PartitionStatus{End: 5, LastStable: 5, Reason: "other records"}, 5, 5, "other records"},
		{PartitionStatus{Matched: true, End: 5, LastStable: 5}, 4, 5, "still written"},
		{PartitionStatus{Matched: true, End: 4, LastStable: 4}, 5, 5, "catching up"},
		{PartitionStatus{Matched: true, End: 6, LastStable: 6}, 5, 5, "catching up"},
		{PartitionStatus{Matched: true, End: 5, LastStable: 3}, 5, 5, "transaction is open"},
	} {
		got := whyUnfinished(c.here, c.earlierEnd, c.sourceEnd)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q, want %q", c, got, c.want)
		}
	}
}

func TestSettingDecision(t *testing.T) {
	for name, c := range map[string]struct {
		settingState
		want settingAction
	}{
		"equal":                        {settingState{here: "a", there: "a"}, settingEqual},
		"new at the source":            {settingState{there: "a"}, settingCopied},
		"changed at the source":        {settingState{here: "a", copied: "a", there: "b", sourceIntact: true}, settingCopied},
		"removed at the source":        {settingState{here: "a", copied: "a", sourceIntact: true}, settingCopied},
		"the source has lost its data": {settingState{here: "a", copied: "a"}, settingKept},
		"changed here":                 {settingState{here: "b", copied: "a", there: "a", sourceIntact: true}, settingOwnedHere},
		"removed here":                 {settingState{copied: "a", there: "a", sourceIntact: true}, settingOwnedHere},
		"after a failover":             {settingState{here: "a", copied: "a", takenOver: true, sourceIntact: true}, settingOwnedHere},
		"a name with local ACLs":       {settingState{there: "a", privileged: true, sourceIntact: true}, settingPrivileged},
		"above the feature level":      {settingState{there: "a", tooNew: true, sourceIntact: true}, settingTooNew},
	} {
		if got := c.decide(); got != c.want {
			t.Errorf("%s: got action %d, want %d", name, got, c.want)
		}
	}
}

func TestMovingACLs(t *testing.T) {
	acl := func(principal string, on access.Resource, pattern access.Pattern, name string) access.Entry {
		return access.Entry{Principal: principal, Resource: on, Pattern: pattern, Name: name}
	}
	moving := []access.Entry{
		acl("shop", access.Topic, access.Prefixed, "ord"),
		acl("shop", access.TransactionalID, access.Literal, "shop"),
		acl("billing", access.Group, access.Literal, "bills"),
	}
	staying := []access.Entry{
		acl("shop", access.Topic, access.Literal, "ord"),
		acl("mail", access.Group, access.Literal, "mail"),
		acl("mail", access.TransactionalID, access.Literal, "orders"),
	}
	if got := movingACLs(slices.Concat(moving, staying), []string{"orders"}, []string{"bills"}); !slices.Equal(got, moving) {
		t.Errorf("got %v, want %v", got, moving)
	}
}

func TestSummarize(t *testing.T) {
	equal := PartitionStatus{End: 100, SourceEnd: 100}
	for name, c := range map[string]struct {
		second        PartitionStatus
		state, reason string
		lag           int64
	}{
		"caught up":      {equal, adminapi.MirrorMirroring, "", 0},
		"a little late":  {PartitionStatus{End: 100, SourceEnd: 101}, adminapi.MirrorMirroring, "", 1},
		"seconds late":   {PartitionStatus{End: 100, SourceEnd: 101, LagSeconds: 6}, adminapi.MirrorCopying, "", 1},
		"the first copy": {PartitionStatus{End: 100, SourceEnd: 1000}, adminapi.MirrorCopying, "", 900},
		"an unknown end": {PartitionStatus{End: 100, SourceEnd: -1}, adminapi.MirrorCopying, "", -1},
		"being compared": {PartitionStatus{End: 100, SourceEnd: 100, Reason: noteComparing, ReasonCode: codeComparing}, adminapi.MirrorCopying, noteComparing, 0},
		"paused":         {PartitionStatus{End: 100, SourceEnd: -1, Paused: true, Reason: "why"}, adminapi.MirrorPaused, "why", -1},
	} {
		got := summarize("t", []PartitionStatus{equal, c.second})
		if got.State != c.state || got.Reason != c.reason || got.Lag != c.lag {
			t.Errorf("%s: got %s, %q, lag %d, want %s, %q, lag %d", name, got.State, got.Reason, got.Lag, c.state, c.reason, c.lag)
		}
	}
}
