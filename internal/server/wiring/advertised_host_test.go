package wiring

import (
	"testing"

	"millrace/node"
)

func TestEmptyAdvertisedHost(t *testing.T) {
	const voters = "1@a:1,2@b:1,3@c:1"
	for _, c := range []struct{ listeners, advertised, voters, want string }{
		{"PLAINTEXT://:1,SSL://:2", "PLAINTEXT://:3,SSL://[::1]:4", "", "PLAINTEXT://machine:3,SSL://[::1]:4"},
		{"PLAINTEXT://:1", "", "", ""},
		{"PLAINTEXT://:1,SSL://:2,CONTROLLER://:3", "SSL://a:4", voters, "SSL://a:4,PLAINTEXT://machine:1"},
		{"PLAINTEXT://0.0.0.0:1", "", voters, ""}, // Kafka refuses this too
	} {
		given := map[string]string{"listeners": c.listeners, "advertised.listeners": c.advertised, "controller.quorum.voters": c.voters}
		config := node.Config{Properties: given}
		err := fillAdvertisedHosts(&config, func() (string, error) { return "machine", nil })
		if got := config.Properties["advertised.listeners"]; err != nil || got != c.want {
			t.Errorf("%+v: got %q and error %v, want %q", c, got, err, c.want)
		}
		if got := given["advertised.listeners"]; got != c.advertised {
			t.Errorf("got %q in the caller's map, want it unchanged", got)
		}
	}
	config := node.Config{Advertise: ":9092"}
	if err := fillAdvertisedHosts(&config, func() (string, error) { return "machine", nil }); err != nil || config.Advertise != "machine:9092" {
		t.Errorf("got %q and error %v, want machine:9092", config.Advertise, err)
	}
}
