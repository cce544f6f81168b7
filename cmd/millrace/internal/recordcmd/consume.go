package recordcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
)

// consumeOptions are the flags of consume.
type consumeOptions struct {
	topics        []string
	fromBeginning bool
	offset        string
	from          string
	fromTime      time.Time // parsed from --from; zero without it
	partitions    []int32
	selected      map[string][]int32 // the partitions named in the arguments
	group         string
	shareGroup    string
	count         int64
	untilEnd      bool
	committed     bool
	timeout       time.Duration
	print         printOptions
	decode        decodeOptions
}

// ConsumeCommand returns `millrace consume`.
func ConsumeCommand(s *cli.Session) *cobra.Command {
	var o consumeOptions
	c := &cobra.Command{
		Use:        "consume TOPIC[:PARTITION,...]...",
		SuggestFor: []string{"read", "subscribe", "tail", "consumer"},
		Short:      "Read records and print them",
		Long: "Read records from topics and print them until interrupted, or until --count, --until-end or --timeout ends the command. " +
			"Without --group it reads the partitions that exist at its start, by default from the end. " +
			"With --group it joins a consumer group, shares the " +
			"partitions with the other members, and resumes from the committed offsets. " +
			"If brokers become unreachable, a member with --from-beginning and neither --count nor --timeout " +
			"tries for 30 seconds to rejoin, and may then repeat records. " +
			"With --share-group it reads the topics as a queue, " +
			"and accepts each record after it was written to the output. " +
			"Except with --share-group, the exit code is 8 if --timeout passes while a partition has no leader, " +
			"or before --until-end has read everything. " +
			"If offsets must be looked up, as for --until-end, " +
			"a partition without a leader at the start fails it with 6.\n\n" +
			"On a terminal, keys and values with a schema id are shown as JSON. A pipe or file gets their exact bytes, unless --decode, " +
			"--registry or --avro-json is given. --format json has both: it adds the fields keyDecoded and valueDecoded. " +
			"--key-format and --value-format decode numbers, UUIDs and the records of __consumer_offsets, which have no schema id.",
		Example: "  millrace consume orders --from-beginning --count 10\n" +
			"  millrace consume orders:0 --offset 1000 --format json\n" +
			"  millrace consume orders --from 15m --until-end\n" +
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
			if err := o.validateShare(); err != nil {
				return cli.Usage(c, err)
			}
			if err := o.validate(); err != nil {
				return cli.Usage(c, err)
			}
			if err := o.decode.resolve(s, c, o.print.format); err != nil {
				return cli.Usage(c, err)
			}
			return consume(c.Context(), s, o)
		},
	}
	s.ClientFlags(c)
	f := c.Flags()
	f.BoolVar(&o.fromBeginning, "from-beginning", false, "start at the earliest offset (with --group: where no offset is committed)")
	f.StringVarP(&o.offset, "offset", "o", "", "start at this offset, at earliest or latest, or with -N at N records before the end")
	f.StringVar(&o.from, "from", "", "start at the first record at or after this `time`: 2006-01-02T15:04:05 (UTC unless a zone such as +01:00 follows), or "+
		"an age such as 15m (with --group: where no offset is committed)")
	f.Int32SliceVarP(&o.partitions, "partition", "p", nil, "read only these partitions, comma separated")
	f.StringVarP(&o.group, "group", "g", "", "read as a member of this consumer group")
	f.StringVar(&o.shareGroup, "share-group", "", "read as a member of this share group")
	f.Int64VarP(&o.count, "count", "n", 0, "exit after this many records")
	f.BoolVar(&o.untilEnd, "until-end", false, "exit at the end offsets found at startup; not with --group")
	f.DurationVar(&o.timeout, "timeout", 0, "exit if no record arrives for this long; an error if --count has not been reached")
	f.BoolVar(&o.committed, "read-committed", false, "skip records of open and aborted transactions")
	f.StringVarP(&o.print.format, "format", "f", "text", "text (values), raw (no separator), hex, base64, json (one object per line), or a template with %t topic, %p partition, "+
		"%o offset, %T timestamp, %k key, %v value, %K %S their lengths, %h headers")
	o.decode.addFlags(s, c)
	return c
}

// consumer is one invocation of consume while it runs.
type consumer struct {
	s       *cli.Session
	o       consumeOptions
	client  *kgo.Client
	out     *bufio.Writer
	decoder decoder
	acks    ackFailure
	printed int64
	// rejoin is nil unless the options allow it.
	rejoin *rejoin
	// timedOut is set when --timeout has passed without a record.
	timedOut bool
	// read counts the records read, of an estimated total; that is 0 if unknown.
	read  atomic.Int64
	total int64
	// begin is where each partition is read from, if that had to be looked up. With --until-end it advances.
	begin map[string]map[int32]int64
	// ends holds the end offsets for --until-end. A partition is removed when it reaches its end.
	ends map[string]map[int32]int64
}

func consume(ctx context.Context, s *cli.Session, o consumeOptions) error {
	s.Timeout = o.timeout
	contact, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	o.print.terminal = cli.IsTerminal(s.Out)
	c := &consumer{s: s, o: o, out: bufio.NewWriterSize(cli.Unescaped(s.Out), 1<<16), decoder: decoder{decodeOptions: o.decode, s: s}}
	defer c.decoder.close()
	if o.decode.enabled || len(o.decode.formats) > 0 {
		c.o.print.decode = func(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
			return c.decoder.decode(ctx, r, part)
		}
	}
	lookupCtx, cancel := ctx, context.CancelFunc(func() {})
	if o.timeout > 0 {
		lookupCtx, cancel = context.WithTimeout(ctx, max(o.timeout, s.ConnectLimit()))
	}
	partitions, err := c.resolvePartitions(lookupCtx, kadm.NewClient(contact))
	if err == nil && o.shareGroup != "" {
		err = checkShareGroup(lookupCtx, admin.NewClient(contact, s.ConnectLimit()), o.shareGroup)
	}
	cancel()
	contact.Close()
	if err != nil {
		return err
	}
	if o.untilEnd && len(c.ends) == 0 {
		return nil
	}
	opts, err := c.clientOptions(partitions)
	if err != nil {
		return err
	}
	if c.client, err = s.Connect(ctx, opts...); err != nil {
		return err
	}
	stop := func() {}
	if whole := cmp.Or(o.count, c.total); whole > 0 && !cli.IsTerminal(s.Out) { // on a terminal the records show the progress
		progress := cli.Progress{Noun: "record", Done: &c.read}
		progress.SetGoal(whole, 0)
		stop = s.ShowProgress(progress)
	}
	err = c.loop(ctx)
	stop()
	flushErr := c.out.Flush()
	err = cmp.Or(err, flushErr, c.rejoin.unfinished())
	if err == nil && c.timedOut {
		err = c.checkLeaders(partitions)
	}
	if err == nil && c.timedOut {
		err = c.checkEnds(ctx)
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
		return append(opts, kgo.ConsumerGroup(c.o.group), kgo.ConsumeTopics(c.o.topics...), kgo.ConsumeResetOffset(start),
			kgo.AutoCommitMarks(), kgo.AutoCommitInterval(c.o.commitInterval()), kgo.BlockRebalanceOnPoll()), nil
	}
	assigned := map[string]map[int32]kgo.Offset{}
	for topic, list := range partitions {
		assigned[topic] = map[int32]kgo.Offset{}
		for _, p := range list {
			assigned[topic][p] = start
			if at, ok := c.begin[topic][p]; ok {
				assigned[topic][p] = kgo.NewOffset().At(at)
			}
		}
	}
	return append(opts, kgo.ConsumePartitions(assigned)), nil
}

// pollRecordsMax limits one poll, so that a group's commits stay close to what was printed.
const pollRecordsMax = 10_000

// quietTime is the idle time after which a terminal shows that the command is waiting.
const quietTime = time.Second

// noteWaiting shows once on a terminal that the command is waiting for records: immediately when reading from the end,
// otherwise after quietTime.
func (c *consumer) noteWaiting() *time.Timer {
	quiet := quietTime
	text := "waiting for more records; Ctrl-C exits"
	if c.o.atEnd() && c.o.group == "" && c.o.shareGroup == "" {
		quiet, text = 0, "waiting for new records; --from-beginning reads existing ones, Ctrl-C exits"
	}
	return time.AfterFunc(quiet, func() {
		if cli.IsTerminal(c.s.Err) {
			c.s.Note("%s", text)
		}
	})
}

func (c *consumer) loop(ctx context.Context) error {
	last := time.Now()
	waiting := c.noteWaiting()
	defer waiting.Stop()
	for {
		limit := int64(pollRecordsMax)
		if c.o.count > 0 {
			limit = min(limit, c.o.count-c.printed)
		}
		fetches, err := c.poll(ctx, int(limit), last)
		if err != nil || fetches == nil {
			return err
		}
		n, err := c.printRecords(fetches)
		if c.o.group != "" {
			c.client.AllowRebalance()
		}
		if err != nil || c.done() {
			return err
		}
		if n > 0 {
			last = time.Now()
			if waiting.Stop() { // not shown yet
				waiting.Reset(quietTime)
			}
		}
	}
}

// poll waits for records. It returns nil on an interrupt or an idle timeout.
func (c *consumer) poll(ctx context.Context, limit int, last time.Time) (kgo.Fetches, error) {
	pctx, cancel := ctx, context.CancelFunc(func() {})
	if c.o.timeout > 0 {
		pctx, cancel = context.WithDeadline(ctx, last.Add(c.o.timeout))
	}
	defer cancel()
	fetches := c.client.PollRecords(pctx, limit)
	if fetches.NumRecords() > 0 {
		return fetches, nil
	}
	if ctx.Err() != nil {
		return nil, nil
	}
	if c.timedOut = pctx.Err() != nil; c.timedOut {
		if c.o.count == 0 {
			return nil, nil
		}
		return nil, &cli.Failure{Exit: cli.ExitTimeout,
			Message: fmt.Sprintf("%s of %d, then none for %v", human.Count(int(c.printed), "record"), c.o.count, c.o.timeout),
			Hint:    "`millrace topic describe " + strings.Join(c.o.topics, " ") + "` shows the available offsets"}
	}
	return fetches, nil
}

// printRecords prints the records of one poll and returns how many there were.
func (c *consumer) printRecords(fetches kgo.Fetches) (int, error) {
	if errs := slices.DeleteFunc(fetches.Errors(), c.rejoin.tolerates); len(errs) > 0 {
		e := errs[0]
		if group := cmp.Or(c.o.group, c.o.shareGroup); e.Topic == "" && group != "" {
			return 0, admin.GroupError{Group: group, Err: e.Err}
		}
		return 0, admin.TopicError{Topic: e.Topic, Err: e.Err}
	}
	c.decoder.beginPoll()
	n := 0
	var failed error
	fetches.EachRecord(func(r *kgo.Record) {
		if failed != nil || !c.wanted(r) {
			return
		}
		n++
		c.printed++
		c.read.Add(1)
		failed = c.o.print.record(c.out, r)
	})
	if failed != nil {
		return n, fmt.Errorf("printing: %w", failed)
	}
	// Records count as consumed only once they are flushed to the output.
	if err := c.out.Flush(); err != nil {
		return n, fmt.Errorf("printing: %w", err)
	}
	if c.o.group != "" {
		c.client.MarkCommitRecords(fetches.Records()...)
	} else if c.o.shareGroup != "" {
		c.accept(fetches.Records())
	}
	return n, nil
}

// wanted reports whether a record is to be printed, and notes how far its partition was read.
func (c *consumer) wanted(r *kgo.Record) bool {
	if c.o.untilEnd {
		end, ok := c.ends[r.Topic][r.Partition]
		if !ok {
			return false
		}
		c.begin[r.Topic][r.Partition] = r.Offset + 1
		if r.Offset+1 >= end {
			delete(c.ends[r.Topic], r.Partition)
			if len(c.ends[r.Topic]) == 0 {
				delete(c.ends, r.Topic)
			}
		}
		if r.Offset >= end {
			return false
		}
	}
	return !r.Attrs.IsControl()
}

func (c *consumer) done() bool {
	return (c.o.count > 0 && c.printed >= c.o.count) || (c.o.untilEnd && len(c.ends) == 0)
}
