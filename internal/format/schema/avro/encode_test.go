package avro

import (
	"encoding/hex"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"millrace/internal/format/schema"
)

const price = `{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}`

// wantEncoded checks a payload in hex, or else a part of the error.
func wantEncoded(t *testing.T, text, json string, o schema.Options, want string) {
	t.Helper()
	got, err := mustParse(t, text).Encode([]byte(json), o)
	if _, notHex := hex.DecodeString(want); notHex != nil {
		wantError(t, json, err, want)
	} else if err != nil || hex.EncodeToString(got) != want {
		t.Errorf("%s: encoded %s as %x, %v; want %s", text, json, got, err, want)
	}
}

func TestDecimalTextIsNeverStoredAsItsCharacters(t *testing.T) {
	nullable, wide := `["null",`+price+`]`, strings.Replace(price, "10", "38", 1)
	two := record(`{"name":"a","type":`+wide+`}`, `{"name":"b","type":["null","int"]}`)
	for _, c := range []struct{ schema, json, want string }{
		{nullable, `"19.99"`, "020407cf"},
		{nullable, `{"bytes":"19.99"}`, "is a number in quotes"},
		{nullable, `{"bytes":19.99}`, "020407cf"},
		{nullable, `{"bytes":"\u0007Ï"}`, "020407cf"},
		{nullable, `"N/A"`, "is not a decimal number"},
		{price, `"19.99"`, "0407cf"},
		{price, `"19.999"`, "more than 2 digits after the point"},
		{price, `"unknown"`, "more than 10 digits"},
		{price, `""`, "at least one byte"},
		{price, `"5"`, `can mean a number, or a decimal's bytes`},
		{price, `"\u0035"`, "0235"},
		{price, `5`, "0401f4"},
		{wide, `"1.234"`, `the bytes as "\u0031.234"`},
		{two, `{"a":"19.99","b":1}`, "0407cf0202"},
		{two, `{"a":"19.99","b":{"int":1}}`, `field "a": "19.99" can mean`},
		{strings.Replace(price, `"bytes"`, `"fixed","name":"F","size":5`, 1), `"19.99"`, "00000007cf"},
	} {
		wantEncoded(t, c.schema, c.json, schema.Options{AvroJSON: true}, c.want)
	}
	for _, o := range []schema.Options{{}, {AvroJSON: true}} {
		wantEncoded(t, logical("bytes", "decimal"), `"19.99"`, o, "would be stored as the bytes of its characters")
		wantEncoded(t, logical("bytes", "decimal"), `"\u00319"`, o, "043139")
		wantEncoded(t, logical("bytes", "big-decimal"), `"19.99"`, o, "would be stored as the bytes of its characters")
		wantEncoded(t, logical("bytes", "big-decimal"), `"cheap"`, o, "not a big-decimal")
		wantEncoded(t, logical("bytes", "big-decimal"), `"\u0004\u0007\u00cf\u0004"`, o, "080407cf04")
	}
}

func TestNumbersAsPeopleWriteThemAreNotBytes(t *testing.T) {
	amount := record(`{"name":"amount","type":` + strings.Replace(price, "10", "38", 1) + `}`)
	o := schema.Options{AvroJSON: true}
	for _, text := range []string{
		"19,99", "+19.99", " 19.99", ".99", "1e3", "1.5E-3", "$5", "£5", "5¥", "5 %", "1'234.5", "1\u00a0234", "(19.99)",
		"NaN", "-Infinity", "null", "N/A", "n/a ", "NA", "None",
	} {
		wantEncoded(t, amount, `{"amount":"`+text+`"}`, o, `field "amount"`)
		wantEncoded(t, amount, `{"amount":"`+text+`"}`, o, "write a JSON number without quotes")
	}
	wantEncoded(t, amount, `{"amount":"£5"}`, o, `the bytes as "\u00a35"`)
	wantEncoded(t, amount, `{"amount":"€5"}`, o, `field "amount"`)
	for text, want := range map[string]string{
		`\u00245`: "042435", `\u004eaN`: "064e614e", `1e`: "043165", `e1`: "046531", `1A`: "043141", `-`: "022d",
		`1\n`: "04310a", `1Â`: "0431c2", `(5`: "042835", `na`: "046e61",
	} {
		wantEncoded(t, amount, `{"amount":"`+text+`"}`, o, want)
	}
}

func TestPrintedDecimalBytesAreAcceptedBack(t *testing.T) {
	s, o := mustParse(t, strings.Replace(price, "10", "38", 1)), schema.Options{AvroJSON: true}
	values := []string{"19,99", "1\xa0234", "1\xc2\xa3", "(5)", "1e3", "NaN", " N/A", "-Infinity"}
	for i := range 1 << 16 {
		values = append(values, string([]byte{byte(i >> 8), byte(i)}))
	}
	for _, data := range values {
		payload := append([]byte{byte(2 * len(data))}, data...)
		json, err := s.Decode(payload, o)
		if err != nil {
			t.Fatalf("decoding %x: got %v, want no error", payload, err)
		}
		if got, err := s.Encode(json, o); err != nil || string(got) != string(payload) {
			t.Fatalf("%s: got %x, %v; want %x", json, got, err, payload)
		}
	}
}

func TestDecimalsAtTheEdgesOfBytes(t *testing.T) {
	const whole = `{"type":"bytes","logicalType":"decimal","precision":30}`
	for json, want := range map[string]string{
		"0": "0200", "-0.0": "0200", "127": "027f", "128": "040080", "-128": "0280", "-129": "04ff7f", "-256": "04ff00",
		"18446744073709551615": "1200ffffffffffffffff", "-18446744073709551616": "12ff0000000000000000",
	} {
		wantEncoded(t, whole, json, schema.Options{}, want)
	}
	wantEncoded(t, `["double",`+strings.Replace(whole, "30", `30,"scale":18`, 1)+`]`, "0.100000000000000006",
		schema.Options{}, "0210016345785d8a0006")
}

func TestEqualMapsGetEqualBytes(t *testing.T) {
	for _, json := range []string{`{"a":1,"b":2,"é":3}`, `{"\u00e9":3,"b":2,"a":1}`, `{"b":9,"é":3,"a":1,"b":2}`} {
		wantEncoded(t, `{"type":"map","values":"int"}`, json, schema.Options{}, "06"+"026102"+"026204"+"04c3a906"+"00")
	}
}

func TestHalfASurrogatePairIsRefused(t *testing.T) {
	s := record(`{"name":"m","type":{"type":"map","values":["null","string"]}}`)
	wantEncoded(t, s, `{"m":{"a":"\ud800"}}`, schema.Options{}, `field "m.a": a string has half a surrogate pair`)
	wantEncoded(t, s, `{"m":{"\udc00":null}}`, schema.Options{}, "half a surrogate pair")
	wantEncoded(t, s, `{"m":{"":"\ud83d\ude00"}}`, schema.Options{}, "02000208f09f988000")
}

func TestValuesOnWhichReadersFail(t *testing.T) {
	// A payload is given if the specification forbids it, so that validation refuses it too.
	for _, c := range []struct{ schema, json, payload, want string }{
		{logical("string", "uuid"), `"unknown"`, "0e756e6b6e6f776e", "is not a UUID"},
		{logical("string", "uuid"), `"` + strings.Repeat("0", 32) + `"`, "", "is not a UUID"},
		{logical("int", "time-millis"), `86400000`, "80f0b252", "from 0 to 86399999"},
		{logical("long", "time-micros"), `-1`, "01", "from 0 to 86399999999"},
		{money, `"\u0001\u0086\u00a0"`, "060186a0", "more than 5 digits"},
		{logical("int", "date"), `2932897`, "", "from 1 to 9999"},
		{logical("int", "date"), `"0000-12-31"`, "", "from 1 to 9999"},
		{logical("long", "timestamp-millis"), `1700000000000000`, "", "from 1 to 9999"},
	} {
		text := record(`{"name":"f","type":` + c.schema + `}`)
		wantEncoded(t, text, `{"f":`+c.json+`}`, schema.Options{AvroJSON: true}, c.want)
		if payload, _ := hex.DecodeString(c.payload); c.payload != "" {
			wantError(t, c.payload, mustParse(t, text).Validate(payload), c.want)
		}
	}
	wantError(t, "a string", mustParse(t, `"string"`).Validate([]byte("\x02\xff")), "not valid UTF-8")
	const id = "123E4567-e89b-12d3-a456-426614174000"
	wantEncoded(t, logical("string", "uuid"), `"`+id+`"`, schema.Options{}, "48"+hex.EncodeToString([]byte(id)))
	wantEncoded(t, logical("int", "date"), `"9999-12-31"`, schema.Options{}, "c082e602")
	wantEncoded(t, money, `"\u0001\u0086\u009f"`, schema.Options{AvroJSON: true}, "0601869f")
}

func TestLargeDefaultsAreWritten(t *testing.T) {
	item := record(`{"name":"s","type":"string","default":"` + strings.Repeat("x", 100_000) + `"}`)
	got, err := mustParse(t, `{"type":"array","items":`+item+`}`).Encode([]byte(`[{},{},{},{},{}]`), schema.Options{})
	if want := 2 + 5*100_003; len(got) != want || err != nil {
		t.Errorf("got %d bytes, %v; want %d", len(got), err, want)
	}
}

// BenchmarkEncode compares the encoder with the library, which takes Go values.
func BenchmarkEncode(b *testing.B) {
	text := record(`{"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"country","type":"string"}`,
		`{"name":"total","type":"double"},{"name":"paid","type":"boolean"},{"name":"items","type":
		{"type":"array","items":{"type":"record","name":"I",
		"fields":[{"name":"sku","type":"string"},{"name":"quantity","type":"int"}]}}}`)
	order := []byte(`{"id":123456,"customer":"customer-12345","country":"JP","total":123.451,"paid":true,` +
		`"items":[{"sku":"sku-1234","quantity":3},{"sku":"sku-4321","quantity":7}]}`)
	s := mustParse(b, text)
	codec, err := library.Parse(text)
	if err != nil {
		b.Fatal(err)
	}
	for name, encode := range map[string]func() ([]byte, error){
		"own": func() ([]byte, error) { return s.Encode(order, schema.Options{}) },
		"library": func() ([]byte, error) {
			var v any
			if err := codec.DecodeJSON(order, &v); err != nil {
				return nil, err
			}
			return codec.AppendEncode(nil, v)
		},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := encode(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
