package mirror

import (
	"testing"

	"millrace/node/group"
)

func TestOffsetStateOf(t *testing.T) {
	for _, test := range []struct {
		owner                    group.Owner
		listed, replaced, dryRun bool
		want                     offsetState
	}{
		{owner: group.OwnerSource, listed: true, want: offsetSettled},
		{owner: group.OwnerSource, want: offsetAbsent},
		{owner: group.OwnerSource, listed: true, replaced: true, want: offsetReplaced},
		{owner: group.OwnerSource, listed: true, replaced: true, dryRun: true, want: offsetSettled},
		{owner: group.OwnerMoving, listed: true, want: offsetInUse},
		{owner: group.OwnerHere, listed: true, want: offsetInUse},
		{owner: group.OwnerHere, want: offsetSettled},
		{owner: group.OwnerBoth, listed: true, want: offsetContested},
	} {
		got := offsetStateOf(group.OwnedOffset{Owner: test.owner, Replaced: test.replaced}, test.listed, test.dryRun)
		if got != test.want {
			t.Errorf("%+v: got state %d, want %d", test, got, test.want)
		}
	}
}
