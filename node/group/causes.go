package group

import (
	"fmt"
	"strings"
	"unicode"
)

// Limits on text that a member may have supplied.
const (
	maxCause = 300 // bytes
	maxNamed = 80  // bytes of a name
)

// shorten truncates client-supplied text to limit memory use, and replaces terminal control characters.
func shorten(text string, most int) string {
	short := text[:min(len(text), most)]
	short = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(short, ""))
	if len(text) > most {
		short += "…"
	}
	return short
}

// label names a member in the cause of a rebalance.
func label(id, instance, client, host string) string {
	text := "member " + shorten(id, maxNamed)
	if instance != "" {
		text = "static member " + shorten(instance, maxNamed)
	}
	return fmt.Sprintf("%s (client %s at %s)", text, shorten(client, maxNamed), shorten(strings.TrimPrefix(host, "/"), maxNamed))
}

func (m *member) label() string { return label(m.id, m.instanceID, m.clientID, m.clientHost) }

func (m *consumerMember) label() string { return label(m.id, m.instance(), m.clientID, m.clientHost) }

// withReason appends the reason that a client sent.
func withReason(cause, said string) string {
	if said == "" {
		return cause
	}
	return cause + ", saying: " + shorten(said, maxNamed)
}
