package groupcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/textfile"
)

// resetOptions are the flags of group reset-offsets.
type resetOptions struct {
	admin.ResetRequest
	datetime, duration string
	file               string
	execute, dryRun    bool
	export, share      bool
	// given are the flags in resetFlags that were set.
	given []string
}

// resetFlags select the strategy; exactly one must be set.
var resetFlags = []string{"to-earliest", "to-latest", "to-current", "to-datetime", "by-duration", "to-offset", "shift-by", "from-file"}

func (o *resetOptions) validate() error {
	var err error
	if len(o.given) > 0 {
		o.Strategy = o.given[0]
	}
	switch {
	case len(o.given) == 0:
		return errors.New("specify the target with one of --" + strings.Join(resetFlags, ", --"))
	case len(o.given) > 1:
		return fmt.Errorf("--%s and --%s are mutually exclusive", o.given[0], o.given[1])
	case o.execute && o.dryRun:
		return errors.New("--execute and --dry-run are mutually exclusive")
	case o.Strategy == "from-file" && (o.AllTopics || len(o.Topics) > 0):
		return errors.New("--from-file cannot be combined with --topic or --all-topics")
	case o.Strategy != "from-file" && o.AllTopics == (len(o.Topics) > 0):
		return errors.New("specify either --topic, which may be repeated, or --all-topics")
	case o.Strategy == "to-offset" && o.Offset < 0:
		return fmt.Errorf("--to-offset %d: must not be negative", o.Offset)
	case o.Strategy == "to-datetime" && o.datetime == "0": // as an age it would skip every record
		return errors.New("--to-datetime 0 is ambiguous; use --to-earliest or --to-latest")
	case o.Strategy == "to-datetime":
		o.At, err = human.ParseTime(o.datetime, time.Now())
	case o.Strategy == "by-duration" && strings.HasPrefix(o.duration, "+"):
		return errors.New("--by-duration counts back from now, so it takes no plus sign")
	case o.Strategy == "by-duration":
		var d time.Duration
		d, err = human.ParseDuration(o.duration)
		o.At = time.Now().Add(-d)
	}
	if err != nil {
		return fmt.Errorf("--%s: %w", o.Strategy, err)
	}
	_, err = admin.ParseTopics(o.Topics)
	return err
}

// offsetsFromFile reads --from-file; nil without it.
func offsetsFromFile(s *cli.Session, o *resetOptions) (map[string]map[int32]int64, error) {
	if o.Strategy != "from-file" {
		return nil, nil
	}
	data, err := readPlan(s, o.file)
	if err != nil {
		return nil, err
	}
	wanted, err := parsePlan(string(data), o.Group)
	if err != nil {
		return nil, &cli.Failure{Exit: cli.ExitUsage, Message: "--from-file " + o.file + ": " + err.Error(),
			Hint: "each line must be topic,partition,offset or group,topic,partition,offset, as --export writes it"}
	}
	return wanted, nil
}

// readPlan reads a file of --from-file.
func readPlan(s *cli.Session, name string) ([]byte, error) {
	data, err := textfile.ReadInput(name, s.In)
	if err != nil {
		return nil, &cli.Failure{Exit: cli.ExitFailed, Message: "--from-file: " + err.Error()}
	}
	return data, nil
}
