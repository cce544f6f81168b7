package config

import (
	"slices"
	"strings"
	"testing"
)

func TestMisnamedSettingsAreRefused(t *testing.T) {
	for name, want := range map[string]string{
		"retention.ms":                    "did you mean log.retention.ms?",
		"retention.byte":                  "did you mean log.retention.bytes?",
		"cleanup.policy":                  "did you mean log.cleanup.policy?",
		"log.cleanup.policies":            "did you mean log.cleanup.policy?",
		"max.message.bytes":               "did you mean message.max.bytes?",
		"remote.log.copy.disable":         "is set for each topic",
		"share.auto.offset.reset":         "is set for each group",
		"log.retention.days":              "log.retention.ms",
		"log.retension.days":              "log.retention.ms",
		"retention":                       "log.retention.ms",
		"Log.Retention.Days":              "log.retention.ms",
		"kafka.log.retention.hours":       "log.retention.ms",
		"remote.log.retention.ms":         "log.retention.ms",
		"offsets.retention.days":          "offsets.retention.minutes",
		"topic.undelete.window.ms":        "did you mean millrace.topic.undelete.window.ms?",
		"security":                        "did you mean millrace.security?",
		"millrace.node.id":                "did you mean node.id?",
		"ControllerQuorumVoters":          "did you mean controller.quorum.voters?",
		"cluster.id":                      "--cluster-id",
		"clusterid":                       "--cluster-id",
		"group.share.max.sise":            "did you mean group.share.max.size?",
		"millrace.deletion.protection":    "is set for each topic",
		"log.cleaner.delete.retention.hr": "log.cleaner.delete.retention.ms",
	} {
		_, _, err := CheckProperties(map[string]string{name: "1"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, want)
		}
	}
}

func TestOtherNamesAreNotMisnamed(t *testing.T) {
	for _, name := range slices.Concat(Names(brokerKeys), Names(foreignKeys), unlistedNames, []string{
		"", "my.plugin", "confluent.metrics.reporter.topic.retention.ms", "cruise.control.metrics.topic.retention.ms",
		"rlmm.config.remote.log.metadata.topic.retention.ms", "remote.log.metadata.topic.retention.ms",
		"zookeeper.connect", "metrics.context.kafka.cluster.id", "listener.name.a.max.connections", "flags", "binary",
	}) {
		if err := CheckMisnamed(name); err != nil {
			t.Errorf("%q: got %v, want no error", name, err)
		}
	}
}

func TestMisnamedSettingPassesIfItChangesNothing(t *testing.T) {
	for text, passes := range map[string]bool{
		"max.message.bytes=5242880 message.max.bytes=5242880":             true,
		"max.message.bytes=5242880":                                       false,
		"cleanup.policy=delete":                                           true,
		"cleanup.policy=delete log.cleanup.policy=compact":                false,
		"cleanup.policy=delete,compact log.cleanup.policy=compact,delete": true,
		"retention.ms=7200000 log.retention.ms=7200000":                   true,
		"retention.ms=7200000 log.retention.hours=2":                      true,
		"retention.ms=7200000 log.retention.hours=2 log.retention.ms=5":   false,
		"retention.ms=604800000":                                          true,
		"retention.ms=-1":                                                 false,
		"retention.ms=-1 log.retention.hours=${env:HOURS}":                false,
		"retention.byte=-1":                                               true,
		"remote.log.copy.disable=false":                                   true,
		"share.auto.offset.reset=latest":                                  true,
		"share.auto.offset.reset=earliest":                                false,
		"retention.hours=168":                                             true,
		"retention.hours=24 log.retention.hours=24":                       true,
		"retention.hours=24":                                              false,
		"log.retention.hour=168":                                          true,
		"log.retention.hour=168 log.retention.ms=5":                       false,
		"log.retention.hour=ever log.retention.ms=-1":                     false,
		"num.partition=3 num.partitions=3":                                true,
		"num.partition=3":                                                 false,
		"auto.create.topic.enable=TRUE":                                   true,
		"log.retention.days=168":                                          false,
		"log.retention.days=-1":                                           false,
	} {
		properties, err := ParseProperties([]byte(strings.ReplaceAll(text, " ", "\n")))
		if err != nil {
			t.Fatal(err)
		}
		name, value, _ := strings.Cut(strings.Fields(text)[0], "=")
		if CheckMisnamed(name) == nil {
			t.Errorf("%s: got no error for the name alone, want one", text)
		}
		if err := CheckSetting(name, value, properties); (err == nil) != passes {
			t.Errorf("%s: got %v, want passes=%t", text, err, passes)
		}
	}
}
