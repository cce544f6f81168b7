package web_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/webtest"
	"millrace/node/access"
)

// sample is an API that uses every part of endpoint.Server and endpoint.User.
type sample struct{ s endpoint.Server }

func newSample(s endpoint.Server) endpoint.Group {
	a := sample{s}
	return endpoint.Group{
		Name: "sample",
		Routes: []endpoint.Route{
			{Pattern: "GET /sample/who/{name}", Handler: a.who},
			{Pattern: "POST /sample/echo", Handler: a.echo},
			{Pattern: "POST /sample/relay/{broker}", Handler: a.relay},
			{Pattern: "POST /sample/produce/{topic}/{partition}", Handler: a.produce},
			{Pattern: "GET /sample/consume/{topic}", Handler: a.consume, Stream: true},
			{Pattern: "PUT /sample/change/{topic}", Handler: a.change},
			{Pattern: "GET /sample/stream", Handler: a.stream, Stream: true},
			{Pattern: "POST /sample/upload", Handler: a.upload, Stream: true},
			{Pattern: "POST /sample/login", Handler: a.login, Anonymous: true},
		},
		Refuse: func(w http.ResponseWriter, _ *http.Request, status int, message string) {
			http.Error(w, "sample: "+message, status)
		},
	}
}

// serveSample starts a further server with the sample API for a broker.
func serveSample(t testing.TB, c *webtest.Cluster, broker int, config web.Config) *web.Server {
	t.Helper()
	if config.Listen == "" {
		config.Listen = "127.0.0.1:0"
	}
	config.Log, config.More = slog.New(slog.DiscardHandler), append(config.More, newSample)
	s, err := web.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	if c != nil {
		s.Attach(c.Brokers[broker].Node())
	}
	return s
}

func (a sample) who(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	fmt.Fprintf(w, "%s from %s asks for <%s>", u.Who().User(), u.Who().Host, r.PathValue("name"))
}

func (a sample) echo(w http.ResponseWriter, r *http.Request, _ endpoint.User) {
	n, err := io.Copy(io.Discard, r.Body)
	fmt.Fprintf(w, "%d bytes, error %v", n, err)
}

func (a sample) relay(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	body, _ := io.ReadAll(r.Body)
	if a.s.Relayed(r) {
		fmt.Fprintf(w, "broker %d got %s from %s at %s", a.s.Broker().NodeID(), body, u.Who().User(), u.Who().Host)
		return
	}
	id, _ := strconv.Atoi(r.PathValue("broker"))
	response, err := a.s.Relay(r.Context(), int32(id), r, u)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	io.Copy(w, response.Body)
}

func (a sample) produce(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	if seconds := u.Throttled(); seconds > 0 {
		http.Error(w, "throttled", http.StatusTooManyRequests)
		return
	}
	client, err := u.Kafka()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	value, _ := io.ReadAll(r.Body)
	partition, _ := strconv.Atoi(r.PathValue("partition"))
	record, err := client.ProduceSync(r.Context(), &kgo.Record{Topic: r.PathValue("topic"), Partition: int32(partition), Value: value}).First()
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		return
	}
	fmt.Fprintf(w, "partition %d offset %d", record.Partition, record.Offset)
}

// consume responds with the sizes of the first ?count records.
func (a sample) consume(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	client, err := u.NewKafka(kgo.ConsumeTopics(r.PathValue("topic")))
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	defer client.Close()
	for count, _ := strconv.Atoi(r.FormValue("count")); count > 0; {
		fetches := client.PollRecords(r.Context(), count)
		if err := fetches.Err(); err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		fetches.EachRecord(func(r *kgo.Record) { fmt.Fprintf(w, "[%d:%d]", r.Partition, len(r.Value)) })
		count -= fetches.NumRecords()
	}
}

func (a sample) change(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	if !u.Authorize(access.Write, access.Topic, r.PathValue("topic")) {
		http.Error(w, "denied", http.StatusForbidden)
		return
	}
	u.AuditChange(access.Write, access.Topic, r.PathValue("topic"), "sampled")
}

func (a sample) begin(w http.ResponseWriter, u endpoint.User) (end func(), ok bool) {
	end, err := a.s.BeginStream(u)
	if err != nil {
		http.Error(w, err.Error(), http.StatusTooManyRequests)
		return nil, false
	}
	control := http.NewResponseController(w)
	control.EnableFullDuplex()
	control.Flush()
	return end, true
}

func (a sample) stream(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	if end, ok := a.begin(w, u); ok {
		defer end()
		<-r.Context().Done()
		fmt.Fprint(w, context.Cause(r.Context()))
	}
}

func (a sample) upload(w http.ResponseWriter, r *http.Request, u endpoint.User) {
	if end, ok := a.begin(w, u); ok {
		defer end()
		lines := bufio.NewScanner(r.Body)
		for lines.Scan() {
		}
		fmt.Fprint(w, lines.Err())
	}
}

func (a sample) login(w http.ResponseWriter, r *http.Request, _ endpoint.User) {
	if err := a.s.LogIn(w, r, r.FormValue("name"), r.FormValue("secret")); err != nil {
		http.Error(w, err.Error(), http.StatusUnauthorized)
	}
}
