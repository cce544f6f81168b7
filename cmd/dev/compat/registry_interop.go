//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"millrace/cmd/internal/install"
)

// interopVersions are those that the three programs pin.
const interopVersions = "Python 2.17.0, Go 2.16.1, JavaScript 1.10.1"

// interopJob is one record for a program with Confluent's serializers, which reads a list of jobs and prints it completed.
// Without Data it serializes Value, and otherwise it deserializes.
type interopJob struct {
	URL, Topic, Format string
	InHeader           bool
	Value              json.RawMessage
	Data, Header       []byte
}

// interopProgram has the serializers of one language.
type interopProgram struct {
	language, dir string
	command       []string
}

func (i interopProgram) run(ctx context.Context, jobs []interopJob) (done []interopJob, err error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, i.command[0], i.command[1:]...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = i.dir, strings.NewReader(jsonText(jobs)), &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &done)
	}
	if err != nil || len(done) != len(jobs) {
		return nil, fmt.Errorf("got %d of %d records: %v: %s", len(done), len(jobs), err, stderr.Bytes()[max(stderr.Len()-1500, 0):])
	}
	return done, nil
}

func installInterop(ctx context.Context) (runner, error) {
	python, err := serializersPython(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := installed("registry-interop", func(dir string) error {
		return errors.Join(install.Run(ctx, dir, "npm", "ci", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"),
			install.Run(ctx, dir, python, "-m", "grpc_tools.protoc", "-I.", "--include_imports", "--descriptor_set_out=event.pb", "event.proto"))
	}, nil, "registry/interop", schemaFiles)
	if err != nil {
		return nil, err
	}
	binary, err := filepath.Abs("build/compat-serializers")
	if err != nil {
		return nil, err
	}
	if err := install.Run(ctx, ".ci/serializers", "env", "CGO_ENABLED=1", "go", "build", "-o", binary, "."); err != nil {
		return nil, err
	}
	programs := []interopProgram{
		{"Python", dir, []string{python, "interop.py"}}, {"Go", dir, []string{binary}}, {"JavaScript", dir, []string{"node", "interop.js"}},
	}
	return withHTTP(func(ctx context.Context, p *place, r *report) {
		r.is(interopVersions)
		const cases = "Avro, JSON Schema and a nested Protobuf message, with references; in two contexts; by id and by GUID header"
		var written []interopJob
		for _, program := range programs {
			r.check(ctx, p, registryArea, program.language+" writes", func(ctx context.Context) (string, error) {
				jobs, err := program.write(ctx, p)
				written = append(written, jobs...)
				return cases + "; validated and decoded by the brokers", err
			})
		}
		for n, program := range programs {
			r.check(ctx, p, registryArea, program.language+" reads", func(ctx context.Context) (string, error) {
				return fmt.Sprintf("the %d records of all three languages", len(written)), program.read(ctx, p.urls[n%p.factor], written)
			})
		}
	}), nil
}

func interopValue(topic string) []byte {
	return fmt.Appendf(nil, `{"id":7,"item":%q,"price":{"currency":"EUR","cents":250}}`, topic)
}

// write gives each case a topic, and returns the records as they were read from there.
func (i interopProgram) write(ctx context.Context, p *place) (jobs []interopJob, err error) {
	for _, format := range []string{"AVRO", "JSON", "PROTOBUF"} {
		for n := range 4 {
			j := interopJob{URL: p.urls[n%p.factor], Topic: fmt.Sprintf("%s-%s-%d", i.language, format, n), Format: format, InHeader: n%2 == 1}
			if n >= 2 {
				j.URL += "/contexts/.team"
			}
			j.Value = interopValue(j.Topic)
			if err := j.register(ctx); err != nil {
				return nil, err
			}
			jobs = append(jobs, j)
		}
	}
	jobs, err = i.run(ctx, jobs)
	for n := 0; n < len(jobs) && err == nil; n++ {
		err = jobs[n].store(ctx, p)
	}
	return jobs, err
}

// register adds the job's schema and its reference. Protobuf serializers do that themselves.
func (j *interopJob) register(ctx context.Context) error {
	name, money, order := "money.json", jsonOrders.file("money.json"), jsonOrders.file("order-1.json")
	switch j.Format {
	case "PROTOBUF":
		return nil
	case "AVRO":
		const record = `{"type":"record","namespace":"shop","name":%q,"fields":[%s]}`
		name = "shop.Money"
		money = sr.Schema{Schema: fmt.Sprintf(record, "Money", `{"name":"currency","type":"string"},{"name":"cents","type":"int"}`)}
		order = sr.Schema{Schema: fmt.Sprintf(record, "Order",
			`{"name":"id","type":"int"},{"name":"item","type":"string"},{"name":"price","type":"shop.Money"}`)}
	}
	order.References = []sr.SchemaReference{{Name: name, Subject: name, Version: 1}}
	post := func(subject string, s sr.Schema) error {
		_, err := curl{url: j.URL}.want(ctx, 200, "", "POST /subjects/"+subject+"/versions", data("application/json", jsonText(s))...)
		return err
	}
	if err := post(name, money); err != nil {
		return err
	}
	return post(j.Topic+"-value", order)
}

// store produces the record to a topic with full validation, and reads it back.
func (j *interopJob) store(ctx context.Context, p *place) error {
	if j.InHeader != (j.Header != nil) {
		return fmt.Errorf("%s: got the header %x, want one only for a GUID", j.Topic, j.Header)
	}
	err := onCluster(p, func(c *cluster) error {
		if err := createTopic(ctx, c, j.Topic, 1, p.factor, map[string]string{schemaCheck: "full"}); err != nil {
			return err
		}
		record := &kgo.Record{Topic: j.Topic, Value: j.Data}
		if j.InHeader {
			record.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: j.Header}}
		}
		return c.ProduceSync(ctx, record).FirstErr()
	})
	if err != nil {
		return fmt.Errorf("%s: %w", j.Topic, err)
	}
	at, request := curlAt(p, p.factor-1, secureUser), "GET /t/"+j.Topic+"/0/0"
	if err := at.await(ctx, fmt.Sprintf(`{"value":%s}`, j.Value), request); err != nil {
		return err
	}
	j.Value = nil
	j.Data, err = at.want(ctx, 200, "", request, "--header", "Accept: application/octet-stream")
	return err
}

// read uses a URL without a context, so the registry must find the context by the subject.
func (i interopProgram) read(ctx context.Context, registryURL string, written []interopJob) error {
	if len(written) == 0 {
		return errors.New("no record was written")
	}
	jobs := slices.Clone(written)
	for n := range jobs {
		jobs[n].URL = registryURL
	}
	jobs, err := i.run(ctx, jobs)
	for _, j := range jobs {
		if want := interopValue(j.Topic); !includesJSON(j.Value, want) {
			err = errors.Join(err, fmt.Errorf("got %s, want %s", j.Value, want))
		}
	}
	return err
}
