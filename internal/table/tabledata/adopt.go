package tabledata

import (
	"slices"

	"millrace/internal/table/iceberg"
)

// adoption gives each field of a source type a column, and records that in the history. For a type that the history has, it only
// finds those columns again.
type adoption struct {
	plan
	*history
	base     [baseColumns]int
	schemaID int32
	order    versionOrder
	key      bool
	// current is the position in Types of the type that is being placed, and known is set if it was there before.
	current int
	known   bool
}

func adopt(l Layout, schemaID int32, order versionOrder, source SourceType, key bool) (_ *plan, err error) {
	a := &adoption{plan: newPlan(l), schemaID: schemaID, order: order, key: key}
	if a.base, err = findBase(l.Schema); err != nil {
		return nil, err
	}
	if a.history, err = parseHistory(l); err != nil {
		return nil, err
	}
	table := iceberg.Type{Kind: iceberg.Struct, Fields: a.layout.Schema.Fields}
	a.addMetadata(&table)
	switch {
	case key:
		a.root = a.adoptWhole(&table, "key", wrapped(DecodedKeyColumn, source))
	case source.Union:
		a.root = a.adoptUnion(&table, source)
	case source.Kind != iceberg.Struct:
		a.root = a.adoptWhole(&table, "value", wrapped(wholeValueColumn, source))
	default:
		a.root = a.adoptRecord(&table, source)
	}
	a.layout.Schema.Fields = table.Fields
	if a.outdated() {
		a.layout.Fields, err = encodeProperty(a.history, maxFieldsBytes)
	}
	return &a.plan, err
}

// addMetadata adds the metadata columns that the rows need. They do not count towards MaxColumns.
func (a *adoption) addMetadata(table *iceberg.Type) {
	names := namesOf(table.Fields, atTop)
	for i, at := range a.metadataPositions(table.Fields) {
		want := metadataFields[i]
		if at >= 0 && holdsBase(table.Fields[at], want) {
			a.free++
			continue
		}
		if a.key != (i == metaKeySchemaID) {
			continue
		}
		f := a.newField(names.take(want.Name))
		f.Type = want.Type
		table.Fields = append(table.Fields, f)
		a.Metadata[i] = f.ID
		a.free++
	}
	a.metadata = new(a.metadataPositions(table.Fields))
}

// begin makes a type the current one.
func (a *adoption) begin(t adoptedType) {
	a.current = a.find(t)
	a.known = a.current >= 0
	if !a.known {
		a.current = len(a.Types)
		a.Types = append(a.Types, t)
		a.extended = true
	}
}

// adoptWhole places a value that is the only field of the source.
func (a *adoption) adoptWhole(table *iceberg.Type, role string, source SourceType) projection {
	a.begin(describeType(a.schemaID, role, source))
	p := a.fitStruct(table, source, atTop)
	p.wraps = true
	return p
}

// adoptRecord places a record's fields at the top, unless the table already has the record as the branch of a union.
func (a *adoption) adoptRecord(table *iceberg.Type, source SourceType) projection {
	t, member := describeType(a.schemaID, "record", source), wrapped(source.Label, source)
	isMember := a.find(describeType(a.schemaID, "member", member)) >= 0
	if isMember || (a.find(t) < 0 && a.hasBranchColumn(table, source.Label, source)) {
		return a.adoptWhole(table, "member", member)
	}
	a.begin(t)
	p := a.fitStruct(table, source, atTop)
	if !a.known && a.layout.Envelope != "" {
		a.Types[a.current].Order = p.columnIDs(table.Fields)
		if a.layout.RecordsWarnings {
			a.Types[a.current].Defaulted = p.defaultedIDs(source, table.Fields)
		}
	}
	return p
}

// hasBranchColumn reports whether a top-level union has given a branch a column. Only unions have no label.
func (a *adoption) hasBranchColumn(table *iceberg.Type, name string, branch SourceType) bool {
	return slices.ContainsFunc(a.candidates(table, atTop), func(at int) bool {
		l := a.lineageOf(table.Fields[at])
		switch {
		case l.Name != name || !a.fits(table.Fields[at], branch):
			return false
		case l.Inherited && a.sharedFields(iceberg.Field{Type: *table}, branch) == 0:
			return true
		}
		return slices.ContainsFunc(a.usersOf(l, name), func(t adoptedType) bool { return t.Label == "" })
	})
}

// adoptUnion gives each branch of a top-level union a column. A branch whose fields are already top-level columns stays in those.
func (a *adoption) adoptUnion(table *iceberg.Type, source SourceType) projection {
	whole := describeType(a.schemaID, "union", source)
	isNew := a.find(whole) < 0
	source.Fields = slices.Clone(source.Fields)
	var flattened []diversion
	for i, f := range source.Fields {
		branch := f.Type
		if branch.Kind != iceberg.Struct {
			branch = wrapped(wholeValueColumn, branch)
		}
		t := describeType(a.schemaID, "branch of "+whole.Shape, branch)
		stays := a.find(t) >= 0
		if isNew {
			stays = !a.hasBranchColumn(table, f.Name, f.Type) && a.wasAtTop(table, f.Type)
		}
		if stays {
			a.begin(t)
			p := a.fitStruct(table, branch, atTop)
			p.wraps = f.Type.Kind != iceberg.Struct
			flattened = append(flattened, diversion{i, p})
			source.Fields[i].Type = SourceType{}
		}
	}
	a.begin(whole)
	p := a.fitStruct(table, source, atTop)
	p.diverted = flattened
	return p
}

// wasAtTop reports whether the table has had the values of a union's branch without the union.
func (a *adoption) wasAtTop(table *iceberg.Type, branch SourceType) bool {
	return slices.ContainsFunc(a.candidates(table, atTop), func(at int) bool {
		column := table.Fields[at]
		l := a.lineageOf(column)
		if branch.Kind != iceberg.Struct {
			return l.Name == wholeValueColumn && a.fits(column, branch)
		}
		if l.Inherited && len(l.Holds) == 0 {
			return slices.ContainsFunc(branch.Fields, func(f SourceField) bool { return l.knows(nameKey(f.Name)) })
		}
		return slices.ContainsFunc(a.usersOf(l, l.Name), func(t adoptedType) bool { return branch.answersTo(t.Label) })
	})
}

// candidates returns the positions of the columns of a struct that can hold fields, oldest first.
func (a *adoption) candidates(parent *iceberg.Type, where place) (list []int) {
	for at, f := range parent.Fields {
		reserved := slices.Contains(a.base[:], at) || slices.Contains(a.Metadata[:], f.ID)
		if where != atTop {
			list = append(list, at)
		} else if !reserved && a.lineageOf(f).OfKey == a.key {
			list = append(list, at)
		}
	}
	sortByID(list, parent.Fields)
	return list
}

// fit extends a column that fits the source, or that is new.
func (a *adoption) fit(column *iceberg.Field, source SourceType, where place) projection {
	if column.Type.Kind == 0 {
		a.setType(&column.Type, source)
		for _, f := range column.Type.Fields {
			a.Columns[f.ID] = &lineage{}
		}
	}
	if source.Kind == 0 {
		return projection{}
	}
	l := a.lineageOf(*column)
	if !l.Typed {
		l.Union = a.isUnion(*column, source)
		l.Typed, l.Label, l.Meaning = true, source.Label, source.Meaning
		a.extended = true
	}
	switch {
	case l.Union && !source.Union:
		union := wrapped(source.Label, source)
		union.Union = true
		p := a.fitStruct(&column.Type, union, where)
		p.wraps = true
		return p
	case source.Kind == iceberg.Struct:
		return a.fitStruct(&column.Type, source, where)
	case len(source.Fields) > 0:
		p := projection{step: stepCollection}
		for i, f := range source.Fields {
			p.parts = append(p.parts, a.fit(&column.Type.Fields[i], f.Type, placeIn(source.Kind)))
		}
		p.width, _ = measureFields(column.Type.Fields)
		return p
	}
	p, widened, _ := fitPrimitive(&column.Type, source)
	a.extended = a.extended || widened
	return p
}

func (a *adoption) fitStruct(column *iceberg.Type, source SourceType, where place) projection {
	p := projection{step: stepStruct, parts: make([]projection, len(source.Fields)), inPlace: true}
	for i, f := range source.Fields {
		p.parts[i] = projection{step: stepNoColumn, name: f.Name}
	}
	slots := a.assign(column, source, where)
	for _, s := range slots {
		part := &p.parts[s.index]
		placed := a.fit(&column.Fields[s.position], s.source, inStruct)
		placed.name, placed.position = s.field.Name, s.position
		if s.branch == "" {
			placed.diverted = part.diverted
			*part = placed
		} else {
			part.diverted = append(part.diverted, diversion{s.branchIndex, placed})
		}
		p.inPlace = p.inPlace && s.branch == "" && s.position == s.index
	}
	a.addPlaceholder(column)
	p.width = len(column.Fields)
	p.inPlace = p.inPlace && p.width == len(p.parts) && p.width == len(slots)
	return p
}

// fits reports whether a column can hold the source's values, and keep its meaning. A struct can always gain fields.
func (a *adoption) fits(column iceberg.Field, source SourceType) bool {
	l, t := a.lineageOf(column), column.Type
	switch {
	case source.Kind == 0:
		return true
	case t.Kind == iceberg.Struct && slices.ContainsFunc(t.Fields, isRequired):
		return false
	case a.isUnion(column, source):
		return source.Union || source.Label != ""
	case source.Union, l.Typed && l.Meaning != source.Meaning:
		return false
	case t.Kind == iceberg.Struct || source.Kind == iceberg.Struct:
		return t.Kind == source.Kind
	case len(source.Fields) > 0:
		return t.Kind == source.Kind && a.fitsItems(t.Fields, source)
	case t.Kind == iceberg.String && source.Kind == iceberg.Binary:
		return l.Inherited // the legacy rules have put such values there
	}
	_, _, ok := fitPrimitive(&t, source)
	return ok
}

func (a *adoption) fitsItems(columns []iceberg.Field, source SourceType) bool {
	for i, f := range source.Fields {
		if isMapKey(source, i) && columns[i].Type.Kind == iceberg.Int && f.Type.Kind == iceberg.Long {
			return false // Iceberg cannot promote a map's keys
		}
		if columns[i].Required != isMapKey(source, i) || !a.fits(columns[i], f.Type) {
			return false
		}
	}
	return true
}

// isUnion reports whether a column has a field for each branch of a union. The legacy rules did not record that, so the names
// in an inherited column decide.
func (a *adoption) isUnion(column iceberg.Field, source SourceType) bool {
	l := a.lineageOf(column)
	switch {
	case l.Typed:
		return l.Union
	case !l.Inherited:
		return source.Union
	case column.Type.Kind != iceberg.Struct:
		return false
	case source.Union:
		return a.sharedFields(column, source) > 0
	}
	return a.sharedFields(column, source) == 0 && a.sharedFields(column, wrapped(source.Label, source)) > 0
}

// sharedFields counts the fields of a struct whose names a struct column knows.
func (a *adoption) sharedFields(column iceberg.Field, source SourceType) (n int) {
	for _, f := range source.Fields {
		key := nameKey(f.Name)
		if slices.ContainsFunc(column.Type.Fields, func(child iceberg.Field) bool { return a.lineageOf(child).knows(key) }) {
			n++
		}
	}
	return n
}
