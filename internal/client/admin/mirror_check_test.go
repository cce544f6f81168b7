package admin

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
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

func TestConfigFindings(t *testing.T) {
	const set, inherited = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceDefaultConfig
	for _, test := range []struct {
		key, value string
		source     kmsg.ConfigSource
		want       string
	}{
		{"retention.ms", "1000", set, ""},
		{"retention.ms", "soon", set, "config"},
		{"unknown.key", "1", set, "config"},
		{"unknown.key", "1", inherited, ""},
		{"message.format.version", "0.10.2", inherited, "feature"},
		{"message.format.version", "0.11.0", inherited, ""},
		{"remote.storage.enable", "true", inherited, "disk"},
	} {
		var kinds []string
		for _, f := range configFindings(kadm.Config{Key: test.key, Value: &test.value, Source: test.source}) {
			kinds = append(kinds, f.Kind)
		}
		if got := strings.Join(kinds, ","); got != test.want {
			t.Errorf("%s=%s from %v: got the findings %q, want %q", test.key, test.value, test.source, got, test.want)
		}
	}
}
