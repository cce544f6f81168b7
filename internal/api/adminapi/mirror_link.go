package adminapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"millrace/node/catalog"
)

// MirrorLink is the definition of a mirror.
type MirrorLink struct {
	Name   string       `json:"name"`
	Source MirrorSource `json:"source"`
	// Topics and Exclude are patterns. An empty Topics selects all.
	Topics  string `json:"topics,omitempty"`
	Exclude string `json:"exclude,omitempty"`
	// Rate limits the bytes per second of all brokers together; 0 means no limit.
	Rate     int64 `json:"rate,omitempty"`
	SkipACLs bool  `json:"skipAcls,omitempty"`
	// Failback are the local topics that become mirrors of their namesakes, at the cost of the records that those lack.
	Failback []catalog.ID `json:"failback,omitempty"`
	// FailedOver are the topics that it must not copy again. Ended means that it has failed over as a whole.
	FailedOver []string `json:"failedOver,omitempty"`
	Ended      bool     `json:"ended,omitempty"`
}

// MirrorOptions say what a mirror copies besides records.
type MirrorOptions struct {
	// Groups and Principals are patterns that select all if they are empty. Principals, such as User:shop, are those of the
	// source, and select its ACLs, users and quotas.
	Groups            string `json:"groups,omitempty"`
	ExcludeGroups     string `json:"excludeGroups,omitempty"`
	Principals        string `json:"principals,omitempty"`
	ExcludePrincipals string `json:"excludePrincipals,omitempty"`
	// MapPrincipals has the local names of the source's principals.
	MapPrincipals map[string]string `json:"mapPrincipals,omitempty"`
	// SkipSettings leaves out the users, quotas and group configs of a Millrace source.
	SkipSettings bool `json:"skipSettings,omitempty"`
	// RetentionMs replaces the source's retention and deletions of records: -1 keeps all, and 0 follows the source.
	RetentionMs int64 `json:"retentionMs,omitempty"`
}

// NameFilter returns the test for names that match include, or any if that is empty, and do not match exclude.
func NameFilter(include, exclude string) (func(string) bool, error) {
	in, err := CompileTopicPattern(include)
	out, invalid := CompileTopicPattern(exclude)
	return func(name string) bool {
		return (include == "" || in.MatchString(name)) && (exclude == "" || !out.MatchString(name))
	}, cmp.Or(err, invalid)
}

// Check returns an error for invalid options.
func (o MirrorOptions) Check() error {
	if _, err := NameFilter(o.Groups, o.ExcludeGroups); err != nil {
		return fmt.Errorf("groups: %w", err)
	}
	if _, err := NameFilter(o.Principals, o.ExcludePrincipals); err != nil {
		return fmt.Errorf("principals: %w", err)
	}
	for _, from := range slices.Sorted(maps.Keys(o.MapPrincipals)) {
		if to := o.MapPrincipals[from]; !strings.Contains(from, ":") || !strings.Contains(to, ":") {
			return fmt.Errorf("cannot map %q to %q: a principal has the form User:NAME", from, to)
		}
	}
	if o.RetentionMs < -1 {
		return errors.New("the retention must not be negative")
	}
	return nil
}

// MirrorSource says how a cluster is reached.
type MirrorSource struct {
	Brokers []string `json:"brokers"`
	// ConfigFile is the path of the client properties on every broker, or empty for plaintext.
	ConfigFile string `json:"configFile,omitempty"`
	// ClusterID, if not empty, is the only cluster that the brokers may belong to.
	ClusterID string `json:"clusterId,omitempty"`
}

// MirrorSchemaCollision says why the Schema Registry's topic is not copied to a cluster that has one.
const MirrorSchemaCollision = "both clusters have schemas, whose ids may collide: see \"Schemas\" in docs/mirroring.md"

// LostPrefix begins the names of the topics that keep truncated records, with their partitions and offsets.
const LostPrefix = "_lost."

// CompileTopicPattern compiles a pattern: a list of topic names in which * stands for any text, or else a regular expression for whole names.
func CompileTopicPattern(pattern string) (*regexp.Regexp, error) {
	if len(pattern) > 64<<10 {
		return nil, errors.New("the topic pattern is longer than 64 KiB")
	}
	expression := pattern
	if isList(pattern) {
		expression = strings.NewReplacer(".*", ".*", "*", ".*", ".", `\.`, ",", "|", " ", "").Replace(pattern)
	}
	r, err := regexp.Compile("^(?:" + expression + ")$")
	if err != nil {
		return nil, fmt.Errorf("invalid topic pattern: %w", err)
	}
	return r, nil
}

func isList(pattern string) bool { return !strings.ContainsAny(pattern, `\^$|?+()[]{}`) }

// PatternItems returns the items of a pattern that is a list, each a pattern itself, and nil for a regular expression.
func PatternItems(pattern string) []string {
	if !isList(pattern) {
		return nil
	}
	return strings.FieldsFunc(strings.ReplaceAll(pattern, " ", ""), func(r rune) bool { return r == ',' })
}

// ApplyTopic holds what `millrace apply` owns in one cluster. A mirror must not make it read-only.
const ApplyTopic = catalog.ApplyTopic

// Selector returns the test for the topics that a mirror copies. The Schema Registry's topic is among them unless it is excluded.
func (l *MirrorLink) Selector() (func(topic string) bool, error) {
	include, err := CompileTopicPattern(cmp.Or(l.Topics, "*"))
	exclude, invalid := CompileTopicPattern(l.Exclude)
	return func(topic string) bool {
		own := catalog.IsInternal(topic) || topic == "__remote_log_metadata" || topic == ApplyTopic || strings.HasPrefix(topic, LostPrefix)
		_, failedOver := slices.BinarySearch(l.FailedOver, topic)
		return !own && !failedOver && !exclude.MatchString(topic) && (include.MatchString(topic) || topic == catalog.SchemasTopic)
	}, cmp.Or(err, invalid)
}
