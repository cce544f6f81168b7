package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"time"

	"millrace/cmd/internal/broker"
)

const brokerCount = 3

// offsetsConfig is the only setting that both clusters need: 50 partitions would slow the JMX exporter down.
const offsetsConfig = "offsets.topic.num.partitions=3"

// subject is a cluster with its exporters.
type subject struct {
	*broker.Cluster
	// metrics are the addresses at which the brokers serve their metrics.
	metrics []string
	// standIn serves the series of kafka_exporter. Millrace has none.
	standIn *httptest.Server
}

// startMillrace starts the brokers. The caller must stop the subject, also after an error.
func (s *subject) startMillrace(ctx context.Context, o *options, dir string) (err error) {
	if s.Cluster, err = broker.ChooseCluster(ctx, broker.MillraceClusterLine(o.millrace), dir, brokerCount, nil); err != nil {
		return err
	}
	for i, b := range s.Nodes {
		if err := b.Prepare(ctx); err != nil {
			return err
		}
		if err := b.StartArgs(append(b.Args(), "--http="+s.metrics[i], "--override="+offsetsConfig)); err != nil {
			return err
		}
	}
	for _, b := range s.Nodes {
		if err := b.WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startKafka is startMillrace for Apache Kafka.
func (s *subject) startKafka(ctx context.Context, o *options, dir string) error {
	agent, err := installJMXExporter(ctx)
	if err != nil {
		return err
	}
	config := filepath.Join(dir, "jmx.yml")
	if err := writeJMXConfig(config, o.jmxConfig); err != nil {
		return err
	}
	if s.Cluster, err = broker.ChooseCluster(ctx, "kafka", dir, brokerCount, nil, offsetsConfig, "broker.session.timeout.ms=20000"); err != nil {
		return err
	}
	for i, b := range s.Nodes {
		// These options make the JVM start soon rather than run fast.
		b.JavaOptions = []string{"-Xms256m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-javaagent:" + agent + "=" + s.metrics[i] + ":" + config}
	}
	return s.Start(ctx)
}

func (s *subject) stop() {
	if s.Cluster != nil {
		s.Kill()
	}
	if s.standIn != nil {
		s.standIn.Close()
	}
}

// targets returns how many targets Prometheus should reach.
func (s *subject) targets() int {
	if s.standIn != nil {
		return len(s.Pids()) + 1
	}
	return len(s.Pids())
}

// prometheusConfig gives the targets the labels by which Strimzi's dashboards select.
func (s *subject) prometheusConfig(rules string, interval time.Duration) map[string]any {
	type object = map[string]any
	target := func(address, pod string) object {
		return object{"targets": []string{address}, "labels": object{"namespace": "streams", "strimzi_io_cluster": "log", "kubernetes_pod_name": pod}}
	}
	var targets []object
	for i, address := range s.metrics {
		targets = append(targets, target(address, fmt.Sprint("log-", i+1)))
	}
	job := object{"job_name": s.Name}
	config := object{
		"global":         object{"scrape_interval": interval.String(), "scrape_timeout": interval.String(), "evaluation_interval": interval.String()},
		"scrape_configs": []object{job},
	}
	if s.standIn != nil {
		targets = append(targets, target(s.standIn.Listener.Addr().String(), ""))
	} else {
		job["params"] = object{"partitions": []string{"true"}}
		config["rule_files"] = []string{rules}
	}
	job["static_configs"] = targets
	return config
}
