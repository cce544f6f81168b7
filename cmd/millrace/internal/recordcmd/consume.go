package recordcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
)

// consumeOptions are the flags of consume.
type consumeOptions struct {
	topics         []string
	fromBeginning  bool
	offset         string
	from           string
	fromTime       time.Time // parsed from --from
	partitions     []int32
	selected       map[string][]int32 // the partitions named in the arguments
	group          string
	shareGroup     string
	count          int64
	untilEnd       bool
	committed      bool
	committedGiven bool // --read-committed was given, as true or false
	timeout        time.Duration
	print          printOptions
	decode         decodeOptions
	search         searchOptions
	// needsCommittedGroup means that the client config asks for committed records, which the share group decides.
	needsCommittedGroup bool
}

const consumeHelp = "Read records from topics and print them until interrupted, or until --count, --until-end or --timeout ends the command. " +
	"Without --group it reads the partitions that exist at its start, by default from the end. " +
	"With --group it joins a consumer group, shares the " +
	"partitions with the other members, and resumes from the committed offsets. " +
	"If brokers become unreachable, a member with --from-beginning and neither --count nor --timeout " +
	"tries for 30 seconds to rejoin, and may then repeat records. " +
	"With --share-group it reads the topics as a queue, " +
	"and accepts each record after it was written to the output. " +
	"Except with --share-group, the exit code is 8 if the output is incomplete: " +
	"if --timeout passes while a partition has no leader or before --until-end has read everything, " +
	"if records are deleted before they are read, also those at --offset or at a group's committed offset, " +
	"or if an open transaction holds records back. " +
	"--until-end waits 3 seconds for open transactions, or longer with --timeout. " +
	"It exits with 130 if it is interrupted before its end. " +
	"If offsets must be looked up, as for --until-end, " +
	"a partition without a leader at the start fails it with 6.\n\n" +
	"--key, --contains, --filter and --until print only the records that meet all of them. " +
	"With --until or --until-end, such a search starts at the beginning by default. " +
	"It reads every partition, and exits with 0 also if nothing matches. " +
	"A warning counts the records that it could not judge, because they could not be decoded or the filter failed; " +
	"with --decode, one that cannot be decoded is an error. " +
	"--count counts matches, and --timeout the time without one, except while a backlog is read. " +
	"A --group also commits the records that it skips.\n\n" +
	"On a terminal, keys and values with a schema id are shown as JSON. A pipe or file gets their exact bytes, unless --decode, " +
	"--registry or --avro-json is given. --format json has both: it adds the fields keyDecoded and valueDecoded. " +
	"JSON that breaks its schema is shown too, with a warning or in --format json with valueSchemaViolation. " +
	"--key-format and --value-format decode numbers, UUIDs and the records of __consumer_offsets, which have no schema id."

// ConsumeCommand returns `millrace consume`.
func ConsumeCommand(s *cli.Session) *cobra.Command {
	var o consumeOptions
	c := &cobra.Command{
		Use:        "consume TOPIC[:PARTITION,...]...",
		SuggestFor: []string{"read", "subscribe", "tail", "consumer"},
		Short:      "Read records and print them",
		Long:       consumeHelp,
		Example: "  millrace consume orders --from-beginning --count 10\n" +
			"  millrace consume orders:0 --offset 1000 --format json\n" +
			"  millrace consume orders --from 15m --until-end\n" +
			"  millrace consume orders --key alice --until-end\n" +
			"  millrace consume orders --from 2h --until 1h --filter 'value.total > 100'\n" +
			"  millrace consume orders --decode | jq .amount\n" +
			"  millrace consume counts --key-format uuid --value-format int64 -f '%k %v'\n" +
			"  millrace consume jobs --share-group workers --count 1\n" +
			"  millrace consume orders --group billing --format '%k: %v'",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.ChangesIf("with --group or --share-group"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.setTopics(args); err != nil {
				return cli.Usage(c, err)
			}
			if c.Flags().Changed("share-group") && o.shareGroup == "" {
				return cli.Usage(c, errors.New("--share-group must not be empty"))
			}
			if s.JSON {
				o.print.format = "json"
			}
			o.search.noteGiven(c)
			if err := o.validateShare(); err != nil {
				return cli.Usage(c, err)
			}
			if err := o.validate(); err != nil {
				return cli.Usage(c, err)
			}
			if err := o.decode.resolve(s, c, o.print.format, o.search.reads); err != nil {
				return cli.Usage(c, err)
			}
			if err := o.search.parseConditions(o.decode.formats); err != nil {
				return cli.Usage(c, err)
			}
			o.committedGiven = c.Flags().Changed("read-committed")
			if err := o.resolveIsolation(s); err != nil {
				return err
			}
			o.warnOfTimes(s)
			return consume(c.Context(), s, o)
		},
	}
	s.ClientFlags(c)
	f := c.Flags()
	f.BoolVar(&o.fromBeginning, "from-beginning", false, "start at the earliest offset (with --group: where no offset is committed)")
	f.StringVarP(&o.offset, "offset", "o", "", "start at this offset, at earliest or latest, or with -N at N records before the end")
	f.StringVar(&o.from, "from", "", "start at the first record at or after this `time`, such as "+
		"2006-01-02T15:04:05 (UTC), yesterday or 15m (with --group: where no offset is committed)")
	f.Int32SliceVarP(&o.partitions, "partition", "p", nil, "read only these partitions, comma separated")
	f.StringVarP(&o.group, "group", "g", "", "read as a member of this consumer group")
	f.StringVar(&o.shareGroup, "share-group", "", "read as a member of this share group")
	f.Int64VarP(&o.count, "count", "n", 0, "exit after this many records")
	f.BoolVar(&o.untilEnd, "until-end", false, "exit at the end offsets found at startup; not with --group")
	f.DurationVar(&o.timeout, "timeout", 0, "exit if no record arrives for this long; an error if --count has not been reached")
	f.BoolVar(&o.committed, "read-committed", false, "skip records of open and aborted transactions "+
		"(default: isolation.level of the client config, or else true for the formats json, hex and base64)")
	f.StringVarP(&o.print.format, "format", "f", "text", "text (values), raw (no separator), hex, base64, json (one object per line), or a template with %t topic, %p partition, "+
		"%o offset, %T timestamp, %k key, %v value, %K %S their lengths, %h headers")
	o.decode.addFlags(s, c)
	o.search.addFlags(c)
	return c
}

// consumer is one invocation of consume while it runs.
type consumer struct {
	s      *cli.Session
	o      consumeOptions
	client *kgo.Client
	// contact is for lookups. With --until-end it stays open, so that they do not disturb the fetches of client.
	contact *kgo.Client
	out     *bufio.Writer
	decoder decoder
	acks    ackFailure
	printer *browse.Printer
	// rejoin is nil unless the options allow it.
	rejoin *rejoin
	// timedOut is set when --timeout has passed without a record.
	timedOut bool
	// interrupted is set if an interrupt has left records of a poll untested.
	interrupted bool
	// read and printed count records.
	read, printed atomic.Int64
	// covered counts the offsets that --until-end has passed, of total.
	covered atomic.Int64
	total   int64
	// gapWait is the time without records after which --until-end checks whether any are left.
	gapWait time.Duration
	// begin is where each partition is read from, if that had to be looked up. With --until-end it advances.
	begin map[string]map[int32]int64
	// ends holds the end offsets for --until-end. A partition is removed when it reaches its end.
	ends map[string]map[int32]int64
	// heldBack has the offsets at which open transactions have stopped the command.
	heldBack  map[topicPartition]int64
	deletions deletions
}

func consume(ctx context.Context, s *cli.Session, o consumeOptions) error {
	s.Timeout = o.timeout
	contact, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	o.print.terminal = cli.IsTerminal(s.Out)
	c := &consumer{s: s, o: o, contact: contact, gapWait: firstGapWait, decoder: decoder{decodeOptions: o.decode, s: s}}
	c.heldBack = map[topicPartition]int64{}
	c.deletions = deletions{s: s, positions: map[topicPartition]position{}}
	c.out = bufio.NewWriterSize(s.BesideProgress(cli.Unescaped(s.Out)), 1<<16)
	c.printer = c.newPrinter(ctx)
	defer c.decoder.close()
	lookupCtx, cancel := ctx, context.CancelFunc(func() {})
	if o.timeout > 0 {
		lookupCtx, cancel = context.WithTimeout(ctx, max(o.timeout, s.ConnectLimit()))
	}
	partitions, err := c.resolvePartitions(lookupCtx, kadm.NewClient(contact))
	if err == nil && o.shareGroup != "" {
		err = checkShareGroup(lookupCtx, admin.NewClient(contact, s.ConnectLimit()), o.shareGroup, o.topics)
	}
	if err == nil && o.needsCommittedGroup {
		err = checkShareIsolation(lookupCtx, admin.NewClient(contact, s.ConnectLimit()), o.shareGroup)
	}
	cancel()
	if err == nil && o.untilEnd && o.committed {
		err = c.awaitTransactions(ctx)
	}
	if o.untilEnd {
		defer contact.Close()
	} else {
		contact.Close()
	}
	if err != nil {
		return err
	}
	if o.untilEnd && len(c.ends) == 0 {
		return c.checkResult(ctx, partitions)
	}
	opts, err := c.clientOptions(partitions)
	if err != nil {
		return err
	}
	if c.client, err = s.Connect(ctx, opts...); err != nil {
		return err
	}
	stop := c.showProgress()
	err = c.loop(ctx)
	stop()
	flushErr := c.out.Flush()
	c.warnOfUnjudged()
	err = cmp.Or(err, flushErr, c.rejoin.unfinished())
	if err == nil {
		err = c.checkResult(ctx, partitions)
	}
	finishErr := c.finish(ctx) // the member leaves its group after an error too
	return cmp.Or(err, finishErr)
}

// resolvePartitions checks that the topics and partitions exist, resolves their offsets if necessary, and returns the
// partitions to read.
func (c *consumer) resolvePartitions(ctx context.Context, a *kadm.Client) (map[string][]int32, error) {
	details, err := a.ListTopicsWithInternal(ctx, c.o.topics...)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	found := map[string][]int32{}
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, admin.TopicError{Topic: d.Topic, Err: d.Err}
		}
		found[d.Topic] = d.Partitions.Numbers()
		if len(c.o.selected[d.Topic]) == 0 {
			continue
		}
		for _, p := range c.o.selected[d.Topic] {
			if _, ok := d.Partitions[p]; !ok {
				return nil, admin.NoPartition(d.Topic, p, len(d.Partitions))
			}
		}
		found[d.Topic] = c.o.selected[d.Topic]
	}
	if c.o.group != "" || (!c.o.untilEnd && (c.o.atEnd() || c.o.fromBeginning)) {
		return found, nil
	}
	return found, c.resolveOffsets(ctx, a, found)
}

func (c *consumer) clientOptions(partitions map[string][]int32) ([]kgo.Opt, error) {
	if c.o.shareGroup != "" {
		return c.shareOptions(), nil
	}
	start, err := c.o.start()
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{kgo.FetchMaxWait(500 * time.Millisecond), kgo.KeepControlRecords()}
	if c.o.committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if c.o.mayRejoin() {
		c.rejoin = &rejoin{s: c.s, group: c.o.group}
		opts = append(opts, c.rejoin.options()...)
	}
	if c.o.group != "" {
		return append(opts, kgo.ConsumerGroup(c.o.group), kgo.ConsumeTopics(c.o.topics...),
			kgo.ConsumeStartOffset(start), kgo.OnOffsetsFetched(c.deletions.inherit),
			kgo.AutoCommitMarks(), kgo.AutoCommitInterval(c.o.commitInterval()), kgo.BlockRebalanceOnPoll()), nil
	}
	assigned := map[string]map[int32]kgo.Offset{}
	for topic, list := range partitions {
		assigned[topic] = map[int32]kgo.Offset{}
		for _, p := range list {
			assigned[topic][p] = start
			if at, ok := c.begin[topic][p]; ok {
				assigned[topic][p] = kgo.NewOffset().At(at)
				c.deletions.expect(topic, p, at)
			}
		}
	}
	return append(opts, kgo.ConsumePartitions(assigned)), nil
}
