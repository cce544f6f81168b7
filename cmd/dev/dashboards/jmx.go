package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"millrace/cmd/internal/install"
)

const jmxExporterVersion = "1.0.1"

//go:embed jmx.yml
var defaultJMXConfig []byte

// mbeans are those that the rules have names for. Scraping all of a broker's would take seconds of CPU time.
var mbeans = []string{
	"kafka.server:type=BrokerTopicMetrics,*", "kafka.server:type=ReplicaManager,*", "kafka.controller:type=KafkaController,*",
	"kafka.server:type=socket-server-metrics,listener=PLAINTEXT,networkProcessor=0", "kafka.log:type=Log,*", "kafka.cluster:type=Partition,*",
	"kafka.network:type=RequestMetrics,request=Produce,*", "kafka.network:type=RequestMetrics,request=FetchConsumer,*",
}

// installJMXExporter returns the jar of the Java agent.
func installJMXExporter(ctx context.Context) (string, error) {
	dir, err := install.Spec{Name: "jmx-exporter", Versions: []string{jmxExporterVersion}}.Dir(func(dir string) error {
		return install.Run(ctx, dir, "mvn", "--quiet", "--batch-mode", "dependency:copy", "-DoutputDirectory="+dir,
			"-Dartifact=io.prometheus.jmx:jmx_prometheus_javaagent:"+jmxExporterVersion)
	})
	return filepath.Join(dir, "jmx_prometheus_javaagent-"+jmxExporterVersion+".jar"), err
}

// writeJMXConfig writes the configuration in the file source, or the default one, limited to mbeans.
func writeJMXConfig(path, source string) (err error) {
	text := defaultJMXConfig
	if source != "" {
		if text, err = os.ReadFile(source); err != nil {
			return err
		}
	}
	config, err := parseJMXConfig(text)
	if err != nil {
		return fmt.Errorf("--jmx-config %s: %w", source, err)
	}
	config["includeObjectNames"] = mbeans
	return writeYAML(path, config)
}

// parseJMXConfig accepts the exporter's configuration, or Kubernetes manifests with Strimzi's ConfigMap for it.
func parseJMXConfig(text []byte) (map[string]any, error) {
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document map[string]any
		if err := documents.Decode(&document); err != nil {
			return nil, errors.Join(errors.New("found neither rules nor a ConfigMap with kafka-metrics-config.yml"), err)
		}
		if document["rules"] != nil {
			return document, nil
		}
		data, _ := document["data"].(map[string]any)
		if embedded, ok := data["kafka-metrics-config.yml"].(string); ok {
			return parseJMXConfig([]byte(embedded))
		}
	}
}

func writeYAML(path string, value any) error {
	text, err := yaml.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
