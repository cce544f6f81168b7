package human

import "testing"

func TestConfigValue(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"retention.ms", "7d", "604800000"},
		{"retention.ms", "1w1d12h", "734400000"},
		{"retention.ms", "1.5d", "129600000"},
		{"retention.ms", "90 m", "5400000"},
		{"retention.ms", "500ms", "500"},
		{"retention.ms", "-1", "-1"},
		{"retention.ms", "soon", "soon"}, // the broker rejects it
		{"log.retention.hours", "7d", "168"},
		{"offsets.retention.minutes", "2h", "120"},
		{"retention.bytes", "10GB", "10000000000"},
		{"retention.bytes", "1.1 TB", "1100000000000"},
		{"segment.bytes", "1GiB", "1073741824"},
		{"log.cleaner.io.max.bytes.per.second", "1e6", "1e6"},
		{"follower.replication.throttled.rate", "50mb", "50000000"},
		{"follower.replication.throttled.rate", "1Gbit/s", "125000000"},
		{"log.cleaner.io.max.bytes.per.second", "5MB/s", "5000000"},
		{"retention.ms", "PT1H", "3600000"},
		{"retention.bytes", "5MB/s", ""},
		{"ssl.key.password", "7d", "7d"},
		{"retention.ms", "10GB", ""},
		{"retention.ms", "1M", ""}, // minutes or months
		{"retention.ms", "99999999d", ""},
		{"log.retention.hours", "30m", ""},
		{"retention.bytes", "7d", ""},
		{"retention.bytes", "10G", ""},
	} {
		if got, err := ConfigValue(c.name, c.value); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s=%s: got %q and %v, want %q", c.name, c.value, got, err, c.want)
		}
	}
}
