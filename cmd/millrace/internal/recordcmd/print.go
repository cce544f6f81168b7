package recordcmd

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
)

// printOptions control how consume prints a record.
type printOptions struct {
	format string // "text", "json", or a line with verbs
	// terminal enables escaping. Pipes and files get the exact bytes.
	terminal bool
}

func (o *printOptions) validate() error {
	switch o.format {
	case "text", "json", "raw", "hex", "base64":
		return nil
	}
	if !strings.Contains(o.format, "%") {
		return fmt.Errorf("--format %s: must be text, raw, hex, base64, json, or a template with verbs such as %%k and %%v", o.format)
	}
	for i := 0; i < len(o.format); i++ {
		if o.format[i] != '%' {
			continue
		}
		i++
		if i == len(o.format) || !strings.ContainsRune("tpoTkKvsSh%", rune(o.format[i])) {
			return fmt.Errorf("--format: unknown verb %%%s; use %%t %%p %%o %%T %%k %%K %%v %%s %%S %%h %%%%", o.format[i:])
		}
	}
	return nil
}

// display appends data, and escapes control characters if the output is a terminal.
func (o *printOptions) display(b, data []byte) []byte {
	if !o.terminal {
		return append(b, data...)
	}
	return append(b, human.Escape(string(data), "\n\t")...)
}

// showsDecoded reports whether an output format prints the decoded form of a part.
func showsDecoded(format string, part serde.Part) bool {
	if part == serde.Key {
		return format == "json" || strings.Contains(format, "%k")
	}
	return format == "json" || format == "text" || strings.Contains(format, "%v") || strings.Contains(format, "%s")
}

// newPrinter returns what tests, decodes and prints the records of each poll.
func (c *consumer) newPrinter(ctx context.Context) *browse.Printer {
	o, d := &c.o.print, &c.decoder
	o.format = strings.NewReplacer(`\n`, "\n", `\t`, "\t").Replace(o.format)
	showsKey, showsValue := showsDecoded(o.format, serde.Key), showsDecoded(o.format, serde.Value)
	return &browse.Printer{
		Query: &c.o.search.query, Decoder: &serde.Decoder{Lookup: d.lookUp}, AvroJSON: d.avroJSON, Limit: c.o.count,
		Undecodable: c.refuseUndecodable,
		Render: func(b []byte, r *kgo.Record, reader *serde.Reader) (_ []byte, note func(), err error) {
			key, value := undecoded, undecoded
			var valueNote func()
			if showsKey {
				key, note, err = d.decode(ctx, reader, r, serde.Key)
			}
			if showsValue && err == nil {
				value, valueNote, err = d.decode(ctx, reader, r, serde.Value)
			}
			if err != nil {
				return b, nil, fmt.Errorf("printing: %w", err)
			}
			return o.appendRecord(b, r, key, value), both(note, valueNote), nil
		},
		Write: func(text []byte) error {
			if _, err := c.out.Write(text); err != nil {
				return fmt.Errorf("printing: %w", err)
			}
			return nil
		},
	}
}

// both joins two functions, of which either may be nil.
func both(first, second func()) func() {
	switch {
	case first == nil:
		return second
	case second == nil:
		return first
	}
	return func() {
		first()
		second()
	}
}

// decodedOr returns the text of a key or value if it was decoded, and otherwise its bytes.
func decodedOr(d *serde.Decoded, exact []byte) []byte {
	if d.JSON != nil {
		return d.Text()
	}
	return exact
}

func (o *printOptions) appendRecord(b []byte, r *kgo.Record, key, value *serde.Decoded) []byte {
	switch {
	case o.format == "text":
		b = o.display(b, decodedOr(value, r.Value))
	case o.format == "raw":
		return append(b, r.Value...)
	case o.format == "hex":
		b = hex.AppendEncode(b, r.Value)
	case o.format == "base64":
		b = base64.StdEncoding.AppendEncode(b, r.Value)
	case o.format == "json" && o.terminal:
		b = o.display(b, serde.AppendJSONRecord(nil, r, key, value))
	case o.format == "json":
		b = serde.AppendJSONRecord(b, r, key, value)
	default:
		b = o.appendVerbs(b, r, key, value)
	}
	return append(b, '\n')
}

// appendVerbs expands the format template.
func (o *printOptions) appendVerbs(b []byte, r *kgo.Record, key, value *serde.Decoded) []byte {
	for i := 0; i < len(o.format); i++ {
		if o.format[i] != '%' {
			b = append(b, o.format[i])
			continue
		}
		i++
		switch o.format[i] {
		case 't':
			b = append(b, r.Topic...)
		case 'p':
			b = strconv.AppendInt(b, int64(r.Partition), 10)
		case 'o':
			b = strconv.AppendInt(b, r.Offset, 10)
		case 'T':
			b = strconv.AppendInt(b, r.Timestamp.UnixMilli(), 10)
		case 'k':
			b = o.display(b, decodedOr(key, r.Key))
		case 'v', 's':
			b = o.display(b, decodedOr(value, r.Value))
		case 'K':
			b = strconv.AppendInt(b, lengthOf(r.Key), 10)
		case 'S':
			b = strconv.AppendInt(b, lengthOf(r.Value), 10)
		case 'h':
			for j, h := range r.Headers {
				if j > 0 {
					b = append(b, ',')
				}
				b = o.display(b, append([]byte(h.Key+"="), h.Value...))
			}
		case '%':
			b = append(b, '%')
		}
	}
	return b
}

// lengthOf is -1 for null, as in kcat.
func lengthOf(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}
