package admin

import (
	"fmt"
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
)

func TestLiftWarnings(t *testing.T) {
	type list = []adminapi.Namespace
	shop := adminapi.Namespace{Prefix: "shop.", Owner: "o", MaxBytes: 1e9, MinReplicas: 3}
	nested := func(prefix string, bytes, replicas int64) adminapi.Namespace {
		return adminapi.Namespace{Prefix: prefix, Owner: "o", MaxBytes: bytes, MinReplicas: replicas}
	}
	eu, strict, middle := nested("shop.eu.", 0, 0), nested("shop.eu.", 1e6, 3), nested("shop.e", 0, 0)
	renamed := eu
	renamed.Owner = "another"
	for _, c := range []struct {
		name          string
		before, after list
		of, want      string
	}{
		{"no limits", list{shop}, list{shop, eu}, "shop.eu.", "max-bytes 1GB becomes none, min-replicas 3 becomes none"},
		{"as strict", list{shop}, list{shop, strict}, "", ""},
		{"unrelated", list{shop}, list{shop, nested("shoe.", 0, 0)}, "", ""},
		{"raised", list{shop, strict}, list{shop, nested("shop.eu.", 2e9, 3)}, eu.Prefix, ": max-bytes 1GB becomes 2GB"},
		{"fewer replicas", list{shop}, list{shop, nested("shop.eu.", 1, 2)}, "shop.eu.", ": min-replicas 3 becomes 2"},
		{"lifted before", list{shop, eu}, list{shop, renamed}, "", ""},
		{"the parent comes later", list{eu}, list{shop, eu}, "shop.", "for the topics shop.eu.*"},
		{"one between them goes", list{shop, middle, eu}, list{shop, eu}, "shop.e", "for the topics shop.eu.*"},
		{"its dead letters", list{shop}, list{shop, nested("dlq.shop.", 0, 3)}, "dlq.shop.", "topics dlq.shop.*"},
		{"all dead letters", list{shop}, list{shop, nested("dlq.", 0, 3)}, "dlq.", "topics dlq.shop.*"},
	} {
		byPrefix := func(all list) map[string]adminapi.Namespace {
			m := map[string]adminapi.Namespace{}
			for _, n := range all {
				m[n.Prefix] = n
			}
			return m
		}
		got := LiftWarnings(byPrefix(c.before), byPrefix(c.after))
		right := len(got) == 0
		if c.want != "" {
			right = len(got) == 1 && len(got[c.of]) == 1 && strings.Contains(fmt.Sprint(got[c.of]), c.want)
		}
		if !right {
			t.Errorf("%s: got %q, want only a warning of %q with %q", c.name, got, c.of, c.want)
		}
	}
}
