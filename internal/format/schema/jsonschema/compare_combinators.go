package jsonschema

import "slices"

// likelyFirst orders the parts of one schema by how likely they correspond to part i of the other: the same definition, the same
// position, then the rest. An unchanged list of alternatives is so compared in linear time.
func (c *comparer) likelyFirst(parts []*node, other *node, i int) []*node {
	c.charge(len(parts) / 64)
	other = other.resolved()
	best := slices.IndexFunc(parts, func(p *node) bool {
		p = p.resolved()
		return p.path == other.path && p.form == other.form
	})
	if best < 0 && i < len(parts) {
		best = i
	}
	if best <= 0 {
		return parts
	}
	return slices.Concat(parts[best:best+1], parts[:best], parts[best+1:])
}

// readerAllOf requires each of the reader's parts to read the writer.
func (c *comparer) readerAllOf(r, w *node) (f findings) {
	for i, part := range r.parts {
		if w.form == allOf && c.reads(part, c.likelyFirst(w.parts, part, i)[0]) {
			continue
		}
		found := c.compare(part, w)
		if len(found) > 0 && w.form == allOf && len(r.parts) > len(w.parts) && i >= len(w.parts) {
			f.add("PRODUCT_TYPE_EXTENDED", part.path, "The reader's schema adds a subschema that all values must match, and the writer's values may not. Remove it.")
			continue
		}
		f.merge(found)
	}
	return f
}

// writerAllOf needs one part of the writer that the reader reads, since the writer's values match all of them.
func (c *comparer) writerAllOf(r, w *node) findings {
	parts := c.likelyFirst(w.parts, r, 0)
	if slices.ContainsFunc(parts, func(part *node) bool { return c.reads(r, part) }) {
		return nil
	}
	if r.isUnion() && len(c.readerUnion(r, w)) == 0 {
		return nil
	}
	return c.compare(r, parts[0])
}

// writerUnion requires the reader to read each of the writer's alternatives.
func (c *comparer) writerUnion(r, w *node) (f findings) {
	if r.form == oneOf && w.form == anyOf && !disjointTypes(r.parts) {
		f.add("COMBINED_TYPE_CHANGED", r.path, "The reader's schema has oneOf where the writer's has anyOf, so it refuses values that match several alternatives. Keep anyOf.")
	}
	for i, part := range w.parts {
		if r.isUnion() && c.reads(c.likelyFirst(r.parts, part, i)[0], part) {
			continue
		}
		found := c.compare(r, part)
		if len(found) > 0 && r.isUnion() && len(r.parts) < len(w.parts) {
			f.add("SUM_TYPE_NARROWED", r.path, "The reader's schema lacks the writer's alternative %s. Alternatives can be added, but not removed.", part.resolved().path)
			continue
		}
		f.merge(found)
	}
	return f
}

func disjointTypes(parts []*node) bool {
	var seen typeSet
	for _, part := range parts {
		if seen&possibleTypes(part) != 0 {
			return false
		}
		seen |= possibleTypes(part)
	}
	return true
}

// readerUnion needs an alternative that reads the writer, or one for each of the writer's types.
func (c *comparer) readerUnion(r, w *node) (f findings) {
	if slices.ContainsFunc(r.parts, func(part *node) bool { return c.reads(part, w) }) {
		return nil
	}
	if w.form == plain {
		var single []*node
		for _, t := range []typeSet{nullType, booleanType, numberType, stringType, arrayType, objectType} {
			if w.written&t != 0 {
				narrowed := *w
				narrowed.types, narrowed.written = w.written&t, w.written&t
				single = append(single, &narrowed)
			}
		}
		if len(single) > 1 {
			for _, narrowed := range single {
				f.merge(c.compare(r, narrowed))
			}
			return f
		}
	}
	f.add("COMBINED_TYPE_SUBSCHEMAS_CHANGED", r.path, "No alternative in the reader's schema reads the writer's %s (%v). Keep an alternative that does.", w.path, w.written)
	// The alternative that was probably meant shows what to change.
	for _, part := range c.likelyFirst(r.parts, w, 0) {
		if possibleTypes(part)&w.written != 0 {
			f.merge(c.compare(part, w))
			break
		}
	}
	return f
}

// negation requires that the reader excludes no more than the writer, so the roles are exchanged.
func (c *comparer) negation(r, w *node) (f findings) {
	excluded := r.parts[0]
	switch {
	case excluded.acceptsNone() || w.types&possibleTypes(excluded) == 0:
	case w.form != negation:
		f.add("TYPE_CHANGED", r.path+"/not", `The reader's schema excludes values with "not" that the writer's allows. Remove it.`)
	case !c.reads(w.parts[0], excluded):
		f.add("NOT_TYPE_EXTENDED", r.path+"/not", `The reader's "not" excludes more than the writer's. It can only be narrowed.`)
	}
	return f
}

// conditional compares the branches of equivalent conditions. Otherwise both branches must read the writer.
func (c *comparer) conditional(r, w *node) (f findings) {
	if w.form == conditional && c.reads(r.parts[0], w.parts[0]) && c.reads(w.parts[0], r.parts[0]) {
		f.merge(c.compare(r.parts[1], w.parts[1]))
		f.merge(c.compare(r.parts[2], w.parts[2]))
	} else if !c.reads(r.parts[1], w) || !c.reads(r.parts[2], w) {
		f.add("CONDITION_CHANGED", r.path+"/if", `The reader's schema adds or changes an "if" whose branches may refuse the writer's values. Keep the writer's condition.`)
	}
	return f
}
