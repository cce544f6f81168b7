package keystore

import (
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// keywords are the attributes that Java writes by name (RFC 2253); it writes the others as numbers.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// Name formats a DER distinguished name, such as a certificate's RawSubject, like Java's
// X500Principal.getName, which Kafka principals and ssl.principal.mapping.rules assume. It returns "" for an
// empty or malformed name.
func Name(subject []byte) string {
	var sets []asn1.RawValue
	if rest, err := asn1.Unmarshal(subject, &sets); err != nil || len(rest) > 0 {
		return ""
	}
	var names []string
	for _, set := range slices.Backward(sets) {
		var joint []string
		for rest := set.Bytes; len(rest) > 0; {
			var a attribute
			var err error
			if rest, err = asn1.Unmarshal(rest, &a); err != nil {
				return ""
			}
			joint = append(joint, a.String())
		}
		names = append(names, strings.Join(joint, "+"))
	}
	return strings.Join(names, ",")
}

func (a attribute) String() string {
	keyword := keywords[a.Type.String()]
	text, ok := textOf(a.Value)
	if keyword == "" {
		keyword, ok = a.Type.String(), false
	}
	if !ok {
		return keyword + "=#" + hex.EncodeToString(a.Value.FullBytes)
	}
	return keyword + "=" + escape(text)
}

// textOf is the text of the kinds of strings that Java takes for some. It reads all of them as UTF-8.
func textOf(v asn1.RawValue) (string, bool) {
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagT61String, asn1.TagBMPString:
		return string(v.Bytes), v.Class == asn1.ClassUniversal
	}
	return "", false
}

// escape puts a backslash before what means something in a name, and before spaces at both ends.
func escape(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case strings.ContainsRune(`,=+<>#;"\`, r):
			b.WriteByte('\\')
			b.WriteRune(r)
		case r == 0:
			b.WriteString(`\00`)
		default:
			b.WriteRune(r)
		}
	}
	inside := strings.Trim(b.String(), " \r")
	lead, trail, _ := strings.Cut(b.String(), inside)
	if inside == "" {
		lead, trail = b.String(), ""
	}
	spaced := func(s string) string {
		var b strings.Builder
		for _, r := range s {
			fmt.Fprintf(&b, `\%c`, r)
		}
		return b.String()
	}
	return spaced(lead) + inside + spaced(trail)
}
