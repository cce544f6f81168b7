package jsonschema

import "strconv"

func (c *comparer) arrays(r, w *node) (f findings) {
	rs, ws := r.compiled, w.compiled
	longest := ws.MaxItems
	if length := len(w.tuple); w.rest.acceptsNone() && (longest == nil || length < *longest) {
		longest = &length
	}
	f.count(r.path, "maxItems", "MAX_ITEMS", upper, rs.MaxItems, longest)
	f.count(r.path, "minItems", "MIN_ITEMS", lower, rs.MinItems, ws.MinItems)
	if rs.UniqueItems && !ws.UniqueItems {
		f.add("UNIQUE_ITEMS_ADDED", r.path+"/uniqueItems", "The reader's schema requires unique items, and the writer's does not. Remove uniqueItems.")
	}
	for i := range max(len(r.tuple), len(w.tuple)) {
		f.merge(c.tupleItem(r, w, i))
	}
	switch found := c.compare(r.rest, w.rest); {
	case len(found) == 0:
	case r.rest.acceptsNone():
		f.add("ADDITIONAL_ITEMS_REMOVED", r.path+"/additionalItems", "The reader's schema allows no further items, but the writer's does. Allow them.")
	case len(r.tuple) > 0 && w.rest.acceptsAll():
		f.add("ADDITIONAL_ITEMS_NARROWED", r.rest.path, "The reader's schema restricts the items after the tuple, and the writer's does not. Remove the restriction.")
	default:
		f.merge(found)
	}
	f.merge(c.contains(r, w))
	if !c.reads(r.unevaluatedItems, w.unevaluatedItems) {
		f.add("ADDITIONAL_ITEMS_NARROWED", r.path+"/unevaluatedItems", "The reader's unevaluatedItems allows less than the writer's. Keep the writer's.")
	}
	return f
}

// tupleItem compares one position that at least one of the two tuples has.
func (c *comparer) tupleItem(r, w *node, i int) (f findings) {
	switch {
	case i < len(r.tuple) && i < len(w.tuple):
		return c.compare(r.tuple[i], w.tuple[i])
	case i >= len(r.tuple):
		path := r.path + "/items/" + strconv.Itoa(i)
		if c.reads(r.rest, w.tuple[i]) {
			break
		}
		if r.rest.acceptsNone() {
			f.add("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", path, "The reader's tuple lacks the writer's item %d, and allows no further items. Keep the item.", i)
		} else {
			f.add("ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path,
				"The reader's tuple lacks the writer's item %d, and its schema for further items does not read it. Keep the item.", i)
		}
	case w.rest.acceptsNone() || r.tuple[i].acceptsAll():
	case len(w.tuple) == 0:
		f.add("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", r.tuple[i].path, "The reader's schema is a tuple, but the writer's is a list. Keep one schema for all items.")
	case w.rest.acceptsAll():
		f.add("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", r.tuple[i].path,
			`The reader's tuple adds item %d, where the writer's allows any value. Items can be added only to a tuple that allows no further items.`, i)
	case !c.reads(r.tuple[i], w.rest):
		f.add("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", r.tuple[i].path,
			"The reader's tuple adds item %d, which does not read the writer's further items. Give it their schema.", i)
	}
	return f
}

func (c *comparer) contains(r, w *node) (f findings) {
	if r.contains == nil {
		return nil
	}
	rs, ws := r.compiled, w.compiled
	// With an upper limit, it also matters that the reader counts no more items than the writer.
	if w.contains == nil || !c.reads(r.contains, w.contains) || (rs.MaxContains != nil && !c.reads(w.contains, r.contains)) {
		f.add("CONTAINS_CHANGED", r.path+"/contains", `The reader's "contains" may refuse the writer's arrays. Keep the writer's, or remove it.`)
		return f
	}
	orOne := func(n *int) *int {
		if n == nil {
			return new(1)
		}
		return n
	}
	f.count(r.path, "minContains", "MIN_CONTAINS", lower, orOne(rs.MinContains), orOne(ws.MinContains))
	f.count(r.path, "maxContains", "MAX_CONTAINS", upper, rs.MaxContains, ws.MaxContains)
	return f
}
