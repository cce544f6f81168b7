package faultrule

import (
	"fmt"
	"reflect"
	"testing"

	"millrace/net/wire"
)

// populate gives every array of a request two entries. Strings are "a" in the first of each, and "b" in the second.
func populate(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Int8:
		v.SetInt(topicResource)
	case reflect.Array:
		v.Index(0).SetUint(uint64(text[0]))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem(), text)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		populate(v.Index(0), "a")
		populate(v.Index(1), "b")
	case reflect.Struct:
		for _, field := range v.Fields() {
			populate(field, text)
		}
	}
}

func countCode(v reflect.Value, code wire.ErrorCode) (n int) {
	switch {
	case v.Type() == reflect.TypeOf(code) && v.Int() == int64(code):
		n++
	case v.Kind() == reflect.Slice:
		for _, element := range v.Seq2() {
			n += countCode(element, code)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			n += countCode(field, code)
		}
	}
	return n
}

// inject returns how often the code is in the response as a client decodes it, and the call.
func inject(t *testing.T, a *api, version int16, code wire.ErrorCode, topic string) (int, *call) {
	t.Helper()
	h := wire.RequestHeader{APIKey: a.key, APIVersion: version}
	request := wire.NewRequest(a.key)
	populate(fields(request), "a")
	frame, err := flatten(wire.EncodeRequest(nil, h, request))
	if err != nil {
		t.Fatal(err)
	}
	r := wire.NewReader(frame[wire.FrameSizeBytes:])
	if request, err = wire.DecodeRequest(r, wire.ReadRequestHeader(r)); err != nil {
		t.Fatal(err)
	}
	k := &call{header: h, request: request}
	apply := new(conn).planError(k, a, &rule{code: code}, target{topic, func(id wire.UUID) string { return string(id[:1]) }})
	if apply == nil {
		return 0, k
	}
	apply()
	response := k.replacement
	if !k.withheld {
		response = wire.NewResponse(a.key)
		if m, ok := response.(*wire.MetadataResponse); ok {
			for _, asked := range request.(*wire.MetadataRequest).Topics {
				m.Topics = append(m.Topics, wire.MetadataResponseTopic{Name: asked.Name, Partitions: make([]wire.MetadataResponsePartition, 1)})
			}
		}
		k.edit(response)
	}
	version = responseVersion(h, response)
	if frame, err = flatten(wire.EncodeResponse(nil, version, 0, response)); err != nil {
		t.Fatal(err)
	}
	if _, response, err = wire.DecodeResponse(frame[wire.FrameSizeBytes:], a.key, version); err != nil {
		t.Fatal(err)
	}
	return countCode(fields(response), code), k
}

func TestEveryErrorHasAPlaceInEveryVersion(t *testing.T) {
	for _, known := range wire.APIs() {
		a := table()[known.Key]
		if a == nil {
			if known.Key < wire.KeyInitializeShareGroupState || known.Key > wire.KeyReadShareGroupStateSummary { // between Kafka's brokers
				t.Errorf("the table lacks %s", known.Name)
			}
			continue
		}
		for _, p := range a.places {
			for version := known.Min; version <= known.Max && len(p.codes) > 0; version++ {
				if len(p.pathsOf(version)) == 0 {
					continue
				}
				name := fmt.Sprintf("%s version %d, %s", known.Name, version, p.codes[0].String())
				all, _ := inject(t, a, version, p.codes[0], "")
				if all == 0 {
					t.Errorf("%s: the response lacks the error", name)
				}
				if !p.perTopic() {
					continue
				}
				one, k := inject(t, a, version, p.codes[0], "a")
				if 2*one != all || k.withheld {
					t.Errorf("%s: one of two topics got %d of %d errors, withheld %v; want half, and the other served", name, one, all, k.withheld)
				}
				named := target{"a", func(id wire.UUID) string { return string(id[:1]) }}.namedBy(a, k)
				if named && p.codes[0] != wire.ErrLeaderNotAvailable {
					t.Errorf("%s: the broker gets the topic that failed", name)
				}
			}
		}
	}
}
