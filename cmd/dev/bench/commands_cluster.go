//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
)

// crowdSchema is an Avro schema that differs by its number.
func crowdSchema(n int) string {
	return fmt.Sprintf(`{"type": "record", "name": "Event%d", "fields": [{"name": "id", "type": "long"}]}`, n)
}

// declaration returns a file for `millrace apply`. Only Millrace takes namespaces and schemas.
func declaration(topics int, millrace bool) string {
	var file strings.Builder
	file.WriteString("owner: bench\ntopics:\n")
	for t := range topics {
		fmt.Fprintf(&file, "  topic-%d: {partitions: 1, replicationFactor: 3}\n", t)
	}
	file.WriteString("acls:\n")
	for t := range topics {
		fmt.Fprintf(&file, "  - {principal: \"User:user-%d\", allow: read, resource: \"topic:topic-%d\"}\n", t/10, t)
	}
	file.WriteString("quotas:\n")
	for user := range topics / 10 {
		fmt.Fprintf(&file, "  - {user: user-%d, producer_byte_rate: 10MB}\n", user)
	}
	if millrace {
		file.WriteString("namespaces:\n  topic-: {owner: bench}\nschemas:\n")
		for s := range topics * 2 / 5 {
			fmt.Fprintf(&file, "  topic-%d-value: {versions: [{type: avro, schema: '%s'}]}\n", s, crowdSchema(s))
		}
	}
	return file.String() + "...\n"
}

// populate fills a cluster, and writes the files that timedCommands name. Each group is one record behind in one topic.
func (b *commandsBench) populate(ctx context.Context, c *broker.Cluster, topics int, millrace bool) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	began := time.Now()
	run := func(into, line string) error {
		command := b.command(ctx, c, strings.Fields(line)...)
		command.Stderr = os.Stderr
		out, err := command.Output()
		if err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
		return os.WriteFile(filepath.Join(b.dir, into), out, 0o600)
	}
	for name, text := range map[string]string{
		"cluster.yaml": declaration(topics, millrace), "event.avsc": crowdSchema(1), "password": webPassword,
		"client.properties": "basic.auth.credentials.source=USER_INFO\n" +
			"basic.auth.user.info=" + webUser + ":" + webPassword,
	} {
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	if err := run("user", "user add "+webUser+" --password-file password"); err != nil {
		return err
	}
	if err := run("applied", "apply cluster.yaml --yes --timeout 15m"); err != nil {
		return err
	}
	applied := time.Since(began)
	if err := commitGroups(ctx, c, topics*2/5); err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "%s with %d topics: applied in %.1f s, filled in %.1f s\n", c.Name, topics, applied.Seconds(),
		(time.Since(began) - applied).Seconds())
	if !millrace {
		return nil
	}
	for _, step := range [][2]string{
		{"acls.json", "acl export"}, {"quotas.json", "quota export"}, {"queue", "queue create workers topic-2"},
		{"health", "cluster health --wait --timeout 5m"},
	} {
		if err := run(step[0], step[1]); err != nil {
			return err
		}
	}
	return nil
}

// commitGroups writes a record to each of the first topics, and commits the offset before it for a group.
func commitGroups(ctx context.Context, c *broker.Cluster, groups int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	for g := range groups {
		records = append(records, &kgo.Record{Topic: fmt.Sprint("topic-", g), Key: []byte("key"), Value: []byte("{}")})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return commitInParallel(ctx, client, groups, func(g int) (offsets kadm.Offsets) {
		offsets.AddOffset(records[g].Topic, 0, 0, -1)
		return offsets
	})
}
