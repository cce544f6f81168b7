package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/internal/client/admin"
)

// SplitPartitions parses one argument of the form TOPIC[:PARTITION,...].
func SplitPartitions(argument string) (topic string, partitions []int32, err error) {
	all, err := admin.ParseTopics([]string{argument})
	topic, _, _ = strings.Cut(argument, ":")
	return topic, all[topic], err
}

// PartitionArgument parses the arguments that name a single partition: TOPIC:PARTITION. It also accepts TOPIC PARTITION, and
// TOPIC-PARTITION as output and logs have it.
func PartitionArgument(c *cobra.Command, args []string) (topic string, partition int32, err error) {
	text := strings.Join(args, ":")
	if topic, number, ok := cutPartition(text, ":"); ok && !strings.Contains(topic, ":") {
		return topic, number, nil
	}
	if before, number, found := strings.Cut(text, ":"); found && before != "" {
		return "", 0, Usage(c, fmt.Errorf("%q is not a partition number", number))
	}
	if topic, number, ok := cutPartition(text, "-"); ok {
		return topic, number, nil
	}
	return "", 0, Usage(c, fmt.Errorf("%q is not a partition such as orders:0", text))
}

// cutPartition splits a name that ends in a separator and a partition number.
func cutPartition(text, separator string) (topic string, partition int32, ok bool) {
	at := strings.LastIndex(text, separator)
	number, err := strconv.ParseUint(text[at+1:], 10, 31)
	if at <= 0 || err != nil {
		return "", 0, false
	}
	return text[:at], int32(number), true
}

// partitionHint suggests TOPIC:PARTITION for a missing topic that looks like a partition. It is never assumed, because
// orders-1 is also a topic name.
func partitionHint(c *cobra.Command, missing string) string {
	topic, partition, ok := cutPartition(missing, "-")
	if !ok || (!strings.Contains(c.Use, "[:PARTITION") && c.Parent().Name() != "group") {
		return ""
	}
	return fmt.Sprintf("; partition %d of topic %s is written %[2]s:%[1]d", partition, topic)
}
