package applycmd

import (
	"maps"
	"slices"
	"strings"

	"millrace/internal/client/apply"
)

// model is the section "Ownership and pruning" of docs/apply.md. It shares no code with package apply.
type model struct {
	// cluster has the incarnation of each thing that exists. Only a topic's changes, since nothing else has an ID.
	cluster map[string]int
	topics  int
	ties    map[tieKey]tie
}

type tieKey struct{ owner, thing string }

// tie is what an owner has to do with a thing that it has declared at some time.
type tie struct {
	declares, owns bool
	// incarnation is the one that was last declared or dropped, or 0.
	incarnation int
}

var modelOwners = []string{"a", "b", "c"}

func shareable(thing string) bool { return strings.HasPrefix(thing, "acl") }

func (m *model) create(thing string) {
	m.cluster[thing] = 1
	if thing == "topic" {
		m.topics++
		m.cluster[thing] = m.topics
	}
}

func (m *model) owns(owner, thing string) bool {
	t := m.ties[tieKey{owner, thing}]
	return t.owns && t.incarnation == m.cluster[thing]
}

// declarations has the things in the file of each owner.
type declarations map[string]map[string]bool

// prediction is what a run must do. creates and deletes have the owner for whom a thing is changed.
type prediction struct {
	refused          bool
	creates, deletes map[string]string
	remaining        map[tieKey]bool
	// ties are in force once the run has begun to write.
	ties map[tieKey]tie
}

func (m *model) predict(files declarations, o apply.Options) prediction {
	p := prediction{creates: map[string]string{}, deletes: map[string]string{}, remaining: map[tieKey]bool{}, ties: maps.Clone(m.ties)}
	owners := slices.Sorted(maps.Keys(files))
	for key, t := range p.ties {
		t.declares = t.declares && files[key.owner] == nil
		p.ties[key] = t
	}
	for _, owner := range owners {
		for thing := range files[owner] {
			m.declare(&p, tieKey{owner, thing}, files, o)
		}
	}
	for _, owner := range owners {
		for key, t := range p.ties {
			if key.owner == owner && !t.declares {
				m.drop(&p, key, o)
			}
		}
	}
	maps.DeleteFunc(p.remaining, func(key tieKey, _ bool) bool { return p.deletes[key.thing] != "" })
	return p
}

func (m *model) declare(p *prediction, key tieKey, files declarations, o apply.Options) {
	owns := o.Adopt || m.owns(key.owner, key.thing)
	for _, other := range modelOwners {
		theirs := tieKey{other, key.thing}
		switch {
		case other == key.owner || shareable(key.thing):
			continue
		case files[other][key.thing]:
			p.refused = true
		case files[other] != nil:
			owns = owns || m.owns(other, key.thing)
		case m.ties[theirs].declares || m.ties[theirs].owns:
			p.refused = p.refused || !o.Adopt
		}
		delete(p.ties, theirs)
	}
	t := m.ties[key]
	t.declares = true
	if m.cluster[key.thing] != 0 {
		t.owns, t.incarnation = owns, m.cluster[key.thing]
	} else if p.creates[key.thing] == "" {
		p.creates[key.thing] = key.owner
	}
	if !t.owns && m.cluster[key.thing] == 0 {
		t.incarnation = 0
	}
	p.ties[key] = t
}

func (m *model) drop(p *prediction, key tieKey, o apply.Options) {
	t, present := p.ties[key], m.cluster[key.thing]
	replaced := t.incarnation != 0 && t.incarnation != present
	if present == 0 || replaced || o.Release {
		delete(p.ties, key)
		return
	}
	t.incarnation = present
	p.ties[key] = t
	p.remaining[key] = true
	wanted := slices.ContainsFunc(modelOwners, func(owner string) bool { return p.ties[tieKey{owner, key.thing}].declares })
	entitled := o.Prune && (t.owns || o.Adopt)
	if entitled && !wanted && p.deletes[key.thing] == "" {
		p.deletes[key.thing] = key.owner
	}
}
