package schemas

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"millrace/internal/base/ordered"
)

// Level is a compatibility level.
type Level string

// The compatibility levels. Backward is the default.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	Forward            Level = "FORWARD"
	Full               Level = "FULL"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

func (l Level) valid() bool { return l == None || l.Backward() || l.Forward() }

// Backward reports whether a new schema must be able to read data written with an earlier one.
func (l Level) Backward() bool {
	return l == Backward || l == BackwardTransitive || l == Full || l == FullTransitive
}

// Forward reports whether an earlier schema must be able to read data written with a new one.
func (l Level) Forward() bool {
	return l == Forward || l == ForwardTransitive || l == Full || l == FullTransitive
}

// Transitive reports whether all versions are compared, and not only the latest.
func (l Level) Transitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

// Config holds the settings of a scope: a subject, a context (":.x:"), or the whole registry (""). A zero field is not set.
type Config struct {
	// Alias is the subject that this one stands for. It is not inherited.
	Alias     string `json:"alias,omitempty"`
	Normalize *bool  `json:"normalize,omitempty"`
	Level     Level  `json:"compatibilityLevel,omitempty"`
	// Group names a metadata property. Only versions with the same value of it are compared.
	Group            string   `json:"compatibilityGroup,omitempty"`
	DefaultMetadata  Document `json:"defaultMetadata,omitempty"`
	OverrideMetadata Document `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   Document `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  Document `json:"overrideRuleSet,omitempty"`

	// Policy is Strict, the default, or Lenient.
	Policy string `json:"compatibilityPolicy,omitempty"`
	// ValidateFields refuses fields that the metadata reserves. ValidateNewSchemas, true by default, checks Avro names and defaults.
	ValidateFields     *bool `json:"validateFields,omitempty"`
	ValidateNewSchemas *bool `json:"validateNewSchemas,omitempty"`
}

// The compatibility policies. Lenient lets a JSON Schema add and remove optional properties, whatever its content model.
const (
	Strict  = "STRICT"
	Lenient = "LENIENT"
)

// without unsets the fields with the given JSON names.
func (c Config) without(names []string) (rest Config, err error) {
	fields := Document(encode(c)).object()
	for _, name := range names {
		delete(fields, name)
	}
	err = json.Unmarshal(encode(fields), &rest)
	return rest, err
}

// or fills in the fields that are not set.
func (c Config) or(o Config) Config {
	return Config{
		cmp.Or(c.Alias, o.Alias), cmp.Or(c.Normalize, o.Normalize), cmp.Or(c.Level, o.Level), cmp.Or(c.Group, o.Group),
		cmp.Or(c.DefaultMetadata, o.DefaultMetadata), cmp.Or(c.OverrideMetadata, o.OverrideMetadata),
		cmp.Or(c.DefaultRuleSet, o.DefaultRuleSet), cmp.Or(c.OverrideRuleSet, o.OverrideRuleSet),
		cmp.Or(c.Policy, o.Policy), cmp.Or(c.ValidateFields, o.ValidateFields), cmp.Or(c.ValidateNewSchemas, o.ValidateNewSchemas),
	}
}

// Includes reports whether c has every setting of o.
func (c Config) Includes(o Config) bool { return bytes.Equal(encode(o.or(c)), encode(c)) }

// parents lists the scopes that one inherits from, nearest first.
func parents(scope string) [3]string {
	return [3]string{Qualify(ContextOf(scope), ""), GlobalScope, ""}
}

// OwnConfig returns what is set on a scope itself.
func (m *Image) OwnConfig(scope string) (Config, bool) { return m.configs.Get(ordered.String(scope)) }

// Config returns the settings in effect for a scope.
func (m *Image) Config(scope string) Config {
	c, _ := m.OwnConfig(scope)
	for _, parent := range parents(scope) {
		inherited, _ := m.OwnConfig(parent)
		inherited.Alias = ""
		c = c.or(inherited)
	}
	return c.or(Config{Level: Backward})
}

// Target returns the subject that an alias stands for, and any other subject unchanged.
func (m *Image) Target(subject string) string {
	if c, _ := m.OwnConfig(subject); c.Alias != "" {
		return Within(ContextOf(subject), c.Alias)
	}
	return subject
}

// Aliases iterates over the aliases and their targets.
func (m *Image) Aliases(yield func(alias, target string) bool) {
	m.configs.All(func(scope ordered.String, c Config) bool {
		return c.Alias == "" || yield(string(scope), m.Target(string(scope)))
	})
}

// SetConfig changes the fields of a scope's settings that are set in c.
func (m *Image) SetConfig(scope string, c Config) ([]Record, error) {
	return m.UpdateConfig(scope, c, nil)
}

// UpdateConfig is SetConfig that also unsets the fields with the given JSON names.
func (m *Image) UpdateConfig(scope string, c Config, unset []string) ([]Record, error) {
	if c.Policy != "" && c.Policy != Strict && c.Policy != Lenient {
		return nil, refuse(InvalidLevel, "Invalid compatibility policy. Valid values are STRICT and LENIENT.")
	}
	if err := cmp.Or(c.DefaultRuleSet.checkRules(), c.OverrideRuleSet.checkRules()); err != nil {
		return nil, err
	}
	invalid := c.Level != "" && !c.Level.valid()
	empty := c == (Config{}) && len(unset) == 0
	if invalid || empty {
		return nil, refuse(InvalidLevel, "Invalid compatibility level. Valid values are none, backward, forward, full, "+
			"backward_transitive, forward_transitive, and full_transitive")
	}
	if err := cmp.Or(checkScope(scope), checkScope(c.Alias), m.writable(scope)); err != nil {
		return nil, err
	}
	if _, name := Split(scope); name == "" && c.Alias != "" {
		return nil, refuse(InvalidSubject, "Only a subject can be an alias.")
	}
	old, _ := m.OwnConfig(scope)
	old, err := old.without(unset)
	if err != nil {
		return nil, err
	}
	return []Record{m.put(recordKey{Kind: kindConfig, Subject: scope}, configValue{scope, c.or(old)})}, nil
}

// DeleteConfig removes a scope's own settings, and returns them. For the whole registry it restores the defaults.
func (m *Image) DeleteConfig(scope string) (Config, []Record, error) {
	old, ok := m.OwnConfig(scope)
	if scope == "" {
		old = m.Config("")
	} else if !ok {
		return old, nil, NoSubject(scope)
	}
	if err := m.writable(scope); err != nil {
		return old, nil, err
	}
	return old, m.tombstones(key{name: scope, other: kindConfig}), nil
}

// Mode says which writes a scope accepts.
type Mode string

// The modes. ReadWrite is the default. Any other mode that is stored, such as Confluent's FORWARD, counts as ReadOnly.
const (
	ReadWrite Mode = "READWRITE"
	ReadOnly  Mode = "READONLY"
	// ReadOnlyOverride on a context or the whole registry takes precedence over the modes within it.
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	// Import takes ids and versions as given, and checks no compatibility.
	Import Mode = "IMPORT"
)

// OwnMode returns the mode that is set on a scope itself.
func (m *Image) OwnMode(scope string) (Mode, bool) { return m.modes.Get(ordered.String(scope)) }

// Mode returns the mode in effect for a scope.
func (m *Image) Mode(scope string) Mode {
	mode, _ := m.OwnMode(scope)
	for _, parent := range parents(scope) {
		if inherited, _ := m.OwnMode(parent); mode == "" || inherited == ReadOnlyOverride {
			mode = inherited
		}
	}
	return cmp.Or(mode, ReadWrite)
}

func (m *Image) writable(scope string) error {
	switch mode := m.Mode(scope); {
	case mode == ReadWrite || mode == Import:
		return nil
	case scope == "":
		return refuse(NotPermitted, "The registry is in read-only mode")
	}
	return refuse(NotPermitted, "Subject %s is in read-only mode", scope)
}

// inScope returns the versions of a subject, a context, or the whole registry, including the soft-deleted ones.
func (m *Image) inScope(scope string) []*Version {
	if scope == GlobalScope {
		scope = ""
	}
	if _, name := Split(scope); name != "" {
		return m.Versions(scope, true)
	}
	return slices.Collect(m.WithPrefix(scope))
}

// SetMode sets a scope's mode. Import requires an empty scope, or force.
func (m *Image) SetMode(scope string, mode Mode, force bool) ([]Record, error) {
	if mode != ReadWrite && mode != ReadOnly && mode != ReadOnlyOverride && mode != Import {
		return nil, refuse(InvalidMode, "Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE, and IMPORT.")
	}
	if err := checkScope(scope); err != nil {
		return nil, err
	}
	if mode == Import && !force && m.Mode(scope) != Import && slices.ContainsFunc(m.inScope(scope), func(v *Version) bool { return !v.Deleted }) {
		return nil, refuse(NotPermitted, "Cannot import since found existing subjects. Set force=true to import beside them.")
	}
	return []Record{m.put(recordKey{Kind: kindMode, Subject: scope}, modeValue{scope, mode})}, nil
}

// DeleteMode removes a scope's own mode, and returns it.
func (m *Image) DeleteMode(scope string) (Mode, []Record, error) {
	old, ok := m.OwnMode(scope)
	if !ok && scope != "" {
		return "", nil, NoSubject(scope)
	}
	return cmp.Or(old, ReadWrite), m.tombstones(key{name: scope, other: kindMode}), nil
}

// SubjectsWithMode returns the subjects of a context (":.x:" or "") that have a mode of their own.
func (m *Image) SubjectsWithMode(scope string) (scopes []string) {
	for other := range m.modes.All {
		if string(other) != scope && Qualify(ContextOf(string(other)), "") == scope {
			scopes = append(scopes, string(other))
		}
	}
	return scopes
}
