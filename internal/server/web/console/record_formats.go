package console

import (
	"cmp"
	"net/url"
	"strings"

	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
)

// formatOptions are the values of the parameter "format", which applies to keys, values and headers alike.
func formatOptions() []option {
	return []option{{string(browse.Auto), "Automatic"}, {string(browse.Text), "Text"}, {string(browse.Hex), "Hex"}}
}

// formatFields returns the fields that choose how records are decoded. "format" has no input: it is the default of the other two.
func formatFields() []*field {
	options := append(formatOptions(),
		option{string(serde.Int16), "int16 (Short)"}, option{string(serde.Int32), "int32 (Integer)"}, option{string(serde.Int64), "int64 (Long)"},
		option{string(serde.Float32), "float32 (Float)"}, option{string(serde.Float64), "float64 (Double)"},
		option{string(serde.UUID), "UUID"}, option{string(serde.ConsumerOffsets), "Consumer offsets"})
	return []*field{
		{Name: "format", Label: "Show keys and values as", Type: "select", Options: formatOptions()},
		{Name: "key-format", Label: "Key format", Type: "select", Options: options},
		{Name: "value-format", Label: "Value format", Type: "select", Options: options},
	}
}

// readFormats completes the formatFields of a form that readQuery has filled.
func (q *request) readFormats(f *form, topic string) browse.Formats {
	fallback := f.value("format")
	// Programs that read ?json get the bytes unless they ask for a format.
	if topic == "__consumer_offsets" && !q.wantsJSON() {
		fallback = cmp.Or(fallback, string(serde.ConsumerOffsets))
	}
	key, value := f.Field("key-format"), f.Field("value-format")
	key.Value, value.Value = cmp.Or(key.Value, fallback), cmp.Or(value.Value, fallback)
	key.Error = cmp.Or(key.Error, f.Field("format").Error)
	return browse.Formats{Key: browse.Format(key.Value), Value: browse.Format(value.Value)}
}

// formatValues returns the parameters that carry formats to another page.
func formatValues(f browse.Formats) url.Values {
	v := url.Values{}
	if f.Key != browse.Auto {
		v.Set("key-format", string(f.Key))
	}
	if f.Value != browse.Auto {
		v.Set("value-format", string(f.Value))
	}
	return v
}

// formatQuery is formatValues as the end of an address.
func formatQuery(f browse.Formats) string {
	return strings.TrimSuffix("?"+formatValues(f).Encode(), "?")
}

// parseKey converts the key that a user looks for to bytes. The result is nil for any key.
func parseKey(key string, inHex bool, as browse.Format) ([]byte, error) {
	switch {
	case key == "":
		return nil, nil
	case inHex:
		return browse.ParseHex(key)
	case serde.Format(as) == serde.ConsumerOffsets:
		return nil, &problem{Message: "look for a group’s name under “Contains”, or give the whole key in hex"}
	}
	return browse.ParseKey(key, as)
}
