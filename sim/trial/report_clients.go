package trial

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/sim/story"
)

// response is the outcome of a client's request.
type response struct {
	client.Answer
	at   time.Duration
	addr string
	key  int16
}

func (r response) node() string {
	name, _, _ := strings.Cut(r.addr, ":")
	return name
}

// keepResponse is the hook client.Options.Responded. It keeps one response for each API, oldest first, so that a
// metadata refresh does not displace the error that caused it. Only a failed run looks into them.
func (t *trial) keepResponse(addr string, key int16, a client.Answer) {
	all, task := t.diagnostics.responses, t.world.Task()
	others := slices.DeleteFunc(all[task], func(r response) bool { return r.key == key })
	all[task] = append(others, response{a, t.world.Now(), addr, key})
}

// requestError is an error in a response, with the partition that it is for, if any.
type requestError struct {
	response
	text      string
	topic     string
	topicID   wire.UUID
	partition int32 // -1 for none
}

// recentErrorAge is the age up to which an error probably bears on the failure. It exceeds the clients' backoff.
const recentErrorAge = 10 * time.Second

// lastError returns a task's most recent error that no success of the same API has followed.
func (t *trial) lastError(task string) (requestError, bool) {
	for _, r := range slices.Backward(t.diagnostics.responses[task]) {
		if t.world.Now()-r.at > recentErrorAge {
			break
		}
		e := requestError{response: r, partition: -1}
		if r.Err != nil {
			e.text = strings.TrimPrefix(r.Err.Error(), wire.Name(r.key)+": ")
			return e, true
		}
		if found, ok := findErrorCode(reflect.ValueOf(r.Message), e); ok {
			return found, true
		}
	}
	return requestError{}, false
}

// findErrorCode returns the first error in a part of a response; e has what the enclosing parts named. Reflection
// covers every API, because Kafka's schemas use the same few field names.
func findErrorCode(v reflect.Value, e requestError) (requestError, bool) {
	var parts []reflect.Value
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			parts = append(parts, v.Index(i))
		}
	case v.Kind() == reflect.Struct:
		e.topic = fieldOr(v, e.topic, "Name", "Topic")
		e.topicID = fieldOr(v, e.topicID, "TopicId")
		e.partition = fieldOr(v, e.partition, "PartitionIndex", "Partition", "Index")
		if code := fieldOr(v, wire.ErrNone, "ErrorCode"); code != wire.ErrNone {
			e.text = strings.TrimSuffix(code.Error()+": "+fieldOr(v, "", "ErrorMessage"), ": ")
			return e, true
		}
		for _, field := range v.Fields() {
			if field.CanInterface() {
				parts = append(parts, field)
			}
		}
	}
	for _, part := range parts {
		if found, ok := findErrorCode(part, e); ok {
			return found, true
		}
	}
	return e, false
}

// fieldOr returns the first of a struct's named fields that is a T or points to one.
func fieldOr[T any](v reflect.Value, otherwise T, names ...string) T {
	for _, name := range names {
		field := reflect.Indirect(v.FieldByName(name))
		if field.IsValid() && field.Type() == reflect.TypeFor[T]() {
			return field.Interface().(T)
		}
	}
	return otherwise
}

// stalled reports whether a run has failed because something did not finish.
func stalled(r *story.Report) bool {
	return r.Check != nil && (r.Check.Class == checks.Progress || r.Check.Class == checks.RealTime)
}

// tasksConcerned returns the task that reported the violation and, if the run has stalled, the clients that it awaits.
func (t *trial) tasksConcerned(r *story.Report) []string {
	failed := t.diagnostics.failedTask
	tasks := []string{failed}
	if stalled(r) {
		others := slices.DeleteFunc(slices.Clone(t.diagnostics.clients), func(s string) bool { return s == failed })
		tasks = append(tasks, others...)
	}
	return tasks
}

// clientSections lists, for a run that has stalled, the unfinished clients and their last errors.
func (t *trial) clientSections(r *story.Report) []story.Section {
	if !stalled(r) {
		return nil
	}
	var lines []string
	if len(t.diagnostics.clients) > 0 {
		lines = append(lines, "still running: "+strings.Join(t.diagnostics.clients, ", "))
	}
	for _, task := range t.tasksConcerned(r) {
		if e, ok := t.lastError(task); ok {
			age := (r.At - e.at).Round(time.Millisecond)
			text := strings.Join(strings.Fields(e.text), " ")
			lines = append(lines, fmt.Sprintf("%s: %s to %s, %v ago: %s", task, wire.Name(e.key), e.node(), age, text))
		}
	}
	for _, w := range t.workloads {
		for line := range strings.Lines(w.status()) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	if lines == nil {
		return nil
	}
	return []story.Section{{Title: "CLIENTS", Lines: lines}}
}
