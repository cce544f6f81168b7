package admin

import (
	"errors"
	"strings"
	"testing"

	"millrace/internal/adminapi"
)

func TestMirrorCheckWithoutADryRun(t *testing.T) {
	for _, test := range []struct {
		err      error
		want     string
		blocking bool
	}{
		{adminapi.UnknownCall(string(adminapi.CallMirrorCheck)), "not checked: ", false},
		{errors.New("connection refused"), "the brokers could not try the source", true},
	} {
		var c MirrorCheck
		ran := c.addDryRun(nil, test.err)
		if ran || len(c.Findings) != 1 || !strings.HasPrefix(c.Findings[0].Message, test.want) || c.Findings[0].Blocking != test.blocking {
			t.Errorf("%v: got ran=%v and %+v, want one finding %q with blocking=%v", test.err, ran, c.Findings, test.want, test.blocking)
		}
	}
}
