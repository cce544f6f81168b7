package admin

import (
	"strings"
	"testing"
)

func TestWarningsOfUnknownCopies(t *testing.T) {
	undecided := UnknownCopies{Broker: 1, Topic: "orders", TopicID: "id"}
	ordinary := &Copies{Unknown: []UnknownCopies{undecided, {Broker: 2}}}
	recovered := &Copies{Unknown: ordinary.Unknown, afterRecovery: true}
	for _, c := range []struct{ name, got, want string }{
		{"undecided topic", ordinary.DeletionWarning("id"), "broker 1 is about to set aside"},
		{"other topic", ordinary.DeletionWarning("other"), ""},
		{"other topic after a recovery", recovered.DeletionWarning("other"), "any on broker 2, which"},
		{"undecided broker", ordinary.RemovalWarning(1), "broker 1 may have"},
		{"stopped broker", ordinary.RemovalWarning(2), ""},
		{"stopped broker after a recovery", recovered.RemovalWarning(2), "broker 2 may have"},
		{"other broker", recovered.RemovalWarning(3), ""},
	} {
		if !strings.Contains(c.got, c.want) || (c.got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, c.got, c.want)
		}
	}
}
