package recordcmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// setTopics takes the topics and their partitions from the arguments and from --partition.
func (o *consumeOptions) setTopics(args []string) (err error) {
	if o.selected, err = admin.ParseTopics(args); err != nil {
		return err
	}
	o.topics = slices.Sorted(maps.Keys(o.selected))
	for _, topic := range o.topics {
		switch {
		case len(o.selected[topic]) == 0:
			o.selected[topic] = o.partitions
		case len(o.partitions) > 0:
			return errors.New("specify partitions either after the topic or with --partition")
		case o.group != "":
			return errors.New("--group cannot be combined with TOPIC:PARTITION: the group assigns partitions")
		}
	}
	return nil
}

func (o *consumeOptions) validate() error {
	switch {
	case o.fromBeginning && o.offset != "":
		return errors.New("--from-beginning and --offset are mutually exclusive")
	case o.from != "" && (o.fromBeginning || o.offset != ""):
		return errors.New("--from cannot be combined with --from-beginning or --offset")
	case o.group != "" && (len(o.partitions) > 0 || o.offset != "" || o.untilEnd):
		return errors.New("--group cannot be combined with --partition, --offset or --until-end: the group assigns partitions and offsets")
	case o.group != "" && o.search.given["until"]:
		return errors.New("--group cannot be combined with --until, since it would commit the later records too")
	case o.count < 0:
		return errors.New("--count must not be negative")
	}
	if err := o.parseTimes(time.Now()); err != nil {
		return err
	}
	// A search that starts and stops at the end would never find a record.
	if o.selects() && o.untilEnd && o.from == "" && o.offset == "" {
		o.fromBeginning = true
	}
	if _, err := o.start(); err != nil {
		return err
	}
	return o.print.validate()
}

func (o *consumeOptions) parseTimes(now time.Time) (err error) {
	if o.from != "" {
		if o.fromTime, err = human.ParseTime(o.from, now); err != nil {
			return fmt.Errorf("--from: %w", err)
		}
	}
	s := &o.search
	switch {
	case !s.given["until"] && s.ordered:
		return errors.New("--assume-ordered needs --until")
	case !s.given["until"]:
		return nil
	}
	if s.before, err = human.ParseTime(s.until, now); err != nil {
		return fmt.Errorf("--until: %w", err)
	}
	s.notBefore, o.untilEnd = o.fromTime, true
	if o.from != "" && !s.notBefore.Before(s.before) {
		return fmt.Errorf("--until %s is not after --from %s", s.until, o.from)
	}
	return nil
}

// warnOfTimes reports times that are valid, but may not do what the user expects.
func (o *consumeOptions) warnOfTimes(s *cli.Session) {
	if o.from == "0" {
		cli.Printf(s.Err, "warning: --from 0 is an age, and means now; --from-beginning reads all records\n")
	}
	if o.search.before.After(time.Now()) {
		cli.Printf(s.Err, "warning: --until is in the future, but only the records that exist now are read\n")
	}
}

// selects reports whether some records may be read without being printed.
func (o *consumeOptions) selects() bool { return len(o.search.given) > 0 }
