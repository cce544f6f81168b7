package document

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"slices"
)

const (
	// maxDepth is that of encoding/json.
	maxDepth = 10_000
	// maxNodes keeps an index within 64 MiB.
	maxNodes = 4 << 20
	// smallText is the length up to which the values of a text are not counted in advance.
	smallText = 8 << 10
)

// The errors of Parse.
var (
	ErrMalformed = errors.New("it is not valid JSON")
	ErrTooLarge  = errors.New("it has more than four million names and values")
)

// IndexSize returns an upper limit for the bytes that Parse allocates.
func IndexSize(text []byte) int {
	if len(text) <= smallText {
		return nodeBytes * len(text)
	}
	nodes := 1
	for _, before := range []byte(",:[{") {
		nodes += bytes.Count(text, []byte{before})
	}
	return nodeBytes * min(nodes, maxNodes)
}

// Parse makes a JSON text the document's Text, without a copy, and indexes it. It accepts what json.Valid does.
func (d *Document) Parse(text []byte) error {
	d.Reset()
	d.Text, d.own, d.borrowed = text, d.Text, true
	return d.Index()
}

// Index is Parse for a Text that was written without its values.
func (d *Document) Index() error {
	text := d.Text
	if len(text) > math.MaxInt32 {
		return ErrTooLarge
	}
	if d.Indexed && len(text) > smallText {
		d.nodes = slices.Grow(d.nodes, IndexSize(text)/nodeBytes)
	}
	p := parser{text: text, nodes: d.nodes, indexed: d.Indexed}
	valid := p.whole()
	d.nodes, d.compact = p.nodes, !p.spaced
	switch {
	case len(d.nodes) >= maxNodes:
		return ErrTooLarge
	case !valid:
		return ErrMalformed
	}
	return nil
}

// Check reports whether a text is valid JSON, and whether it then has no white space outside its strings.
func Check(text []byte) (valid, compact bool) {
	p := parser{text: text}
	valid = p.whole()
	return valid, valid && !p.spaced
}

// AppendCompact appends valid JSON without the white space outside its strings.
func AppendCompact(b, valid []byte) []byte {
	from := 0
	for i := 0; i < len(valid); i++ {
		switch c := valid[i]; {
		case c == '"':
			i = endOfString(valid, i) - 1
		case c <= ' ':
			b = append(b, valid[from:i]...)
			from = i + 1
		}
	}
	return append(b, valid[from:]...)
}

// parser reads JSON. Like the functions below, its methods return the index after what begins at i, or -1.
type parser struct {
	text            []byte
	nodes           []node
	indexed, spaced bool
}

func (p *parser) whole() bool {
	end := p.value(p.space(0), 0)
	return end >= 0 && p.space(end) == len(p.text)
}

func (p *parser) space(i int) int {
	for uint(i) < uint(len(p.text)) && isSpace[p.text[i]] {
		p.spaced = true
		i++
	}
	return i
}

func (p *parser) value(i, depth int) int {
	b := p.text
	if uint(i) >= uint(len(b)) || len(p.nodes) >= maxNodes {
		return -1
	}
	var end int
	var kind Kind
	switch b[i] {
	case '"':
		kind, end = String, endOfString(b, i)
	case '{':
		return p.container(i, depth+1, Object, '}')
	case '[':
		return p.container(i, depth+1, Array, ']')
	case 't':
		kind, end = True, endOfWord(b, i, "true")
	case 'f':
		kind, end = False, endOfWord(b, i, "false")
	case 'n':
		kind, end = Null, endOfWord(b, i, "null")
	default:
		kind, end = Number, endOfNumber(b, i)
	}
	p.add(kind, i, end)
	return end
}

func (p *parser) add(k Kind, start, end int) {
	if p.indexed {
		p.nodes = append(p.nodes, node{start: uint32(start), end: uint32(end), kind: k})
	}
}

func (p *parser) container(start, depth int, k Kind, closing byte) int {
	b, opened := p.text, len(p.nodes)
	p.add(k, start, start)
	i := p.space(start + 1)
	for more := !has(b, i, closing); more && depth <= maxDepth; {
		if k == Object {
			end := endOfString(b, i)
			p.add(String, i, end)
			if i = p.space(end); !has(b, i, ':') {
				return -1
			}
			i = p.space(i + 1)
		}
		i = p.space(p.value(i, depth))
		if more = has(b, i, ','); more {
			i = p.space(i + 1)
		}
	}
	if depth > maxDepth || !has(b, i, closing) {
		return -1
	}
	if p.indexed {
		p.nodes[opened].end = uint32(i + 1)
		p.nodes[opened].inside = uint32(len(p.nodes) - opened - 1)
	}
	return i + 1
}

var isSpace = [256]bool{' ': true, '\t': true, '\r': true, '\n': true}

func has(b []byte, i int, c byte) bool { return uint(i) < uint(len(b)) && b[i] == c }

func endOfWord(b []byte, i int, word string) int {
	if end := i + len(word); end <= len(b) && string(b[i:end]) == word {
		return end
	}
	return -1
}

func endOfString(b []byte, i int) int {
	if !has(b, i, '"') {
		return -1
	}
	for i++; uint(i) < uint(len(b)); {
		if i+8 <= len(b) {
			found := escaped(binary.LittleEndian.Uint64(b[i:])) & highs
			i += bits.TrailingZeros64(found) / 8
			if found == 0 {
				continue
			}
		}
		switch c := b[i]; {
		case c == '"':
			return i + 1
		case c == '\\':
			i = endOfEscape(b, i+1)
		case c < ' ':
			return -1
		default:
			i++
		}
	}
	return -1
}

func endOfEscape(b []byte, i int) int {
	if i >= len(b) {
		return -1
	}
	switch b[i] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return i + 1
	}
	if b[i] != 'u' || i+5 > len(b) {
		return -1
	}
	for _, c := range b[i+1 : i+5] {
		if c-'0' > 9 && (c|0x20)-'a' > 5 {
			return -1
		}
	}
	return i + 5
}

func endOfNumber(b []byte, i int) int {
	if has(b, i, '-') {
		i++
	}
	if has(b, i, '0') {
		i++
	} else {
		i = endOfDigits(b, i)
	}
	if has(b, i, '.') {
		i = endOfDigits(b, i+1)
	}
	if has(b, i, 'e') || has(b, i, 'E') {
		i++
		if has(b, i, '+') || has(b, i, '-') {
			i++
		}
		i = endOfDigits(b, i)
	}
	return i
}

func endOfDigits(b []byte, start int) int {
	i := start
	for i < len(b) && b[i]-'0' <= 9 {
		i++
	}
	if i == start {
		return -1
	}
	return i
}
