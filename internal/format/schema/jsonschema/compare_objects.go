package jsonschema

import "slices"

func (c *comparer) objects(r, w *node) (f findings) {
	c.charge(len(r.names) + len(w.names) + len(r.compiled.Required) + len(w.compiled.Required) + len(r.patterns)*len(w.patterns)/16)
	f.count(r.path, "maxProperties", "MAX_PROPERTIES", upper, r.compiled.MaxProperties, w.compiled.MaxProperties)
	f.count(r.path, "minProperties", "MIN_PROPERTIES", lower, r.compiled.MinProperties, w.compiled.MinProperties)
	for _, name := range r.names {
		if w.properties[name] == nil {
			f.merge(c.addedProperty(r, w, name))
		}
	}
	for _, name := range w.names {
		f.merge(c.writtenProperty(r, w, name))
	}
	f.merge(c.undeclaredProperties(r, w))
	f.merge(required(r, w))
	f.merge(c.dependencies(r, w))
	f.merge(c.propertyNames(r, w))
	return f
}

// matching returns the schemas of the patternProperties that apply to a name.
func (c *comparer) matching(n *node, name string) (schemas []*node) {
	for _, p := range n.patterns {
		if c.matches(p.pattern, name) {
			schemas = append(schemas, p.schema)
		}
	}
	return schemas
}

func (c *comparer) readsOneOf(r *node, writers []*node) bool {
	return slices.ContainsFunc(writers, func(w *node) bool { return c.reads(r, w) })
}

// addedProperty checks a property that only the reader declares against what the writer may have written under that name.
func (c *comparer) addedProperty(r, w *node, name string) (f findings) {
	property, written := r.properties[name], c.matching(w, name)
	if len(written) == 0 && w.additional.acceptsAll() {
		// Karapace refuses even a property that accepts everything. That is followed only for a writer without any properties.
		if !c.lenient && (!property.acceptsAll() || len(w.names) == 0) {
			f.add("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", property.path, "The reader's schema adds the property %s, but the writer's is open, so its "+
				`data may hold any value under that name. Properties can be added only if the writer's schema has "additionalProperties": false, `+
				"or under the compatibilityPolicy LENIENT.", show(name))
		}
		return f
	}
	if len(written) == 0 {
		written = []*node{w.additional}
	}
	if !c.readsOneOf(property, written) {
		f.add("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", property.path,
			"The reader's schema adds the property %s, which does not read what the writer's %s allows under that name. Use that schema, or another name.",
			show(name), written[0].path)
	}
	return f
}

// writtenProperty checks a property that the writer declares against all that the reader applies to it.
func (c *comparer) writtenProperty(r, w *node, name string) (f findings) {
	readers := c.matching(r, name)
	written := append(c.matching(w, name), w.properties[name])
	if declared := r.properties[name]; declared != nil {
		for _, reader := range append(readers, declared) {
			if !c.readsOneOf(reader, written) {
				f.merge(c.compare(reader, w.properties[name]))
			}
		}
		return f
	}
	closed := len(readers) == 0 && r.additional.acceptsNone()
	if closed && c.lenient {
		return nil
	}
	if len(readers) == 0 {
		readers = []*node{r.additional}
	}
	for _, reader := range readers {
		if c.readsOneOf(reader, written) {
			continue
		}
		path := r.path + "/properties/" + pointerToken(name)
		if closed {
			f.add("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", path,
				"The reader's schema lacks the writer's property %s, and allows no additional properties. Keep it as an optional property.", show(name))
		} else {
			f.add("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path,
				"The reader's schema lacks the writer's property %s, and %s does not read its values. Keep it as an optional property.", show(name), reader.path)
		}
	}
	return f
}

// undeclaredProperties compares the content models. Different patterns are assumed to match different names.
func (c *comparer) undeclaredProperties(r, w *node) (f findings) {
	find := func(n *node, p patternProperty) int {
		return slices.IndexFunc(n.patterns, func(q patternProperty) bool { return q.pattern.String() == p.pattern.String() })
	}
	for _, p := range r.patterns {
		if i := find(w, p); i >= 0 {
			f.merge(c.compare(p.schema, w.patterns[i].schema))
		} else if !c.reads(p.schema, w.additional) {
			f.add("ADDITIONAL_PROPERTIES_NARROWED", p.schema.path,
				"The reader's schema restricts the properties that match %s, and the writer's allows other values for them. Remove the pattern.", show(p.pattern.String()))
		}
	}
	for _, p := range w.patterns {
		if find(r, p) < 0 && !c.reads(r.additional, p.schema) {
			f.add("ADDITIONAL_PROPERTIES_NARROWED", r.path+"/patternProperties",
				"The reader's schema does not accept the writer's properties that match %s. Keep the pattern.", show(p.pattern.String()))
		}
	}
	switch found, path := c.compare(r.additional, w.additional), r.path+"/additionalProperties"; {
	case len(found) == 0, c.lenient && (r.additional.acceptsNone() || w.additional.acceptsAll()):
	case r.additional.acceptsNone():
		f.add("ADDITIONAL_PROPERTIES_REMOVED", path, "The reader's schema allows no additional properties, but the writer's does. Allow them.")
	case w.additional.acceptsAll():
		f.add("ADDITIONAL_PROPERTIES_NARROWED", path, "The reader's schema restricts additional properties, and the writer's does not. Remove the restriction.")
	default:
		f.merge(found)
	}
	if !c.lenient && !c.reads(r.unevaluatedProperties, w.unevaluatedProperties) {
		f.add("ADDITIONAL_PROPERTIES_NARROWED", r.path+"/unevaluatedProperties", "The reader's unevaluatedProperties allows less than the writer's. Keep the writer's.")
	}
	return f
}

// required reports the properties that only the reader requires. As in Confluent's registry, a default makes that compatible.
func required(r, w *node) (f findings) {
	for _, name := range missing(r.compiled.Required, w.compiled.Required) {
		property := r.properties[name]
		switch {
		case property != nil && (property.hasDefault || property.resolved().hasDefault):
		case property != nil && w.properties[name] == nil && !w.additional.acceptsAll():
			f.add("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", property.path,
				"The reader's schema adds the required property %s, which the writer's data lacks. Make it optional, or give it a default.", show(name))
		default:
			f.add("REQUIRED_ATTRIBUTE_ADDED", r.path+"/required/"+pointerToken(name),
				"The reader's schema requires the property %s, and the writer's does not. Make it optional, or give it a default.", show(name))
		}
	}
	return f
}

// missing returns the names that none of the lists has.
func missing(names []string, lists ...[]string) []string {
	present := map[string]bool{}
	for _, name := range slices.Concat(lists...) {
		present[name] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return present[name] })
}

func (c *comparer) dependencies(r, w *node) (f findings) {
	for _, name := range sortedKeys(r.dependentNames) {
		needed, promised := r.dependentNames[name], w.dependentNames[name]
		c.charge(1 + (len(needed)+len(promised)+len(w.compiled.Required))/16)
		added := missing(needed, promised, w.compiled.Required)
		if len(added) == 0 {
			continue
		}
		kind := "DEPENDENCY_ARRAY_CHANGED"
		if len(promised) == 0 {
			kind = "DEPENDENCY_ARRAY_ADDED"
		} else if len(missing(promised, needed)) == 0 {
			kind = "DEPENDENCY_ARRAY_EXTENDED"
		}
		f.add(kind, r.path+"/dependencies/"+pointerToken(name),
			"The reader's schema requires %s wherever %s is present, and the writer's does not. Remove the dependency.", showAll(added), show(name))
	}
	for _, name := range sortedKeys(r.dependentSchemas) {
		if written := w.dependentSchemas[name]; written != nil {
			f.merge(c.compare(r.dependentSchemas[name], written))
		} else if !r.dependentSchemas[name].acceptsAll() {
			f.add("DEPENDENCY_SCHEMA_ADDED", r.path+"/dependencies/"+pointerToken(name),
				"The reader's schema applies a further schema wherever %s is present, and the writer's does not. Remove the dependency.", show(name))
		}
	}
	return f
}

// propertyNames compares the two schemas for names. If the writer has none, only the names that it declares are checked.
func (c *comparer) propertyNames(r, w *node) (f findings) {
	if r.propertyNames == nil {
		return nil
	}
	if w.propertyNames != nil {
		return c.compare(r.propertyNames, w.propertyNames)
	}
	for _, name := range w.names {
		if !w.properties[name].acceptsNone() && !c.accepts(r.propertyNames, name) {
			f.add("PROPERTY_NAMES_NARROWED", r.propertyNames.path, "The reader's propertyNames refuses the writer's property %s. Allow that name.", show(name))
		}
	}
	return f
}
