package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/node/catalog"
)

// relation is what is known about a topic and its namesake at the source.
type relation int8

const (
	unknownRelation relation = iota
	related
	unrelated
)

// evidence is what a comparison of all partitions has found out about a topic.
type evidence struct {
	topic string
	// empty means that it has no records here.
	empty bool
	// failedOver means that either cluster has recorded a failover from the other one's topic.
	failedOver bool
	// sameTopic means that the source's topic is the one that the mirror has been copying.
	sameTopic bool
	// uncompared, shared and truncated each apply to some partition, and foreign to all that have records here.
	uncompared, shared, truncated, foreign bool
}

func (e evidence) relation() relation {
	switch {
	case e.failedOver:
		return related
	case e.uncompared:
		return unknownRelation
	case e.shared, e.sameTopic && !e.truncated && !e.empty:
		return related
	case e.foreign && !e.sameTopic:
		return unrelated
	}
	return unknownRelation
}

// replaced reports whether the topic has records, and nothing shows that the source's topic is the same one.
func (e evidence) replaced() bool { return !e.empty && !e.failedOver && !e.shared && !e.sameTopic }

// recordReplaced returns the commands that record which of some compared topics become another topic.
func (p *preview) recordReplaced(topics []*catalog.Topic) (commands []catalog.Command) {
	for i := range p.topics {
		t := &p.topics[i]
		if p.evidenceOf(t).replaced() && slices.Contains(topics, t.Topic) {
			c := cutoverOf(p.image, t.ID)
			c.ReplacedBefore = untilFailover
			commands = append(commands, c.command())
		}
	}
	return commands
}

// judge decides whether topics may lose records in favour of the source's. It refuses a source that is unrelated to all of
// them. Otherwise it returns a risk for each topic with records that is not known to be related.
func judge(topics []evidence) (risks []string, _ error) {
	var foreign []string
	anyRelated, anyUnknown := false, false
	for _, e := range topics {
		anyRelated = anyRelated || e.relation() == related
	}
	for _, e := range topics {
		switch r := e.relation(); {
		case e.empty || r == related:
		case e.topic == catalog.SchemasTopic && anyRelated: // each side may have begun its own; their ids are compared instead
		case r == unrelated:
			foreign = append(foreign, e.topic)
			risks = append(risks, fmt.Sprintf("topic %s has no record in common with the source's", e.topic))
		default:
			anyUnknown = true
			risks = append(risks, fmt.Sprintf("it is unknown whether topic %s has a common history with the source's", e.topic))
		}
	}
	if len(foreign) > 0 && !anyRelated && !anyUnknown {
		return nil, fmt.Errorf("%w: it has none of the records of %.200s, and no record of a failover from here; "+
			"check its address, or delete these topics here to copy its own", errUnrelated, strings.Join(foreign, ", "))
	}
	return risks, nil
}

var errUnrelated = errors.New("the source is an unrelated cluster, or has lost its data")
