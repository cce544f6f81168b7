// Command serializers runs Confluent's Go serializers on the jobs of cmd/dev/compat/registry_interop.go. It is a module of its own
// because they need cgo.
package main

import (
	"encoding/json"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type job struct {
	URL, Topic, Format string
	InHeader           bool
	Value              json.RawMessage
	Data, Header       []byte
}

type order struct {
	ID    int    `avro:"id" json:"id"`
	Item  string `avro:"item" json:"item"`
	Price struct {
		Currency string `avro:"currency" json:"currency"`
		Cents    int    `avro:"cents" json:"cents"`
	} `avro:"price" json:"price"`
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func newMessage(name string) proto.Message {
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(must(os.ReadFile("event.pb")), &set))
	types := dynamicpb.NewTypes(must(protodesc.NewFiles(&set)))
	return must(types.FindMessageByName(protoreflect.FullName(name))).New().Interface()
}

func (j *job) write(client schemaregistry.Client) {
	var serializer serde.Serializer
	var base *serde.BaseSerializer
	var value any = &order{}
	check(json.Unmarshal(j.Value, value))
	latest := *serde.NewSerializerConfig()
	latest.AutoRegisterSchemas, latest.UseLatestVersion = false, true
	switch j.Format {
	case "AVRO":
		s := must(avrov2.NewSerializer(client, serde.ValueSerde, &avrov2.SerializerConfig{SerializerConfig: latest}))
		serializer, base = s, &s.BaseSerializer
	case "JSON":
		config := &jsonschema.SerializerConfig{SerializerConfig: latest, EnableValidation: true}
		s := must(jsonschema.NewSerializer(client, serde.ValueSerde, config))
		serializer, base = s, &s.BaseSerializer
	default:
		s, m := must(protobuf.NewSerializer(client, serde.ValueSerde, protobuf.NewSerializerConfig())), newMessage("shop.Event.Placed")
		check(protojson.Unmarshal(j.Value, m))
		serializer, base, value = s, &s.BaseSerializer, m
	}
	if j.InHeader {
		base.SchemaIDSerializer = serde.HeaderSchemaIDSerializer
	}
	headers, data, err := serializer.SerializeWithHeaders(j.Topic, value)
	j.Data = must(data, err)
	for _, h := range headers {
		j.Header = h.Value
	}
}

func (j *job) read(client schemaregistry.Client) {
	var headers []kafka.Header
	if j.Header != nil {
		headers = []kafka.Header{{Key: "__value_schema_id", Value: j.Header}}
	}
	var deserializer serde.Deserializer
	switch j.Format {
	case "AVRO":
		deserializer = must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
	case "JSON":
		deserializer = must(jsonschema.NewDeserializer(client, serde.ValueSerde, &jsonschema.DeserializerConfig{EnableValidation: true}))
	default:
		d := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		d.MessageFactory = func(_, name string) (any, error) { return newMessage(name), nil }
		j.Value = must(protojson.Marshal(must(d.DeserializeWithHeaders(j.Topic, headers, j.Data)).(proto.Message)))
		return
	}
	var value order
	check(deserializer.DeserializeWithHeadersInto(j.Topic, headers, j.Data, &value))
	j.Value = must(json.Marshal(value))
}

func main() {
	var jobs []*job
	check(json.NewDecoder(os.Stdin).Decode(&jobs))
	for _, j := range jobs {
		log.SetPrefix(j.Topic + ": ")
		client := must(schemaregistry.NewClient(schemaregistry.NewConfig(j.URL)))
		if j.Data == nil {
			j.write(client)
		} else {
			j.read(client)
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(jobs))
}
