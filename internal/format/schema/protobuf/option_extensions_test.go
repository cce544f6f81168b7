package protobuf

import (
	"fmt"
	"testing"

	"millrace/internal/format/schema"
)

func TestExtensionsInsideOptionsAsConfluentStoresThem(t *testing.T) {
	const file = `syntax = "proto2"; package p; import "google/protobuf/descriptor.proto";
		message Rule {
			optional int32 size = 1; optional Rule inner = 2; extensions 100 to 200;
			message More { %s extend Rule { optional string note = 150; } }
		}
		extend google.protobuf.MessageOptions { optional Rule rule = 50001; }
		extend Rule { repeated int32 codes = 101; optional int32 size = 102; }`
	for written, stored := range map[string]string{
		`option (rule).(More.note) = "x";`:                       `option (p.rule) = { More.note: "x" };`,
		`option (rule).(.p.Rule.More.note) = "x";`:               `option (p.rule) = { .p.Rule.More.note: "x" };`,
		`option (rule).(codes) = 1; option (rule).(codes) = 2;`:  `option (p.rule) = { codes: [1, 2] };`,
		`option (rule).inner.(More.note) = "x";`:                 `option (p.rule) = { inner: { More.note: "x" } };`,
		`option (rule).size = 1; option (rule).(p.size) = 2;`:    `option (p.rule) = { p.size: 2, size: 1 };`,
		`option (rule).size = 1; option (rule).(p.codes) = 500;`: `option (p.rule) = { size: 1, p.codes: 500 };`,
	} {
		sent, got := mustParse(t, fmt.Sprintf(file, written)), mustParse(t, fmt.Sprintf(file, stored))
		if !schema.ConfluentStoresAs(sent, got) {
			t.Errorf("%s: got no match with %s, want one", written, stored)
		}
		if other := `option (rule).(More.note) = "y";`; schema.ConfluentStoresAs(mustParse(t, fmt.Sprintf(file, other)), got) {
			t.Errorf("%s: got a match with %s, want none", other, stored)
		}
		if again := mustParse(t, got.Canonical()); again.Identity() != got.Identity() {
			t.Errorf("%s: the canonical text is another schema: got\n%s\nwant\n%s", stored, again.Normalized(), got.Normalized())
		}
	}
}
