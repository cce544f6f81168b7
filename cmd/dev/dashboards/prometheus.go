package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
	"millrace/net/ports"
)

// prometheus is a running server.
type prometheus struct{ *broker.Broker }

// startPrometheus starts a server on the data in dir. With an empty config it only serves queries.
func startPrometheus(ctx context.Context, program, dir string, config map[string]any) (*prometheus, error) {
	listen, err := ports.Addresses(1)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "prometheus.yml")
	if err := writeYAML(file, config); err != nil {
		return nil, err
	}
	p := &prometheus{broker.Command("prometheus", "", dir, listen[0])}
	err = p.StartArgs([]string{program, "--config.file=" + file, "--storage.tsdb.path=" + p.Data, "--web.listen-address=" + p.Listen})
	if err != nil {
		return nil, err
	}
	err = ctxtime.Poll(ctx, 100*time.Millisecond, func() (bool, error) {
		if p.Ended() {
			return true, fmt.Errorf("prometheus has exited:\n%s", p.LogTail())
		}
		_, notReady := p.instant(ctx, "vector(1)", time.Now())
		return notReady == nil, nil
	})
	if err != nil {
		p.Kill() //nolint:errcheck // the first error is the cause
		return nil, err
	}
	return p, nil
}

// get calls the HTTP API, and decodes the data of its response.
func (p *prometheus) get(ctx context.Context, path string, parameters url.Values, data any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.Listen+"/api/v1/"+path+"?"+parameters.Encode(), nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		return fmt.Errorf("%s %v: %s: %w", path, parameters, response.Status, err)
	}
	if body.Error != "" {
		return fmt.Errorf("%s %v: %s", path, parameters, body.Error)
	}
	return nil
}

// point is a sample, with its time in Unix seconds.
type point struct{ time, value float64 }

// UnmarshalJSON decodes [time, "value"].
func (p *point) UnmarshalJSON(text []byte) (err error) {
	var value string
	if err := json.Unmarshal(text, &[]any{&p.time, &value}); err != nil {
		return err
	}
	p.value, err = strconv.ParseFloat(value, 64)
	return err
}

// series is an element of a query's result. An instant vector has Value, and a range has Values.
type series struct {
	Metric map[string]string
	Value  point
	Values []point
}

// key returns the labels as text, without the values of job and instance, which name the target.
func (s series) key() string {
	var labels []string
	for _, name := range slices.Sorted(maps.Keys(s.Metric)) {
		if name == "job" || name == "instance" {
			labels = append(labels, name)
		} else {
			labels = append(labels, fmt.Sprintf("%s=%q", name, s.Metric[name]))
		}
	}
	return "{" + strings.Join(labels, ",") + "}"
}

// result has the value of each series, by its key.
type result map[string]float64

func newResult(all []series, value func(series) float64) (result, error) {
	r := result{}
	for _, s := range all {
		if _, repeated := r[s.key()]; repeated {
			return nil, fmt.Errorf("several targets report %s", s.key())
		}
		r[s.key()] = value(s)
	}
	return r, nil
}

func timestamp(t time.Time) string { return fmt.Sprintf("%.3f", float64(t.UnixMilli())/1000) }

func (p *prometheus) query(ctx context.Context, expr string, at time.Time) ([]series, error) {
	var data struct{ Result []series }
	err := p.get(ctx, "query", url.Values{"query": {expr}, "time": {timestamp(at)}}, &data)
	return data.Result, err
}

// instant evaluates a query at one time.
func (p *prometheus) instant(ctx context.Context, expr string, at time.Time) (result, error) {
	all, err := p.query(ctx, expr, at)
	if err != nil {
		return nil, err
	}
	return newResult(all, func(s series) float64 { return s.Value.value })
}

// area returns the area under the graph of a query. For a rate, that is the amount that the graph shows in all, which does not
// depend on when the scrapes happened, or on how evenly the load ran.
func (p *prometheus) area(ctx context.Context, expr string, from, to time.Time) (result, error) {
	const step = 0.25
	var data struct{ Result []series }
	parameters := url.Values{"query": {expr}, "start": {timestamp(from)}, "end": {timestamp(to)}, "step": {fmt.Sprint(step)}}
	if err := p.get(ctx, "query_range", parameters, &data); err != nil {
		return nil, err
	}
	return newResult(data.Result, func(s series) (sum float64) {
		for _, point := range s.Values {
			sum += point.value * step
		}
		return sum
	})
}

// labelNames returns the sorted names of the labels that any series of a metric has had.
func (p *prometheus) labelNames(ctx context.Context, metric string) (names []string, err error) {
	err = p.get(ctx, "labels", url.Values{"match[]": {metric}}, &names)
	slices.Sort(names)
	return names, err
}
