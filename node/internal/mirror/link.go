package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
)

// Link is the definition of a mirror.
type Link struct {
	Name   string         `json:"name"`
	Source source.Address `json:"source"`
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

	version uint64
}

const linkPrefix = "mirror/"

func (l *Link) key() string { return linkPrefix + l.Name }

func (l *Link) command() catalog.SetDocument { return catalog.NewDocument(l.key(), l.version, l) }

func linkOf(image *catalog.Image, name string) (*Link, error) {
	l := new(Link)
	if l.version = image.Document(linkPrefix+name, l); l.version == 0 {
		return nil, core.Outcome{Code: int16(wire.ErrResourceNotFound), Message: fmt.Sprintf("mirror %q does not exist", name)}.Err()
	}
	return l, nil
}

// linkNames returns the names of all mirrors, sorted.
func linkNames(image *catalog.Image) (names []string) {
	for key := range image.Documents.All {
		if name, ok := strings.CutPrefix(string(key), linkPrefix); ok {
			names = append(names, name)
		}
	}
	return names
}

// topicsOf yields the visible topics that a mirror copies or has copied, by name.
func topicsOf(image *catalog.Image, mirror string) iter.Seq2[*catalog.Topic, *catalog.Import] {
	return func(yield func(*catalog.Topic, *catalog.Import) bool) {
		for _, t := range image.Topics.All {
			if x, ok := image.Imports.Get(t.ID); ok && x.Mirror == mirror && x.Kind == catalog.Mirrored && !yield(t, x) {
				return
			}
		}
	}
}

// compile compiles a pattern: a list of topic names in which * stands for any text, or else a regular expression for whole names.
func compile(pattern string) (*regexp.Regexp, error) {
	if len(pattern) > 64<<10 {
		return nil, errors.New("the topic pattern is longer than 64 KiB")
	}
	expression := pattern
	if !strings.ContainsAny(pattern, `\^$|?+()[]{}`) {
		expression = strings.NewReplacer(".*", ".*", "*", ".*", ".", `\.`, ",", "|", " ", "").Replace(pattern)
	}
	r, err := regexp.Compile("^(?:" + expression + ")$")
	if err != nil {
		return nil, fmt.Errorf("invalid topic pattern: %w", err)
	}
	return r, nil
}

// Selector returns the test for the topics that a mirror copies. The Schema Registry's topic is among them unless it is excluded.
func (l *Link) Selector() (func(topic string) bool, error) {
	include, err := compile(cmp.Or(l.Topics, "*"))
	exclude, invalid := compile(l.Exclude)
	return func(topic string) bool {
		own := catalog.IsInternal(topic) || topic == "__remote_log_metadata" || strings.HasPrefix(topic, lostPrefix)
		_, failedOver := slices.BinarySearch(l.FailedOver, topic)
		return !own && !failedOver && !exclude.MatchString(topic) && (include.MatchString(topic) || topic == catalog.SchemasTopic)
	}, cmp.Or(err, invalid)
}

func (l *Link) validate() error {
	_, err := l.Selector()
	switch {
	case core.TopicNameError(l.Name) != "" || len(l.Name) > 64:
		return errors.New("a mirror's name has at most 64 letters, digits, dots, dashes and underscores")
	case len(l.Source.Brokers) == 0 || len(l.Source.Brokers) > 100:
		return errors.New("a mirror needs from 1 to 100 source addresses")
	case l.Rate < 0:
		return errors.New("the rate must not be negative")
	}
	for _, addr := range l.Source.Brokers {
		if _, _, invalid := core.SplitAddress(addr); invalid != nil {
			return fmt.Errorf("the source %q is not HOST:PORT", addr)
		}
	}
	return err
}

// locate finds the source of a mirrored partition.
func locate(at *source.Cluster, t *catalog.Topic, x *catalog.Import, index int32) (source.Partition, error) {
	switch there := at.Topic(t.Name); {
	case there.Err != nil:
		return source.Partition{}, there.Err
	case recreated(x, there):
		return source.Partition{}, errRecreated
	case int(index) >= len(there.Partitions):
		return source.Partition{}, errors.New("the source has fewer partitions")
	case there.Partitions[index].Leader == "":
		return source.Partition{}, source.ErrNoLeader
	default:
		return there.Partitions[index], nil
	}
}

func recreated(x *catalog.Import, there source.Topic) bool {
	return x.Source != catalog.ID{} && there.ID != [16]byte{} && x.Source != there.ID
}

var errRecreated = errors.New("the topic was deleted and recreated at the source: delete it here to copy the new one, or fail it over to keep it")
