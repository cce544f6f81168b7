package document

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

// native converts a value to what encoding/json makes of it.
func native(v Value) any {
	switch v.Kind() {
	case Null:
		return nil
	case False, True:
		return v.Kind() == True
	case Number:
		return json.Number(v.Raw())
	case Array:
		list := []any{}
		for e := v.First(); e != v.Next(); e = e.Next() {
			list = append(list, native(e))
		}
		return list
	case Object:
		members := map[string]any{}
		for name := v.First(); name != v.Next(); name = name.Next().Next() {
			members[native(name).(string)] = native(name.Next())
		}
		return members
	}
	return string([]rune(string(v.Unquoted())))
}

func FuzzParse(f *testing.F) {
	const sample = ` {"a": [1, -0.5e+3, true, false, null, {}, []], "b\u00e9\n": {"c": "\ud83d\ude00 \" \\"}, "b": 1, "b": 2} `
	for i := range sample {
		f.Add(sample[:i])
		f.Add(sample[:i] + sample[i+1:])
	}
	for _, text := range []string{"01", "1.", "-", "[1,]", `{"a":1,}`, `{1:2}`, "\"\x01\"", `"\x"`, "\"\xff\"", "1 2"} {
		f.Add(text)
	}
	f.Add(strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth))
	f.Add(strings.Repeat("[", maxDepth+1) + strings.Repeat("]", maxDepth+1))
	f.Fuzz(func(t *testing.T, s string) {
		text, d := []byte(s), Document{Indexed: true}
		valid, compact := Check(text)
		if err, want := d.Parse(text), json.Valid(text); valid != want || (err == nil) != want {
			t.Fatalf("%q: got %v and %v, want valid to be %v", text, valid, err, want)
		}
		if !valid {
			return
		}
		var want any
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		decoder.Decode(&want)
		if got := native(d.Root()); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
		var short bytes.Buffer
		json.Compact(&short, text)
		if got := string(AppendCompact(nil, text)); got != short.String() || compact != (got == s) {
			t.Errorf("%q: got %q and compact = %v, want %q", text, got, compact, &short)
		}
	})
}

func TestSortMembersMovesTheIndex(t *testing.T) {
	d := Document{Indexed: true}
	object := d.Open(Object)
	var members []Member
	for i, key := range []string{"long", "b", "a", "b"} {
		d.Separate()
		from := d.Position()
		d.Add(String, append(d.Text, `"`+key+`"`...))
		d.Text = append(d.Text, ':')
		array := d.Open(Array)
		d.Add(Number, append(d.Text, byte('0'+i)))
		d.Close(Array, array)
		members = append(members, Member{[]byte(key), from, d.Position()})
	}
	d.SortMembers(members)
	d.Close(Object, object)
	const want = `{"a":[2],"b":[3],"long":[0]}`
	if indexed, _ := json.Marshal(native(d.Root())); string(d.Text) != want || string(indexed) != want {
		t.Errorf("got the text %s and the values %s, want %s", d.Text, indexed, want)
	}
}

func TestResetLeavesParsedTextAlone(t *testing.T) {
	var d Document
	text := []byte("12345")
	d.Parse(text)
	d.Reset()
	d.AddNull()
	if string(text) != "12345" {
		t.Errorf("got %s, want the caller's 12345", text)
	}
}

func FuzzAppendQuoted(f *testing.F) {
	f.Add("plain")
	f.Add("a\"\\\b\x01<é\u2028\ufffd\xff\xe2\x80" + strings.Repeat(`"`, 600) + strings.Repeat("x", 600) + "\n")
	for i := range 20 {
		for _, special := range []string{`"`, `\`, "\x1f", "<", ">", "&", "é\u2029", "\x80", "=\x7f !"} {
			f.Add("é"[:2*(i%2)] + strings.Repeat("x", i) + special + "and more text")
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, _ := json.Marshal(text)
		if got, valid := AppendQuoted(nil, text, HTMLSafe); !bytes.Equal(got, want) || valid != utf8.ValidString(text) {
			t.Errorf("%q: got %s and valid = %v, want %s", text, got, valid, want)
		}
	})
}
