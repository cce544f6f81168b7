package admin

import (
	"testing"

	"millrace/internal/api/adminapi"
)

func TestNamespaceOf(t *testing.T) {
	byPrefix := map[string]adminapi.Namespace{}
	for _, prefix := range []string{"_", "shop.", "shop.eu."} {
		byPrefix[prefix] = adminapi.Namespace{Prefix: prefix}
	}
	for topic, want := range map[string]string{
		"shop.orders": "shop.", "shop.eu.orders": "shop.eu.", "dlq.shop.workers": "shop.", "logs": "",
		"_mine": "_", "_schemas": "", "__consumer_offsets": "",
	} {
		if got := NamespaceOf(byPrefix, topic).Prefix; got != want {
			t.Errorf("%s: got the namespace %q, want %q", topic, got, want)
		}
	}
}
