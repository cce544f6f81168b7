package apply

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/internal/base/human"
	"millrace/internal/base/topicname"
	"millrace/internal/client/changecheck"
	"millrace/node/config"
	"millrace/node/schemas"
)

var (
	ownerName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/-]{0,99}$`)
	brokerID  = regexp.MustCompile(`^(0|[1-9]\d{0,8})$`)
	// secretName matches the names of passwords that package config does not define, such as those of one listener.
	secretName = regexp.MustCompile(`(password|secret|jaas\.config|keystore\.key)$`)
)

// reservedTopics belong to the brokers, to a Schema Registry or to this package.
var reservedTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata", schemas.Topic, LedgerTopic}

func (r *reader) document(n *yaml.Node) {
	r.fields(n, "the file", handlers{
		"owner": func(n *yaml.Node) {
			r.same(n, &r.file.owner, "owner")
			if r.file.owner != "" && !ownerName.MatchString(r.file.owner) {
				r.fail(n, "owner must have at most 100 of the characters a-z A-Z 0-9 . _ / -")
			}
		},
		"cluster":       func(n *yaml.Node) { r.same(n, &r.file.cluster, "cluster") },
		"anchors":       func(*yaml.Node) {}, // read where aliases refer to it
		"namespaces":    r.each("namespaces", r.namespace),
		"topics":        r.each("topics", r.topic),
		"brokers":       r.each("brokers", r.broker),
		"groups":        r.each("groups", func(p pair) { r.configs(ID{Kind: kindGroup, Name: p.name}, p.value) }),
		"clientMetrics": r.each("clientMetrics", func(p pair) { r.configs(ID{Kind: kindMetrics, Name: p.name}, p.value) }),
		"users":         r.each("users", r.user),
		"schemas":       r.each("schemas", r.subject),
		"compatibility": r.compatibility(""),
		"acls":          r.elements("acls", r.acl),
		"quotas":        r.elements("quotas", r.quota),
	})
}

// same reads a value on which the documents of a file must agree.
func (r *reader) same(n *yaml.Node, into *string, what string) {
	earlier := *into
	r.text(into, what)(n)
	if earlier != "" && earlier != *into {
		r.fail(n, "%s is %q, but %q in an earlier document of the file", what, *into, earlier)
	}
}

func (r *reader) each(what string, read func(pair)) func(*yaml.Node) {
	return func(n *yaml.Node) {
		for _, p := range r.pairs(n, what) {
			if r.budget < 0 {
				return
			}
			if p.name == "" {
				r.fail(p.key, "a name in %s is empty", what)
				continue
			}
			read(p)
		}
	}
}

func (r *reader) elements(what string, read func(*yaml.Node)) func(*yaml.Node) {
	return func(n *yaml.Node) {
		for _, element := range r.list(n, what) {
			if r.budget < 0 {
				return
			}
			read(element)
		}
	}
}

func (r *reader) topic(p pair) {
	it := &item{Kind: kindTopic, Name: p.name}
	switch {
	case !topicname.Valid(p.name):
		r.fail(p.key, "%q is not a topic name, which has 1 to 249 of the characters a-z A-Z 0-9 . _ -", shownKey(p.name))
	case slices.Contains(reservedTopics, p.name):
		r.fail(p.key, "the topic %s is internal, and cannot be declared", p.name)
	}
	r.declare(p.key, it)
	folded := strings.ReplaceAll(p.name, ".", "_")
	if other := r.topics[folded]; other != nil && other.Name != p.name {
		r.fail(p.key, "%v collides with %v at %s: names must differ in more than . and _", it.ID, other.ID, other.position())
	}
	r.topics[folded] = it
	r.fields(p.value, "a topic", handlers{
		"partitions":        r.count(&it.partitions, "partitions", math.MaxInt32),
		"replicationFactor": r.count(&it.replicas, "replicationFactor", math.MaxInt16),
		"configs":           func(n *yaml.Node) { it.configs = r.configs(it.ID, n) },
	})
}

func (r *reader) broker(p pair) {
	if p.name != allBrokers && !brokerID.MatchString(p.name) {
		r.fail(p.key, "a key of brokers is a broker's ID, or %s for all brokers; got %q", allBrokers, shownKey(p.name))
		return
	}
	r.configs(ID{Kind: kindBroker, Name: p.name}, p.value)
}

func (r *reader) configs(of ID, n *yaml.Node) (list []*item) {
	for _, p := range r.pairs(n, "the configs of "+of.String()) {
		if r.budget < 0 {
			break
		}
		it := &item{ID: ID{of.Kind, of.Name, p.name}}
		key := it.ID.config().Definition()
		if key == nil && isNull(p.value) {
			r.fail(p.key, "unknown config without a value in %v; %s", of, strayKeyHint)
			continue
		}
		if shown := shownKey(p.name); shown != p.name && strings.ContainsAny(p.name, ":= ") {
			r.fail(p.key, "%q is not the name of a config; %s", shown, strayKeyHint)
			continue
		}
		if problem := brokerNameProblem(it.ID, p.value); problem != "" {
			r.fail(p.key, "%s", problem)
			continue
		}
		r.configValue(it, key, p.value)
		r.declare(p.key, it)
		list = append(list, it)
	}
	return list
}

// brokerNameProblem returns why a file cannot set a broker config, or "". A plugin's config is given by reference,
// because brokers treat an unknown config as sensitive.
func brokerNameProblem(id ID, value *yaml.Node) string {
	isPlugins := target(value).Kind == yaml.MappingNode && config.CheckMisnamed(id.Key) == nil
	if id.Kind != kindBroker || isPlugins {
		return ""
	}
	if err := changecheck.CheckBrokerConfigName(id.Key); err != nil {
		return fmt.Sprintf("%v; see `millrace config names broker`, or give a plugin's config by reference", err)
	}
	return ""
}

func (r *reader) configValue(it *item, key *config.Key, n *yaml.Node) {
	sensitive := secretName.MatchString(it.Key) || (key != nil && key.Kind == config.Password)
	it.opaque = sensitive || (it.Kind == kindBroker && (key == nil || key.Sensitive()))
	if target(n).Kind == yaml.MappingNode {
		r.secret(it, n)
		return
	}
	before := len(r.problems)
	var parts []string
	for _, part := range r.oneOrMore(n) {
		parts = append(parts, r.scalar(part, it.Key))
	}
	it.value = strings.Join(parts, ",")
	switch {
	case len(r.problems) > before:
	case sensitive && !config.HasReference(it.value):
		r.fail(n, "%s %s", it.Key, needsReference)
	case key == nil || key.Sensitive():
	case target(n).Kind == yaml.SequenceNode && key.Kind != config.List:
		r.fail(n, "%s must be a single value", it.Key)
	default:
		r.checkType(it, key.Kind, n)
	}
}

// checkType leaves the limits of a value to the brokers, whose release may differ from this one.
func (r *reader) checkType(it *item, kind config.Kind, n *yaml.Node) {
	isInteger := kind == config.Int || kind == config.Short || kind == config.Long
	if isInteger && leadingZero.MatchString(it.value) {
		r.fail(n, "%s is %s, which may be meant as octal; remove the leading zero", it.Key, it.value)
		return
	}
	value, err := human.ConfigValue(it.Key, it.value)
	if err == nil {
		err = changecheck.CheckRange(it.Key, kind, value)
	}
	if err == nil {
		value, err = (&config.Key{Name: it.Key, Kind: kind}).Canonical(value)
	}
	if err != nil {
		r.fail(n, "%s", human.OneLine(err.Error()))
	}
	it.value = value
}
