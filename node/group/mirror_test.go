package group

import (
	"testing"
)

func TestAnOffsetFollowsItsOwner(t *testing.T) {
	const number = 5
	for name, test := range map[string]struct {
		// The offset here is 90, and the source's was last seen to be 10.
		owner     Owner
		source    int64
		consumed  bool
		failback  uint64
		want      int64
		wantOwner Owner
	}{
		"a copy goes back":             {OwnerSource, 5, false, 0, 5, OwnerSource},
		"a copy stops at the end":      {OwnerSource, 500, false, 0, 100, OwnerSource},
		"a copy is deleted":            {OwnerSource, -1, false, 0, -1, OwnerSource},
		"a copy in use stays":          {OwnerSource, -1, true, 0, 90, OwnerSource},
		"a moved group stays":          {OwnerMoving, 10, false, 0, 90, OwnerHere},
		"its last commit is seen late": {OwnerMoving, 20, true, 0, 90, OwnerHere},
		"it is deleted at the source":  {OwnerHere, -1, false, 0, 90, OwnerHere},
		"a trial run has ended":        {OwnerHere, 20, false, 0, 20, OwnerSource},
		"a trial run goes on":          {OwnerHere, 20, true, 0, 90, OwnerBoth},
		"a failback voids a commit":    {OwnerHere, 10, false, number, 10, OwnerSource},
		"a commit from level 6 stays":  {0, 20, false, 0, 90, OwnerHere},
		"a copy from level 6 advances": {0, 95, false, 0, 95, OwnerSource},
	} {
		was := committed{offset: 90, leaderEpoch: -1, expireMillis: -1, origin: decodeOrigin(origin{test.owner, number, 1, 10}.encode())}
		got, owner := followSource(was, SourceOffset{Offset: test.source, Limit: 100, Failback: test.failback}, test.consumed, number, 2)
		if got.offset != test.want || owner != test.wantOwner {
			t.Errorf("%s: got offset %d of owner %d, want %d of %d", name, got.offset, owner, test.want, test.wantOwner)
		}
	}
}

func TestOnlyASettlementLowersAMovedOffset(t *testing.T) {
	type result struct {
		offset, recorded int64
		owner            Owner
	}
	for name, test := range map[string]struct {
		// The offset here is 90.
		recorded, source int64
		settle           Settlement
		want             result
	}{
		"a stale commit":            {10, 20, 0, result{90, 10, OwnerBoth}},
		"a higher stale commit":     {10, 95, 0, result{90, 10, OwnerBoth}},
		"it has read nothing here":  {90, 95, 0, result{95, 95, OwnerSource}},
		"a rewind at the source":    {90, 5, 0, result{90, 90, OwnerBoth}},
		"the source's has expired":  {10, -1, 0, result{90, sourceVanished, OwnerHere}},
		"it has skipped after that": {sourceVanished, 95, 0, result{90, sourceVanished, OwnerBoth}},
		"the expiry is accepted":    {sourceVanished, -1, SettleHere, result{90, sourceNone, OwnerHere}},
		"this side is chosen":       {10, 20, SettleHere, result{90, 20, OwnerHere}},
		"the source is chosen":      {10, 20, SettleSource, result{20, 20, OwnerSource}},
		"it was copied back":        {10, 90, SettleEqual, result{90, 90, OwnerSource}},
		"it was not copied back":    {10, 10, SettleEqual, result{90, 10, OwnerHere}},
	} {
		was := committed{offset: 90, origin: origin{OwnerHere, 5, 1, test.recorded}}
		s := SourceOffset{Offset: test.source, Limit: 100, Rolling: true, Settle: test.settle}
		next, owner := followSource(was, s, false, 5, 2)
		if got := (result{next.offset, next.origin.source, owner}); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
