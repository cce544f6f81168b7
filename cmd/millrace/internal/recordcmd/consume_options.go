package recordcmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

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
	case o.count < 0:
		return errors.New("--count must not be negative")
	}
	if o.from != "" {
		var err error
		if o.fromTime, err = human.ParseTime(o.from, time.Now()); err != nil {
			return fmt.Errorf("--from: %w", err)
		}
	}
	if _, err := o.start(); err != nil {
		return err
	}
	return o.print.validate()
}
