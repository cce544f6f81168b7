package clusteradmin

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
)

// TestRatesOfOtherBrokers: any broker takes what slows moves down for any other that there is, and nothing else.
func TestRatesOfOtherBrokers(t *testing.T) {
	image, result := catalog.Apply(&catalog.Image{}, 1, catalog.RegisterBroker{Node: 3, Directory: catalog.ID{1}, Incarnation: catalog.ID{1}})
	if result.Error != wire.ErrNone {
		t.Fatal(result.Message)
	}
	rate, other := alteration{name: config.LeaderRate}, alteration{name: "log.cleaner.threads"}
	for _, c := range []struct {
		kind    catalog.ResourceType
		name    string
		changes []alteration
		want    bool
	}{
		{catalog.ResourceBroker, "3", []alteration{rate}, true},
		{catalog.ResourceBroker, "3", []alteration{rate, other}, false},
		{catalog.ResourceBroker, "3", nil, false},
		{catalog.ResourceBroker, "7", []alteration{rate}, false},
		{catalog.ResourceBroker, "x", []alteration{rate}, false},
		{catalog.ResourceTopic, "3", []alteration{rate}, false},
	} {
		if got := throttlesMoves(image, int8(c.kind), c.name, c.changes); got != c.want {
			t.Errorf("%v of %q: %v", c.changes, c.name, got)
		}
	}
}
