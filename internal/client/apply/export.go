package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"millrace/internal/base/foreigntext"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/parallel"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/schemas"
)

type mapping = map[string]any

// Export is a cluster in the form of a file. Its JSON is a valid file too.
type Export struct {
	Owner         string                      `yaml:"owner" json:"owner"`
	Brokers       map[string]mapping          `yaml:"brokers,omitempty" json:"brokers,omitempty"`
	Namespaces    map[string]mapping          `yaml:"namespaces,omitempty" json:"namespaces,omitempty"`
	Topics        map[string]*exportedTopic   `yaml:"topics,omitempty" json:"topics,omitempty"`
	Groups        map[string]mapping          `yaml:"groups,omitempty" json:"groups,omitempty"`
	ClientMetrics map[string]mapping          `yaml:"clientMetrics,omitempty" json:"clientMetrics,omitempty"`
	Users         map[string]mapping          `yaml:"users,omitempty" json:"users,omitempty"`
	ACLs          []*exportedACL              `yaml:"acls,omitempty" json:"acls,omitempty"`
	Quotas        []mapping                   `yaml:"quotas,omitempty" json:"quotas,omitempty"`
	Compatibility string                      `yaml:"compatibility,omitempty" json:"compatibility,omitempty"`
	Schemas       map[string]*exportedSubject `yaml:"schemas,omitempty" json:"schemas,omitempty"`

	// Notes say what the file cannot hold, and Unknown what could not be read.
	Notes   []string `yaml:"-" json:"-"`
	Unknown []string `yaml:"-" json:"-"`

	cluster   string
	variables []string
}

type exportedTopic struct {
	Partitions        int32   `yaml:"partitions" json:"partitions"`
	ReplicationFactor int32   `yaml:"replicationFactor" json:"replicationFactor"`
	Configs           mapping `yaml:"configs,omitempty" json:"configs,omitempty"`
}

type exportedACL struct {
	Principal string   `yaml:"principal" json:"principal"`
	Allow     []string `yaml:"allow,omitempty,flow" json:"allow,omitempty"`
	Deny      []string `yaml:"deny,omitempty,flow" json:"deny,omitempty"`
	Resource  string   `yaml:"resource" json:"resource"`
	Literal   bool     `yaml:"literal,omitempty" json:"literal,omitempty"`
	Host      string   `yaml:"host,omitempty" json:"host,omitempty"`
}

type exportedSubject struct {
	Compatibility string            `yaml:"compatibility,omitempty" json:"compatibility,omitempty"`
	Versions      []exportedVersion `yaml:"versions,omitempty" json:"versions,omitempty"`
}

type exportedVersion struct {
	Version    int32               `yaml:"version" json:"version"`
	Unchecked  bool                `yaml:"unchecked,omitempty" json:"unchecked,omitempty"`
	Type       string              `yaml:"type" json:"type"`
	References []schemas.Reference `yaml:"references,omitempty" json:"references,omitempty"`
	Schema     string              `yaml:"schema" json:"schema"`
}

// transient are the configs that tools set for the duration of a reassignment.
var transient = append([]string{config.ThrottledFollowers, config.ThrottledLeaders}, config.MoveRates...)

// Export reads all that a file can declare, except for schemas.
func (c *Cluster) Export(ctx context.Context, owner string) (*Export, error) {
	return c.export(ctx, owner, false)
}

// ExportUndeclared is Export without what a file declared when it was last applied.
func (c *Cluster) ExportUndeclared(ctx context.Context, owner string) (*Export, error) {
	return c.export(ctx, owner, true)
}

func (c *Cluster) export(ctx context.Context, owner string, undeclared bool) (*Export, error) {
	if !ownerName.MatchString(owner) {
		return nil, &admin.Error{Kind: admin.Invalid, Message: "the owner must have 1 to 100 of the characters a-z A-Z 0-9 . _ / -"}
	}
	s, err := c.readAll(ctx)
	if errors.Is(err, admin.ErrUnconfirmed) { // an export that is marked as incomplete is still useful
		stale := *c
		stale.acceptsStale = true
		c = &stale
		s, err = c.readAll(ctx)
	}
	if err != nil {
		return nil, err
	}
	e := &Export{Owner: owner, cluster: s.cluster, Topics: map[string]*exportedTopic{}, Users: map[string]mapping{},
		Brokers: map[string]mapping{}, Groups: map[string]mapping{}, ClientMetrics: map[string]mapping{},
		Schemas: map[string]*exportedSubject{}, Namespaces: map[string]mapping{}}
	l, err := c.readLedger(ctx)
	switch {
	case undeclared && err != nil:
		return nil, err
	case undeclared:
		e.Notes = append(e.Notes, "This is only what no applied file declares, without schemas. A declared topic appears if it has other configs.")
		e.Notes = append(e.Notes, l.declaringFiles(s)...)
		s.removeDeclared(l)
	case err != nil:
		l = &ledger{}
		e.Notes = append(e.Notes, "Configs that were applied by reference appear with their values, if the brokers disclose them: "+err.Error()+".")
	}
	e.addItems(s, l)
	for _, id := range slices.SortedFunc(maps.Keys(s.unknown), ID.compare) {
		if !admin.AuthorizerDisabled(s.unknown[id]) {
			e.Unknown = append(e.Unknown, fmt.Sprintf("%v: %v", id, s.unknown[id]))
		}
	}
	if c.acceptsStale {
		e.Unknown = append(e.Unknown, "any recent changes: "+admin.ErrUnconfirmed.Error())
	}
	e.Notes = append(e.Notes, "Not included: records, committed offsets, replica placement, internal topics, static broker configs, throttles and delegation tokens.")
	if !s.seesAll {
		e.Unknown = append(e.Unknown, "topics that the caller may not describe; it is unknown whether there are any")
	}
	if len(e.variables) > 0 {
		e.Notes = append(e.Notes, "Passwords and sensitive configs cannot be read. Before applying, set "+strings.Join(e.variables, ", ")+".")
	}
	return e, nil
}

// removeDeclared keeps the items that no file declares, and the topics of such configs.
func (s *state) removeDeclared(l *ledger) {
	keep := map[ID]bool{}
	for id := range s.items {
		if len(l.declarers(id)) == 0 {
			keep[id], keep[id.resource()] = true, true
		}
	}
	maps.DeleteFunc(s.items, func(id ID, _ *found) bool { return !keep[id] })
}

func (c *Cluster) readAll(ctx context.Context) (*state, error) {
	s := newState()
	if err := c.readTopics(ctx, s, nil); err != nil {
		return nil, err
	}
	wanted := map[ID][]string{{Kind: kindBroker, Name: allBrokers}: nil}
	for id := range s.items {
		wanted[id] = nil
	}
	for _, name := range s.brokers {
		wanted[ID{Kind: kindBroker, Name: name}] = nil
	}
	for _, kind := range []string{kindBroker, kindGroup, kindMetrics} {
		err := c.retry(ctx, func(ctx context.Context) error {
			q := kmsg.NewPtrListConfigResourcesRequest()
			q.ResourceTypes = []int8{int8(configTypes[kind])}
			a, err := q.RequestWith(ctx, c.current())
			if err != nil {
				return err
			}
			if a.Version == 0 && kind != kindMetrics { // that version lists only subscriptions
				return kerr.UnsupportedVersion
			}
			for _, r := range a.ConfigResources {
				wanted[resourceID(configTypes[kind], r.Name)] = nil
			}
			return kerr.ErrorForCode(a.ErrorCode)
		})
		if err == nil || kind == kindBroker { // for brokers the list only adds those that are down
			continue
		}
		if !c.lacksConfigs(ctx, kind, err) {
			s.unknown[ID{Kind: kind}] = fmt.Errorf("cannot list those with configs: %w", err)
		}
	}
	if err := c.readConfigs(ctx, s, wanted); err != nil {
		return nil, err
	}
	kinds := map[string]bool{kindACL: true, kindQuota: true, kindUser: true, kindNamespace: true}
	if err := c.readSecurity(ctx, s, kinds); err != nil {
		return nil, err
	}
	var err error
	s.seesAll, err = c.seesAllTopics(ctx, s)
	return s, err
}

// lacksConfigs reports whether the brokers are known to have no configs of a kind that they failed to list.
func (c *Cluster) lacksConfigs(ctx context.Context, kind string, listing error) bool {
	if kind == kindMetrics { // subscriptions and the request that lists them came together
		return foreigntext.IsBrokerTooOld(listing)
	}
	// Kafka 4.0 has group configs although it cannot list them. Earlier releases reject the type of resource.
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: configTypes[kind], ResourceName: "millrace-probe"}}
	err := c.retry(ctx, func(ctx context.Context) error {
		a, err := q.RequestWith(ctx, c.Admin.Kafka)
		if err != nil || len(a.Resources) != 1 {
			return err
		}
		return kerr.ErrorForCode(a.Resources[0].ErrorCode)
	})
	return errors.Is(err, kerr.InvalidRequest)
}

func (e *Export) addItems(s *state, l *ledger) {
	quotas := map[string]mapping{}
	for _, id := range slices.SortedFunc(maps.Keys(s.items), ID.compare) {
		f := s.items[id]
		switch {
		case id.isConfig():
			r := l.secret(id)
			e.addConfig(id, f, f.hidden || secretName.MatchString(id.Key) || (r != nil && r.Secret))
		case id.Kind == kindTopic:
			e.Topics[id.Name] = &exportedTopic{f.partitions, f.replicas, mapping{}}
		case id.Kind == kindNamespace:
			e.addNamespace(f.namespace)
		case id.Kind == kindUser:
			e.Users[id.Name] = mapping{"password": e.reference("PASSWORD_" + id.Name), "mechanisms": f.mechanisms}
		case id.Kind == kindQuota:
			if quotas[id.Name] == nil {
				quotas[id.Name] = exportEntity(f.entity)
				e.Quotas = append(e.Quotas, quotas[id.Name])
			}
			quotas[id.Name][id.Key] = typed(f.value)
		}
	}
	e.addACLs(s.acls())
}

func (e *Export) addConfig(id ID, f *found, secret bool) {
	if slices.Contains(transient, id.Key) {
		return
	}
	value := typed(f.value)
	if secret {
		value = e.reference("SECRET_" + id.Name + "_" + id.Key)
	}
	if id.Kind == kindTopic {
		e.Topics[id.Name].Configs[id.Key] = value
		return
	}
	section := map[string]map[string]mapping{kindBroker: e.Brokers, kindGroup: e.Groups, kindMetrics: e.ClientMetrics}[id.Kind]
	if section[id.Name] == nil {
		section[id.Name] = mapping{}
	}
	section[id.Name][id.Key] = value
}

// typed avoids the quotes around numbers and booleans.
func typed(value string) any {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && strconv.FormatInt(n, 10) == value {
		return n
	}
	if value == "true" || value == "false" {
		return value == "true"
	}
	return value
}

var notInVariables = regexp.MustCompile(`[^A-Z0-9]+`)

// reference returns a reference to an environment variable that no other secret has.
func (e *Export) reference(name string) mapping {
	base := notInVariables.ReplaceAllString(strings.ToUpper(name), "_")
	variable := base
	for n := 2; slices.Contains(e.variables, variable); n++ {
		variable = fmt.Sprintf("%s_%d", base, n)
	}
	e.variables = append(e.variables, variable)
	return mapping{"env": variable}
}

func exportEntity(entity []admin.QuotaEntity) mapping {
	m := mapping{}
	for _, part := range entity {
		m[entityKeys[part.Type]] = mapping{"default": true}
		if part.Name != nil {
			m[entityKeys[part.Type]] = *part.Name
		}
	}
	return m
}

// addACLs joins the ACLs that differ only in their operation.
func (e *Export) addACLs(entries []access.Entry) {
	slices.SortFunc(entries, func(a, b access.Entry) int { return aclID(a).compare(aclID(b)) })
	joined := map[access.Entry]*exportedACL{}
	for i, acl := range admin.ACLs(entries) {
		entry := entries[i]
		operation := strings.ReplaceAll(strings.ToLower(acl.Operation), "_", "-")
		request := admin.ACLRequest{Host: entry.Host, Literal: entry.Pattern == access.Literal && entry.Name != access.Anything && strings.HasSuffix(entry.Name, "*")}
		parsed, err := request.Entries(entry.Principal, operation, acl.Argument, entry.Allow)
		if err != nil || !slices.Equal(parsed, entries[i:i+1]) {
			e.Unknown = append(e.Unknown, fmt.Sprintf("%v: a file cannot express it", aclID(entry)))
			continue
		}
		entry.Operation = 0
		if joined[entry] == nil {
			joined[entry] = &exportedACL{Principal: entry.Principal, Resource: acl.Argument, Literal: request.Literal}
			e.ACLs = append(e.ACLs, joined[entry])
		}
		to := joined[entry]
		if entry.Host != access.Anywhere {
			to.Host = entry.Host
		}
		if entry.Allow {
			to.Allow = append(to.Allow, operation)
		} else {
			to.Deny = append(to.Deny, operation)
		}
	}
}

// AddVersion adds the next version of a subject.
func (e *Export) AddVersion(subject string, number int32, s Schema) {
	if e.Schemas[subject] == nil {
		e.Schemas[subject] = &exportedSubject{}
	}
	// The registry does not record the level under which it accepted a version. The first one is checked against what the target has.
	unchecked := len(e.Schemas[subject].Versions) > 0
	e.Schemas[subject].Versions = append(e.Schemas[subject].Versions, exportedVersion{number, unchecked, s.Type, s.References, s.Text})
}

// AddCompatibility adds the levels of the registry, of the subjects that have versions, and of their contexts.
func (e *Export) AddCompatibility(ctx context.Context, r Registry) (err error) {
	e.Notes = append(e.Notes, "Schema ids, deleted versions, modes, metadata and rules are not included; `millrace schema import` copies them. "+
		"Subjects and contexts without versions, and subjects that the caller may not describe, are missing.")
	for _, name := range slices.Collect(maps.Keys(e.Schemas)) {
		if context := contextName(name); context != "" {
			e.Schemas[context] = &exportedSubject{}
		}
	}
	err = parallel.Each(slices.Sorted(maps.Keys(e.Schemas)), func(name string) (err error) {
		subject := e.Schemas[name]
		subject.Compatibility, err = r.Compatibility(ctx, name)
		if err == nil && subject.Compatibility == "" && len(subject.Versions) > 1 {
			subject.Compatibility = inheritedLevel
		}
		return err
	})
	if err != nil {
		return err
	}
	maps.DeleteFunc(e.Schemas, func(name string, s *exportedSubject) bool {
		return isContext(name) && s.Compatibility == ""
	})
	e.Compatibility, err = r.Compatibility(ctx, "")
	return err
}

// YAML returns the file. An incomplete one lacks the end marker, so that it cannot be used to prune.
func (e *Export) YAML() ([]byte, error) {
	var out bytes.Buffer
	fmt.Fprintf(&out, "# Exported from the cluster %s.\n", human.OneLine(e.cluster))
	for _, note := range e.Notes {
		fmt.Fprintf(&out, "# %s\n", human.OneLine(note))
	}
	for _, unknown := range e.Unknown {
		fmt.Fprintf(&out, "# INCOMPLETE: %s\n", human.OneLine(unknown))
	}
	var document yaml.Node
	if err := document.Encode(e); err != nil {
		return nil, err
	}
	quoteMergeKeys(&document)
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(&document); err != nil {
		return nil, err
	}
	if err := encoder.Close(); err != nil {
		return nil, err
	}
	if len(e.Unknown) == 0 {
		out.WriteString("...\n")
	}
	return out.Bytes(), nil
}

// quoteMergeKeys quotes the name <<, which the encoder leaves as YAML's merge key.
func quoteMergeKeys(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && n.Value == "<<" {
		n.Tag, n.Style = "!!str", yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteMergeKeys(child)
	}
}

// Incomplete lists what could not be read, or returns "".
func (e *Export) Incomplete() string { return listProblems(e.Unknown) }
