package faultrule

import (
	"reflect"
	"slices"

	"millrace/net/wire"
)

// topicResource is the ResourceType of a topic in the config APIs.
const topicResource = 2

func fields(m wire.Message) reflect.Value { return reflect.ValueOf(m).Elem() }

// field returns the first of the named fields that a struct has, or the zero Value.
func field(v reflect.Value, names ...string) reflect.Value {
	for _, name := range names {
		if f := v.FieldByName(name); f.IsValid() {
			return f
		}
	}
	return reflect.Value{}
}

// target selects the entries of one topic in a request, or of all if topic is "".
type target struct {
	topic  string
	nameOf func(wire.UUID) string
}

func (t target) selects(entry reflect.Value) bool {
	if t.topic == "" {
		return true
	}
	if entry.Kind() == reflect.String {
		return entry.String() == t.topic
	}
	if kind := field(entry, "ResourceType"); kind.IsValid() && kind.Int() != topicResource {
		return false
	}
	if name := reflect.Indirect(field(entry, "Name", "Topic", "TopicName", "ResourceName")); name.IsValid() && name.String() != "" {
		return name.String() == t.topic
	}
	id := field(entry, "TopicId")
	return id.IsValid() && t.nameOf(id.Interface().(wire.UUID)) == t.topic
}

// namedBy reports whether a request is about the topic.
func (t target) namedBy(a *api, k *call) bool {
	return asksForAllTopics(k) || slices.ContainsFunc(a.topics, func(p path) bool { return t.finds(fields(k.request), p.steps, true) })
}

// finds reports whether the request has a topic that is selected, or one that is not.
func (t target) finds(request reflect.Value, steps []step, selected bool) bool {
	for _, entry := range request.FieldByName(steps[0].request).Seq2() {
		if (steps[0].topics && t.selects(entry) == selected) || (!steps[0].topics && t.finds(entry, steps[1:], selected)) {
			return true
		}
	}
	return false
}

// remove deletes the selected topics from the request. A null array stays null, and no other becomes null.
func (t target) remove(request reflect.Value, steps []step) {
	entries := request.FieldByName(steps[0].request)
	kept := 0
	for _, entry := range entries.Seq2() {
		if !steps[0].topics {
			t.remove(entry, steps[1:])
		} else if t.selects(entry) {
			continue
		}
		entries.Index(kept).Set(entry)
		kept++
	}
	entries.SetLen(kept)
}

// failure is an error for the selected parts of a request.
type failure struct {
	target
	code    wire.ErrorCode
	message string
}

// mirror gives the response an entry for each selected entry of the request along the steps, with the error in the innermost
// ones. It reports whether there are any.
func (f failure) mirror(request, response reflect.Value, steps []step) (found bool) {
	if len(steps) == 0 {
		f.set(request, response)
		return true
	}
	s := steps[0]
	for _, entry := range request.FieldByName(s.request).Seq2() {
		if s.topics && !f.selects(entry) {
			continue
		}
		if s.response == "" {
			found = f.mirror(entry, response, steps[1:]) || found
			continue
		}
		results := response.FieldByName(s.response)
		result := reflect.New(results.Type().Elem())
		result.Interface().(interface{ SetDefaults() }).SetDefaults()
		identify(entry, result.Elem())
		if f.mirror(entry, result.Elem(), steps[1:]) {
			results.Set(reflect.Append(results, result.Elem()))
			found = true
		}
	}
	return found
}

// set writes the error into one struct of a response.
func (f failure) set(request, response reflect.Value) {
	field(response, "ErrorCode", "PartitionErrorCode").SetInt(int64(f.code))
	assign(field(response, "ErrorMessage"), reflect.ValueOf(f.message))
	if acknowledge := field(response, "AcknowledgeErrorCode"); acknowledge.IsValid() && field(request, "AcknowledgementBatches").Len() > 0 {
		acknowledge.SetInt(int64(f.code))
	}
	// Kafka sends -1 in these, although their schemas default to 0.
	unknown := func(v reflect.Value, names ...string) {
		for _, name := range names {
			if number := v.FieldByName(name); number.IsValid() {
				number.SetInt(-1)
			}
		}
	}
	unknown(response, "BaseOffset", "HighWatermark", "LowWatermark", "CommittedOffset", "StartOffset", "NodeId", "Port", "ProducerEpoch", "LeaderId")
	if leader := field(response, "CurrentLeader"); leader.IsValid() {
		unknown(leader, "LeaderId", "LeaderEpoch")
	}
}

// identify copies what names an entry of a request, such as a topic or a partition, into its result.
func identify(entry, result reflect.Value) {
	partition := []string{"PartitionIndex", "Partition", "Index", "PartitionId"}
	switch entry.Kind() {
	case reflect.String:
		assign(field(result, "Name", "GroupId", "Key", "TransactionalId"), entry)
	case reflect.Int32:
		assign(field(result, partition...), entry)
	default:
		for _, synonyms := range [][]string{
			partition, {"Name", "Topic", "TopicName", "User"}, {"TopicId"}, {"GroupId"}, {"TransactionalId"}, {"ProducerId"},
			{"ResourceType"}, {"ResourceName"}, {"Feature"}, {"Entity"}, {"MemberId"}, {"GroupInstanceId"},
		} {
			assign(field(result, synonyms...), field(entry, synonyms...))
		}
	}
}

// assign copies a value if both sides exist. Either may be nullable.
func assign(to, from reflect.Value) {
	switch from = reflect.Indirect(from); {
	case !to.IsValid() || !from.IsValid():
	case to.Kind() == reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		to.Elem().Set(from)
	case to.Kind() == reflect.Slice:
		for _, element := range from.Seq2() {
			to.Set(reflect.Append(to, element.Convert(to.Type().Elem())))
		}
	default:
		to.Set(from)
	}
}

// merge moves the topics of failed into the response that the broker has served.
func merge(served, failed reflect.Value, steps []step) {
	s := steps[0]
	if s.response == "" {
		merge(served, failed, steps[1:])
		return
	}
	results := served.FieldByName(s.response)
	for _, result := range failed.FieldByName(s.response).Seq2() {
		if same := findOwner(results, result); !s.topics && same.IsValid() {
			merge(same, result, steps[1:])
		} else {
			results.Set(reflect.Append(results, result))
		}
	}
	failed.FieldByName(s.response).SetLen(0) // two paths may lead to the same array
}

// findOwner returns the entry of results for the same group, transaction or producer, or the zero Value.
func findOwner(results, result reflect.Value) reflect.Value {
	names := []string{"GroupId", "TransactionalId", "ProducerId"}
	if owner := field(result, names...); owner.IsValid() {
		for _, other := range results.Seq2() {
			if field(other, names...).Equal(owner) {
				return other
			}
		}
	}
	return reflect.Value{}
}
