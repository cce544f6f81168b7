package schemas

import (
	"fmt"
	"strings"
	"unicode"

	"millrace/internal/base/ordered"
)

// The estimates of an image's memory, beside its texts.
const (
	// keyBytes is for a key of the topic, with the version or setting that it stands for and their index entries.
	keyBytes = 1024
	// entryBytes is for a reference, a retired id, or the highest id of a context.
	entryBytes = 256
)

// Bytes estimates the memory of the image.
func (m *Image) Bytes() int64 { return m.bytes }

func (c *Content) bytes() int64 {
	n := len(c.Type) + len(c.Text) + len(c.Metadata) + len(c.RuleSet)
	for _, r := range c.References {
		n += entryBytes + len(r.Name) + len(r.Subject)
	}
	return int64(n)
}

// spellingBytes is the memory of a record that is not a tombstone. That of a schema's content is counted apart, since
// versions share it.
func spellingBytes(k recordKey, r Record) int64 {
	if k.Kind == kindSchema {
		return int64(keyBytes + 2*len(r.Key))
	}
	return int64(keyBytes + 2*len(r.Key) + len(r.Value))
}

func (s *spellings) bytes() (n int64) {
	if s != nil {
		for _, one := range s.list {
			n += one.bytes
		}
	}
	return n
}

func (d *deletedID) bytes() int64 {
	if d == nil {
		return 0
	}
	return int64(entryBytes + len(d.Context) + len(d.Digest) + len(d.Subject))
}

// isUsed reports whether a version has this copy of a schema.
func (m *Image) isUsed(s *Schema) bool {
	for v := range m.Uses(s) {
		if v.Schema == s {
			return true
		}
	}
	return false
}

// setOverwritten replaces an entry of overwritten, or with nil deletes it.
func (m *Image) setOverwritten(id key, v *Version) {
	if old, ok := m.overwritten.Get(id); ok {
		m.bytes -= keyBytes + old.bytes()
	}
	if v == nil {
		m.overwritten = m.overwritten.Delete(id)
		return
	}
	m.bytes += keyBytes + v.bytes()
	m.overwritten = m.overwritten.Set(id, v)
}

// Share is the memory that an image may take (decision 156).
//
// Up to openPercent of it, every record is admitted. Beyond that a holder may grow only while it has little compared to
// what is still free, so that those who hold the most are refused first. The holder of a subject is its namespace.
// Outside namespaces it has two: its topic, and all subjects that begin with the same word, which are likely a team's.
type Share struct {
	Bytes int64
	// NamespaceOf returns the prefix of a topic's namespace, or "".
	NamespaceOf func(topic string) string
}

const openPercent = 70

type holderKind int

const (
	namespaceHolder holderKind = iota
	topicHolder
	wordHolder
)

// maxPerFree is what a holder may have for each free byte. A namespace alone stops at 75%. A word may stand for several
// teams, so it goes on to 87.5% with small topics.
var maxPerFree = [...]float64{namespaceHolder: 3, topicHolder: 1.0 / 8, wordHolder: 7}

type holder struct {
	kind holderKind
	name string
}

func (h holder) String() string {
	switch h.kind {
	case namespaceHolder:
		return "namespace '" + h.name + "'"
	case topicHolder:
		return "the subjects of '" + h.name + "'"
	}
	return "the subjects that begin with '" + h.name + "'"
}

func (s Share) holdersOf(subject string) []holder {
	topic, _ := TopicOf(subject)
	if topic == "" {
		_, topic = Split(subject)
	}
	if prefix := s.NamespaceOf(topic); prefix != "" {
		return []holder{{namespaceHolder, prefix}}
	}
	word := topic
	if end := strings.IndexFunc(topic, func(c rune) bool { return !unicode.IsLetter(c) }); end >= 0 {
		word = topic[:end]
	}
	return []holder{{topicHolder, topic}, {wordHolder, word}}
}

// holdings calls add with the parts of an image's memory, and their holders.
func (s Share) holdings(m *Image, add func(holder, int64)) {
	charge := func(subject string, bytes int64) {
		for _, h := range s.holdersOf(subject) {
			add(h, bytes)
		}
	}
	for k, list := range m.spellings.All {
		charge(k.name, list.bytes())
	}
	counted := map[*Schema]bool{}
	for _, versions := range []ordered.Map[key, *Version]{m.versions, m.overwritten} {
		for _, v := range versions.All {
			if !counted[v.Schema] {
				counted[v.Schema] = true
				charge(v.Subject, v.bytes())
			}
		}
	}
	for _, d := range m.retired.All {
		charge(d.Subject, d.bytes())
	}
}

// Largest names the holder that has the most of an image, and returns its bytes.
func (s Share) Largest(m *Image) (name string, bytes int64) {
	held, largest := map[holder]int64{}, holder{}
	s.holdings(m, func(h holder, n int64) {
		held[h] += n
		if held[h] > bytes {
			largest, bytes = h, held[h]
		}
	})
	return largest.String(), bytes
}

// Refusal returns the error for a record that has no room. The detail ends its first sentence.
func (s Share) Refusal(detail string) error {
	return refuse(NotPermitted, "The registry has too little left of its %d MiB of the broker's memory%s. "+
		"Delete unused versions permanently, or raise the memory limit.", s.Bytes>>20, detail)
}

// Admission applies a Share to successive records.
type Admission struct {
	Share
	// Image includes the records that were admitted.
	Image *Image
	// Pending is the memory of records that were admitted earlier, but that Image lacks. Any holder may have them.
	Pending int64
	// Decided means that the records come from a decision on Image. Deletions, repairs and global settings then pass.
	Decided bool

	// held is nil until the image is beyond openPercent.
	held map[holder]int64
}

// Admit applies a record to Image, or returns why it has no room.
func (a *Admission) Admit(r Record) error {
	after := a.Image.Apply(0, r)
	growth, total := after.bytes-a.Image.bytes, after.bytes+a.Pending
	if a.held == nil && (growth <= 0 || 100*total <= openPercent*a.Bytes) {
		a.Image = after
		return nil
	}
	if a.held == nil {
		a.held = map[holder]int64{}
		a.holdings(a.Image, func(h holder, n int64) { a.held[h] += n })
	}
	k, _ := parseKey(r.Key)
	judged := growth > 0 && 100*total > openPercent*a.Bytes && !a.exempts(k)
	for _, h := range a.holdersOf(k.Subject) {
		a.held[h] += growth
		if held := a.held[h] + a.Pending; judged && float64(held) > maxPerFree[h.kind]*float64(a.Bytes-total) {
			return a.Refusal(fmt.Sprintf(", and keeps that for smaller holders: %v would have %d KiB", h, held>>10))
		}
	}
	a.Image = after
	return nil
}

func (a *Admission) exempts(k recordKey) bool {
	switch {
	case !a.Decided:
		return false
	case k.Kind == kindSchema:
		return a.Image.version(k.Subject, k.Version) != nil
	}
	return k.Kind == kindNoop || (k.Kind != kindContext && k.Subject == "")
}
