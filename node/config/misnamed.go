package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// CheckMisnamed returns an error for a name that is no broker config, but is evidently meant as a setting: a typo, the
// name of a topic or group config, or another name for retention or the cluster ID. Ignoring it would keep the default
// that its author wants to change. Any other unknown name may belong to a plugin, and passes.
func CheckMisnamed(name string) error {
	if listed(name) {
		return nil
	}
	if advice := adviseOnName(name); advice != "" {
		return fmt.Errorf("unknown broker config %q; %s", name, advice)
	}
	return nil
}

// CheckSetting is CheckMisnamed for a start with the given properties. It accepts a setting that would change nothing
// under its right name, because the config that it means has that value already.
func CheckSetting(name, value string, properties map[string]string) error {
	err := CheckMisnamed(name)
	if err == nil || changesNothing(name, trim(value), properties) {
		return nil
	}
	return err
}

// changesNothing judges only a name whose meaning is certain. log.retention.days, for example, is near a config with
// another unit, whose equal value would prove nothing.
func changesNothing(name, value string, properties map[string]string) bool {
	if k := cmp.Or(TopicKey(name), GroupKey(name)); k != nil {
		return k.inherits(value, properties)
	}
	if BrokerKey("log."+name) != nil {
		return brokerHas("log."+name, value, properties)
	}
	if meant := misspelled(name); meant != "" {
		return brokerHas(meant, value, properties)
	}
	k := nearRemovalKey(name, topicKeys, typo)
	return k != nil && k.inherits(value, properties)
}

// inherits reports whether a topic or group without overrides has a value.
func (k *Key) inherits(value string, properties map[string]string) bool {
	static := Map{}
	for _, f := range k.Brokers {
		given, set := properties[f.name]
		if !set {
			continue
		}
		if _, err := strconv.ParseInt(trim(given), 10, 64); err != nil && f.factor > 1 { // it cannot be converted
			return false
		}
		static[f.name] = trim(given)
	}
	layers := Layers{Static: static}
	if TopicKey(k.Name) == nil {
		return k.sameValue(layers.Group(Map{}).String(k.Name), value)
	}
	inherited, ok := layers.topic(k, Map{})
	return ok && k.sameValue(inherited.Value, value)
}

// brokerHas reports whether a broker config has a value.
func brokerHas(name, value string, properties map[string]string) bool {
	k := BrokerKey(name)
	given, set := properties[name]
	switch {
	case set && k == nil:
		return trim(given) == value
	case set:
		return k.sameValue(trim(given), value)
	case k == nil:
		return false
	}
	for i := range topicKeys {
		t := &topicKeys[i]
		if at := slices.Index(t.BrokerNames(), name); at >= 0 {
			if factor := t.Brokers[at].factor; factor > 1 {
				_, err := k.Canonical(value)
				return err == nil && t.inherits(scale(value, factor), properties)
			}
			return t.inherits(value, properties)
		}
	}
	// Flags and the variables of images have other defaults for directories, listeners and security.
	hasPlainDefault := !k.Null && k.Kind != String && k.Kind != List && !Security(name)
	return hasPlainDefault && k.sameValue(k.Default, value)
}

func (k *Key) sameValue(a, b string) bool {
	x, errA := k.Canonical(a)
	y, errB := k.Canonical(b)
	if errA != nil || errB != nil { // they may be references to a config provider
		return a == b
	}
	return x == y || (strings.HasSuffix(k.Name, "cleanup.policy") && SameSet(x, y))
}

// misspelled returns the broker config of which a name is another spelling or a typo, or "".
func misspelled(name string) string {
	return cmp.Or(Spelled(name), mistyped(name, brokerKeys), regrouped(name))
}

// MeansClusterID reports whether a name that is no broker config is evidently meant to pin the cluster's ID.
func MeansClusterID(name string) bool { return distance(letters(name), "clusterid") <= 1 }

// adviseOnName returns what to write instead of an unknown name, or "" if the name resembles no setting.
func adviseOnName(name string) string {
	if k := cmp.Or(TopicKey(name), GroupKey(name)); k != nil {
		return adviseOnResourceKey(k)
	}
	if meant := misspelled(name); meant != "" {
		return "did you mean " + meant + "?"
	}
	if MeansClusterID(name) {
		return "to pin the broker to its cluster, use --cluster-id or MILLRACE_CLUSTER_ID"
	}
	if k := nearRemovalKey(name, topicKeys, typo); k != nil {
		return adviseOnResourceKey(k)
	}
	if k := nearRemovalKey(name, brokerKeys, typo+len(name)/8); k != nil {
		return "did you mean " + k.Name + "?"
	}
	if concernsRetention(name) && BrokerKey("log."+name) != nil {
		return "did you mean log." + name + "?"
	}
	if concernsRetention(name) {
		return "retention is set by log.retention.ms, log.retention.bytes and offsets.retention.minutes"
	}
	return ""
}

// adviseOnResourceKey names the broker config that is the default of a topic or group config.
func adviseOnResourceKey(k *Key) string {
	kind := "topic"
	if TopicKey(k.Name) == nil {
		kind = "group"
	}
	if len(k.Brokers) == 0 {
		return fmt.Sprintf("%s is set for each %s", k.Name, kind)
	}
	return fmt.Sprintf("%s is a %s config: did you mean %s?", k.Name, kind, k.Brokers[0].name)
}

// regrouped returns the broker config that has the letters of a name with other separators, or with one "millrace" more
// or less. The variable of millrace.security, for example, is MILLRACE_MILLRACE_SECURITY.
func regrouped(name string) string {
	bare := func(name string) string { return strings.TrimPrefix(letters(name), "millrace") }
	wanted := bare(name)
	for i := range brokerKeys {
		if bare(brokerKeys[i].Name) == wanted {
			return brokerKeys[i].Name
		}
	}
	return ""
}

// nearRemovalKey returns the nearest config that can remove records and is at most so many letters from a name, or nil.
func nearRemovalKey(name string, keys []Key, maxDistance int) (nearest *Key) {
	for i := range keys {
		if d := distance(name, keys[i].Name); keys[i].Removes.Possible() && d <= maxDistance {
			nearest, maxDistance = &keys[i], d-1
		}
	}
	return nearest
}

// retentionSubjects are the first words of names that mean the broker's own retention. A plugin's configs begin with
// the plugin's name, as confluent.metrics.reporter.topic.retention.ms does.
var retentionSubjects = []string{
	"backup", "broker", "data", "default", "delete", "group", "kafka", "local", "log", "logs", "message", "millrace",
	"offset", "offsets", "remote", "table", "topic", "topics",
}

// concernsRetention reports whether a name such as log.retention.days is about the broker's retention.
func concernsRetention(name string) bool {
	isRetention := func(word string) bool {
		return strings.Contains(word, "retention") || distance(word, "retention") <= typo
	}
	all := words(name)
	if !slices.ContainsFunc(all, isRetention) {
		return false
	}
	// Kafka's own manager of remote metadata has such a config, for a topic that Millrace does not have.
	if strings.HasPrefix(name, "remote.log.metadata.") {
		return false
	}
	return isRetention(all[0]) || slices.Contains(retentionSubjects, all[0])
}

// words splits a name, in lowercase, at its separators.
func words(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r == '.' || r == '_' || r == '-' })
}

// letters returns a name in lowercase and without its separators.
func letters(name string) string { return strings.Join(words(name), "") }

// Resembles reports whether a name is a misspelling of a short one, such as a flag's: it has other separators, two
// letters swapped, or one letter in five wrong.
func Resembles(unknown, name string) bool {
	a, b := letters(unknown), letters(name)
	d := distance(a, b)
	sameLetters := slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
	return d <= min(len(b)/5, typo) || (d <= typo && sameLetters)
}
