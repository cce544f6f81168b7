package recordcmd

import (
	"bufio"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/format/serde"
)

// printOptions control how consume prints a record.
type printOptions struct {
	format string // "text", "json", or a line with verbs
	// terminal enables escaping. Pipes and files get the exact bytes.
	terminal bool
	// decode converts a key or value. It is nil if nothing is to be decoded.
	decode func(r *kgo.Record, part serde.Part) (serde.Decoded, error)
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

// display escapes control characters if the output is a terminal.
func (o *printOptions) display(data []byte) []byte {
	if !o.terminal {
		return data
	}
	return []byte(human.Escape(string(data), "\n\t"))
}

// showsDecoded reports whether an output format prints the decoded form of a part.
func showsDecoded(format string, part serde.Part) bool {
	if part == serde.Key {
		return format == "json" || strings.Contains(format, "%k")
	}
	return format == "json" || format == "text" || strings.Contains(format, "%v") || strings.Contains(format, "%s")
}

// decodeShown decodes a part if the format shows it.
func (o *printOptions) decodeShown(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
	if o.decode == nil || !showsDecoded(o.format, part) {
		return serde.Decoded{}, nil
	}
	return o.decode(r, part)
}

// decodedOr returns the text of a key or value if it was decoded, and otherwise its bytes.
func decodedOr(d serde.Decoded, exact []byte) []byte {
	if d.JSON != nil {
		return d.Text()
	}
	return exact
}

func (o *printOptions) record(w *bufio.Writer, r *kgo.Record) error {
	key, err := o.decodeShown(r, serde.Key)
	if err != nil {
		return err
	}
	value, err := o.decodeShown(r, serde.Value)
	if err != nil {
		return err
	}
	switch o.format {
	case "text":
		w.Write(o.display(decodedOr(value, r.Value)))
	case "raw":
		_, err := w.Write(r.Value)
		return err
	case "hex":
		w.WriteString(hex.EncodeToString(r.Value))
	case "base64":
		w.WriteString(base64.StdEncoding.EncodeToString(r.Value))
	case "json":
		data, err := json.Marshal(serde.NewJSONRecord(r, key, value))
		if err != nil {
			return err
		}
		w.Write(o.display(data))
	default:
		o.verbs(w, r, key, value)
	}
	return w.WriteByte('\n')
}

// verbs expands the format template, in which \n and \t are a newline and a tab.
func (o *printOptions) verbs(w *bufio.Writer, r *kgo.Record, key, value serde.Decoded) {
	format := strings.NewReplacer(`\n`, "\n", `\t`, "\t").Replace(o.format)
	for i := 0; i < len(format); i++ {
		if format[i] != '%' {
			w.WriteByte(format[i])
			continue
		}
		i++
		switch format[i] {
		case 't':
			w.WriteString(r.Topic)
		case 'p':
			w.WriteString(strconv.Itoa(int(r.Partition)))
		case 'o':
			w.WriteString(strconv.FormatInt(r.Offset, 10))
		case 'T':
			w.WriteString(strconv.FormatInt(r.Timestamp.UnixMilli(), 10))
		case 'k':
			w.Write(o.display(decodedOr(key, r.Key)))
		case 'v', 's':
			w.Write(o.display(decodedOr(value, r.Value)))
		case 'K':
			w.WriteString(strconv.Itoa(lengthOf(r.Key)))
		case 'S':
			w.WriteString(strconv.Itoa(lengthOf(r.Value)))
		case 'h':
			for j, h := range r.Headers {
				if j > 0 {
					w.WriteByte(',')
				}
				w.Write(o.display(append([]byte(h.Key+"="), h.Value...)))
			}
		case '%':
			w.WriteByte('%')
		}
	}
}

// lengthOf is -1 for null, as in kcat.
func lengthOf(b []byte) int {
	if b == nil {
		return -1
	}
	return len(b)
}
