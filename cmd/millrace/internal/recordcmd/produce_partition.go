package recordcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
)

// setDestination takes the topic and partition from the argument TOPIC[:PARTITION] and from --partition.
func (o *produceOptions) setDestination(c *cobra.Command, argument string) error {
	topic, partitions, err := cli.SplitPartitions(argument)
	given := c.Flags().Changed("partition")
	switch {
	case err != nil:
		return err
	case len(partitions) > 1:
		return fmt.Errorf("%s: specify one partition", argument)
	case len(partitions) == 1 && given:
		return errors.New("specify the partition either after the topic or with --partition")
	case len(partitions) == 1:
		o.partition, given = partitions[0], true
	}
	o.topic, o.keepPartition = topic, o.format == "json" && !given
	return nil
}

// ignorePartitions is the remedy for JSON records from a topic with more partitions.
const ignorePartitions = "--partition -1 ignores the partitions in the input"

// place sets a record's partition, or -1 to let the partitioner choose.
func (o *produceOptions) place(r *kgo.Record) error {
	if !o.keepPartition {
		r.Partition = o.partition
		return nil
	}
	if o.partitions > 0 && int(r.Partition) >= o.partitions {
		return missingPartition{o, r.Partition, int(r.Partition) + 1}
	}
	return nil
}

// missingPartition refuses a record for a partition that the topic lacks, or would be created without.
type missingPartition struct {
	o         *produceOptions
	partition int32
	// needed is the number of partitions that would do.
	needed int
}

func (m missingPartition) Error() string {
	topic, has := m.o.topic, human.Count(m.o.partitions, "partition")
	if !m.o.newTopic || !m.o.text { // the earlier lines of a pipe create the topic
		return fmt.Sprintf("the record is for partition %d, but topic %s has %s; %s",
			m.partition, topic, has, ignorePartitions)
	}
	return fmt.Sprintf("the record is for partition %d, but topic %s is new, and gets %s by default; "+
		"create it first with `millrace topic create %s --partitions %d`, or %s",
		m.partition, topic, has, human.ShellArgument(topic, "TOPIC"), m.needed, ignorePartitions)
}

// countPartitions returns the topic's number of partitions, or 0 if that is unknown.
func countPartitions(ctx context.Context, s *cli.Session, topic string) int {
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	c, err := s.Connect(ctx)
	if err != nil {
		return 0
	}
	defer c.Close()
	topics, _ := kadm.NewClient(c).ListTopicsWithInternal(ctx, topic) // producing reports the error
	return len(topics[topic].Partitions)
}

// keepingPartitioner keeps the partition of records that have one, and is the client's default partitioner for the others.
type keepingPartitioner struct{ kgo.TopicBackupPartitioner }

func (keepingPartitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return keepingPartitioner{kgo.UniformBytesPartitioner(64<<10, true, true, nil).ForTopic(topic).(kgo.TopicBackupPartitioner)}
}

func (p keepingPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || p.TopicBackupPartitioner.RequiresConsistency(r)
}

func (p keepingPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.Partition >= 0 {
		return int(r.Partition)
	}
	return p.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
}
