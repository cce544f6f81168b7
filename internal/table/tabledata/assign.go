package tabledata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
)

// slot is something that a column can hold: a field, or one branch of a field's union. A branch has a column of its own only if
// that held its values before the field became a union.
type slot struct {
	field SourceField
	index int // of the field
	// branch is "" for the field.
	branch      string
	branchIndex int
	source      SourceType
	// keys identify the field: its Protobuf number or its name, and then its name and aliases.
	keys []string
	// position is that of its column, or -1.
	position int
}

// assignment finds the columns for the fields of one struct.
type assignment struct {
	*adoption
	parent  *iceberg.Type
	source  SourceType
	where   place
	columns []int            // the candidates
	byKey   map[string][]int // the candidates that know a key
	taken   map[int]bool
	slots   []*slot
	// owners has the field of each candidate whose name is misleading. superseded marks those that had lost their name
	// to a rename before this schema.
	owners     map[int]string
	superseded map[int]bool
}

// assign returns the slots that have a column, after adding and renaming columns as needed.
func (a *adoption) assign(parent *iceberg.Type, source SourceType, where place) []*slot {
	m := &assignment{adoption: a, parent: parent, source: source, where: where, byKey: map[string][]int{}, taken: map[int]bool{}}
	m.columns = a.candidates(parent, where)
	for _, at := range m.columns {
		for _, key := range m.lineageAt(at).Keys {
			m.byKey[key] = append(m.byKey[key], at)
		}
	}
	m.createSlots()
	if a.known {
		m.recall()
	}
	// A column that a user has dropped or altered is replaced. But a field that got none must not move between verifications.
	if !a.known || !a.Types[a.current].Partial {
		m.resolveReusedNames()
		m.claim()
		m.removeDivertedBranches()
		m.recordAmbiguities()
		names := namesOf(parent.Fields, where)
		if where == atTop {
			names.partitionNames = a.layout.PartitionNames
		}
		m.rename(names)
		m.addColumns(names)
	} else {
		m.removeDivertedBranches()
	}
	m.slots = slices.DeleteFunc(m.slots, func(s *slot) bool { return s.position < 0 })
	for _, s := range m.slots {
		m.record(s)
	}
	return m.slots
}

func (m *assignment) lineageAt(at int) *lineage { return m.lineageOf(m.parent.Fields[at]) }

// createSlots puts the branches of a union after its field.
func (m *assignment) createSlots() {
	for i, f := range m.source.Fields {
		if f.Type.Kind == 0 {
			continue
		}
		keys := []string{keyOf(m.source, f), nameKey(f.Name)}
		for _, alias := range f.Aliases {
			keys = append(keys, nameKey(alias))
		}
		if m.source.Union {
			for _, alias := range f.Type.Aliases {
				keys = append(keys, nameKey(alias))
			}
		}
		m.slots = append(m.slots, &slot{field: f, index: i, source: f.Type, keys: keys, position: -1})
		if !f.Type.Union {
			continue
		}
		for b, branch := range f.Type.Fields {
			m.slots = append(m.slots, &slot{field: f, index: i, branch: branch.Name, branchIndex: b, source: branch.Type, keys: keys, position: -1})
		}
	}
}

// recall finds the columns that the history has recorded.
func (m *assignment) recall() {
	for _, s := range m.slots {
		for _, at := range m.byKey[nameKey(s.field.Name)] {
			held := m.lineageAt(at).holding(s.field.Name, s.branch)
			if held != nil && held.Types.has(m.current) && m.fits(m.parent.Fields[at], s.source) {
				s.position, m.taken[at] = at, true
				break
			}
		}
	}
}

// removeDivertedBranches leaves a union the branches without a column of their own. If there are none, it needs no column.
func (m *assignment) removeDivertedBranches() {
	var union *slot
	for _, s := range m.slots {
		if s.branch == "" {
			union = s
			continue
		}
		if s.position < 0 {
			continue
		}
		union.source.Fields = slices.Clone(union.source.Fields)
		union.source.Fields[s.branchIndex].Type = SourceType{}
		if !slices.ContainsFunc(union.source.Fields, func(f SourceField) bool { return f.Type.Kind != 0 }) {
			union.source, union.position = SourceType{}, -1
		}
	}
}

// rename releases all old names first, since one field may take that of another.
func (m *assignment) rename(names columnNames) {
	if m.known {
		return
	}
	due := map[int]string{}
	for _, s := range m.slots {
		for _, at := range m.columnsOfField(s) {
			if _, chosen := due[at]; !chosen && m.mayRename(m.lineageAt(at), s.field.Name) {
				due[at] = s.field.Name
				names.release(m.parent.Fields[at].Name)
			}
		}
	}
	for _, at := range m.columns {
		name, isDue := due[at]
		if !isDue {
			continue
		}
		l := m.lineageAt(at)
		l.Name, l.Schema = name, m.schemaID
		if !l.knows(nameKey(name)) {
			l.Keys = append(l.Keys, nameKey(name))
		}
		m.parent.Fields[at].Name = names.take(name)
		m.renamed = true
	}
}

// columnsOfField returns a slot's column, and those that its field had with other types. They are renamed together.
func (m *assignment) columnsOfField(s *slot) (list []int) {
	if s.position >= 0 {
		list = append(list, s.position)
	}
	for _, key := range s.keys {
		for _, at := range m.byKey[key] {
			switch e := m.evidenceFor(s, at); {
			case m.taken[at]:
			case e == aliasOfName, e == sameNumber && s.position >= 0 && m.lineageAt(at).Name == m.lineageAt(s.position).Name:
				list = append(list, at)
			}
		}
	}
	return list
}

// mayRename requires a newer schema, and that no other kind of record still has the column under its present name.
func (m *assignment) mayRename(l *lineage, name string) bool {
	if l.Name == name || !m.isOlder(l.Schema) {
		return false
	}
	agreed := append(m.usersOf(l, name), m.Types[m.current])
	for _, user := range m.usersOf(l, l.Name) {
		hasLabel := func(t adoptedType) bool { return t.Label == user.Label }
		if !slices.ContainsFunc(agreed, hasLabel) && !slices.Contains(m.source.Aliases, user.Label) {
			return false
		}
	}
	return true
}

func (m *assignment) addColumns(names columnNames) {
	for _, s := range m.slots {
		if s.position >= 0 || s.branch != "" || s.source.Kind == 0 {
			continue
		}
		if columnsFor(s.source) > m.free {
			m.Types[m.current].Partial, m.extended = true, true
			continue
		}
		name := s.field.Name
		if m.where == atTop && !m.key && isMetadataName(name) {
			name += "_2"
		}
		f := m.newField(names.take(name))
		l := &lineage{Name: s.field.Name, Schema: m.schemaID, OfKey: m.key && m.where == atTop}
		sameField := func(at int) bool { return m.lineageAt(at).Name == l.Name && !m.isOfOtherField(at, l.Name) }
		if at := slices.IndexFunc(m.columns, sameField); at >= 0 {
			older := m.parent.Fields[m.columns[at]]
			l.Beside = older.ID
			f.Doc = fmt.Sprintf("Added for schema %d: the values of its field that the column %s cannot hold.", m.schemaID, older.Name)
		}
		s.position = len(m.parent.Fields)
		m.parent.Fields = append(m.parent.Fields, f)
		m.Columns[f.ID] = l
		// Its nested columns are added later, and must not be promised to the next field too.
		nested := columnsFor(s.source) - 1
		m.free -= nested
		defer func() { m.free += nested }()
	}
}

// columnsFor counts the columns that a new field of a type takes.
func columnsFor(t SourceType) int {
	if t.Kind == iceberg.Struct && len(t.Fields) == 0 {
		return 2 // with its placeholder
	}
	n := 1
	for _, f := range t.Fields {
		n += columnsFor(f.Type)
	}
	return n
}

func isMetadataName(name string) bool {
	return strings.EqualFold(name, DecodedKeyColumn) ||
		slices.ContainsFunc(metadataFields[:], func(f iceberg.Field) bool { return strings.EqualFold(name, f.Name) })
}

func (m *assignment) record(s *slot) {
	l := m.lineageAt(s.position)
	if l.holding(s.field.Name, s.branch) == nil {
		l.Holds = append(l.Holds, holding{Field: s.field.Name, Branch: s.branch})
	}
	held := l.holding(s.field.Name, s.branch)
	if held.Types.has(m.current) {
		return
	}
	held.Types.add(m.current)
	m.extended = true
	for _, key := range s.keys {
		if !l.knows(key) {
			l.Keys = append(l.Keys, key)
		}
	}
}

// sortByID orders positions by the age of their columns. A user can reorder columns, but not change their ids.
func sortByID(positions []int, fields []iceberg.Field) {
	slices.SortFunc(positions, func(a, b int) int { return cmp.Compare(fields[a].ID, fields[b].ID) })
}
