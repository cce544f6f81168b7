package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/internal/mirror/source"
)

type findings []adminapi.MirrorRollingFinding

// add adds a finding, unless it names nothing.
func (f *findings) add(message string, blocking bool, names []string) {
	if len(names) > 0 {
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		*f = append(*f, adminapi.MirrorRollingFinding{Message: message, Names: names, Blocking: blocking})
	}
}

// unknown adds a check that has failed, unless err is nil.
func (f *findings) unknown(what string, err error) {
	if err != nil {
		*f = append(*f, adminapi.MirrorRollingFinding{Message: fmt.Sprintf("it is unknown %s: %v", what, err)})
	}
}

// checkRolling reports what a rolling migration would refuse, and whom it would give access. Without --rolling it
// assumes all topics, and none of its findings is blocking.
func (s *syncer) checkRolling(at *source.Cluster, all []source.Group) (found findings) {
	asked := s.link.Rolling != ""
	s.link.Rolling = cmp.Or(s.link.Rolling, "*")
	names := s.forwardedTopics(at)
	if asked && len(names) == 0 {
		s.notef("--rolling matches none of the mirror's topics")
	}
	found = slices.Concat(s.checkTransactions(at, names), s.checkKinds(at, all), s.checkAccess(names, asked))
	if asked {
		found = append(found, s.checkWritable(names)...)
	}
	return found
}

// checkWritable names the topics whose source would refuse forwarded writes.
func (s *syncer) checkWritable(names []string) (found findings) {
	if _, err := s.client.Metadata([]string{}); err != nil {
		found.unknown("whether the source takes forwarded writes", err)
		return found
	}
	denied, err := s.client.Unwritable(names)
	found.unknown("whether the mirror's user may write at the source", err)
	found.add("to forward writes, the mirror's user needs WRITE at the source on these topics", true, denied)
	found.unknown("whether the source is a mirror too", s.readHistory(names))
	mirrors := slices.DeleteFunc(slices.Clone(names), func(t string) bool { return !s.history.Topics[t].Mirroring })
	found.add("a write is never forwarded twice, and these topics are mirrors at the source too", true, mirrors)
	return found
}

func (s *syncer) checkTransactions(at *source.Cluster, names []string) (found findings) {
	var transactional, unknown []string
	var failure error
	for _, name := range names {
		switch uses, err := s.client.Transactional(at.Topic(name)); {
		case err != nil:
			unknown = append(unknown, name)
			failure = err
		case uses:
			transactional = append(transactional, name)
		}
	}
	if errors.Is(failure, errors.ErrUnsupported) {
		failure = errors.New("that needs Apache Kafka 2.8")
	}
	advice := adminapi.StopAndMove("NAME", "--topics ITS-TOPICS")
	found.add("transactions write these topics, and cannot move by a rolling deploy: "+advice, false, transactional)
	found.add(fmt.Sprintf("it is unknown whether transactions write these topics: %v", failure), false, unknown)
	return found
}

// checkKinds names the groups that must stop and move, and those of checkPositions.
func (s *syncer) checkKinds(at *source.Cluster, all []source.Group) (found findings) {
	byKind := map[string][]string{}
	var manual []string
	var described []describedGroup
	for _, g := range all {
		m, err := s.client.Members(g)
		found.unknown(fmt.Sprintf("whether group %q can move by a rolling deploy", g.ID), err)
		if m.Kind == adminapi.GroupConsumer && g.State != "Stable" && hasStreamsTopics(at, g.ID) {
			m.Kind = adminapi.GroupStreams
		}
		described = append(described, describedGroup{g, m})
		byKind[m.Kind] = append(byKind[m.Kind], g.ID)
		if g.ProtocolType == "" && len(g.Offsets) > 0 {
			manual = append(manual, g.ID)
		}
	}
	for _, kind := range []string{adminapi.GroupStreams, adminapi.GroupConnect, adminapi.GroupShare} {
		found.add(refusalText("NAME", kind), false, byKind[kind])
	}
	found.add("these groups commit without members, and a rolling deploy cannot delay a manual assignment: "+
		adminapi.StopAndMove("NAME", "--groups GROUP"), false, manual)
	return append(found, s.checkPositions(at, described)...)
}

// checkPositions names the groups that could miss records after their move.
func (s *syncer) checkPositions(at *source.Cluster, all []describedGroup) (found findings) {
	link, image := s.link.compile(), s.broker.Store.Catalog()
	open := make([][]source.Offset, len(all))
	for i, g := range all {
		open[i] = slices.DeleteFunc(g.uncommitted(), func(o source.Offset) bool { return !link.selectsTopic(o.Topic) })
	}
	seen := s.readBounds(slices.Concat(open...))
	var undecided, partial []string
	for i, g := range all {
		filled := slices.DeleteFunc(open[i], func(o source.Offset) bool {
			b, read := seen[position{"", o.Topic, o.Partition}]
			return read && b.start == b.end
		})
		if len(filled) > 0 {
			undecided = append(undecided, fmt.Sprintf("%s (%s)", g.ID, partitionList(filled)))
		}
		if topics := link.unmirrored(image, at, g.members.Topics); len(topics) > 0 {
			partial = append(partial, fmt.Sprintf("%s (%s)", g.ID, shortList(topics)))
		}
	}
	found.add("these groups have partitions with records but no committed offset, so their position is unknown: "+
		"once the mirror runs, give their auto.offset.reset with "+
		adminapi.SettleCommand("NAME", adminapi.UseLatest, "GROUP")+", or --use earliest", false, undecided)
	found.add("these groups read topics that are not mirrored: "+unmirroredAdvice, false, partial)
	return found
}

// hasStreamsTopics recognizes a Streams application whose classic group is empty or rebalancing, and so names
// no assignor.
func hasStreamsTopics(at *source.Cluster, id string) bool {
	return slices.ContainsFunc(at.Topics, func(t source.Topic) bool {
		internal := strings.HasSuffix(t.Name, "-changelog") || strings.HasSuffix(t.Name, "-repartition")
		return internal && strings.HasPrefix(t.Name, id+"-")
	})
}

// checkAccess names the principals that could write to a secured source as the mirror's user.
func (s *syncer) checkAccess(names []string, asked bool) (found findings) {
	there, err := s.client.Security()
	if err != nil || there == (source.Security{}) || len(names) == 0 {
		found.unknown("who gains access by forwarding", err)
		return found
	}
	rules, err := s.probeBrokers(s.link, true)
	if err != nil {
		return findings{{Message: "--rolling would be refused: " + err.Error(), Blocking: asked}}
	}
	const gain = " would gain write access to the source through --rolling, as the mirror's user"
	if rules == nil {
		return findings{{Message: "every authenticated client of this cluster" + gain}}
	}
	superUsers := "this cluster's super users"
	if there.Authenticates {
		superUsers += ", unless they are anonymous,"
	}
	found.add(superUsers+gain, false, rules.SuperUsers)
	theirs, _, _ := s.client.ACLs() // if they are unknown, everybody who may write here is said to gain access
	var ours []access.Entry
	if !s.link.SkipACLs {
		ours = s.selectACLs(theirs)
	}
	for _, a := range s.broker.Store.Catalog().ACLs.All {
		ours = append(ours, a.Entry)
	}
	gaining, keeping := compareWriters(ours, theirs, names)
	found.add("by this cluster's ACLs, these principals"+gain, false, gaining)
	found.add("these principals may write on both sides; the source would audit their forwarded writes as the mirror's",
		false, keeping)
	if rules.Lenient {
		open := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return hasACL(ours, name) })
		found.add("by allow.everyone.if.no.acl.found, every client"+gain+", on these topics", false, open)
	}
	return found
}

// compareWriters returns the principals that our ACLs allow to write to some sorted topics. Those that their ACLs do
// not allow the same are gaining.
func compareWriters(ours, theirs []access.Entry, topics []string) (gaining, keeping []string) {
	here, there := access.Of(ours...), access.Of(theirs...)
	for _, e := range slices.Concat(ours, theirs) { // their denial may name a principal whom our wildcard allows
		if e.Resource != access.Topic {
			continue
		}
		address, _, _ := strings.Cut(e.Host, "/")
		who := &access.Who{Principals: []string{e.Principal}, Host: address}
		for _, name := range matching(e, topics) {
			switch {
			case !access.Decide(&access.Rules{}, here, who, access.Write, access.Topic, name).Allowed:
			case access.Decide(&access.Rules{}, there, who, access.Write, access.Topic, name).Allowed:
				keeping = append(keeping, e.Principal)
			default:
				gaining = append(gaining, e.Principal)
			}
		}
	}
	return gaining, slices.DeleteFunc(keeping, func(name string) bool { return slices.Contains(gaining, name) })
}
