package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
	"millrace/node/aside"
	"millrace/node/aside/copyread"
	"millrace/node/host"
	"millrace/node/offline"
)

// copySelection is what a command line says about the copies to use.
type copySelection struct {
	// dir is empty for the copies of the running cluster.
	dir, walDir string
	topic       string
	ids         []string
}

func (q *copySelection) flags(c *cobra.Command) {
	c.Flags().StringVar(&q.topic, "topic", "", "select all copies of the topic with this `NAME` or id")
	c.Flags().StringVar(&q.dir, "data", "", "use the copies in the data `DIRECTORY` of a stopped broker")
	c.Flags().StringVar(&q.walDir, "wal-dir", "", walDirUsage)
}

// parse takes the ids from the arguments. With required, the command line must select copies.
func (q *copySelection) parse(c *cobra.Command, ids []string, required bool) error {
	q.ids = ids
	// An unset shell variable must not turn a command on a directory into one on the cluster.
	for _, name := range []string{"data", "topic", "to"} {
		if f := c.Flags().Lookup(name); f != nil && f.Changed && f.Value.String() == "" {
			return cli.Usage(c, fmt.Errorf("--%s is empty", name))
		}
	}
	if q.walDir != "" && q.dir == "" {
		return cli.Usage(c, errors.New("--wal-dir needs --data"))
	}
	if required && (len(ids) > 0) == (q.topic != "") {
		return cli.Usage(c, errors.New("specify either the ids of copies or --topic"))
	}
	return nil
}

// copySource has the selected copies of a cluster or a data directory.
type copySource struct {
	list    *admin.Copies
	read    func(adminapi.Copy) admin.CopyReader
	loss    func(adminapi.Copy) recopy.CopyLoss
	discard func(adminapi.Copy) error
	// stopped is set for a data directory.
	stopped bool
	// clusters has, for a data directory, the cluster id of each copy.
	clusters map[string]string
}

// inCluster calls use with the selected copies of the running brokers.
func (q *copySelection) inCluster(ctx context.Context, k admin.Client, use func(copySource) error) error {
	list, err := k.Copies(ctx)
	if err != nil {
		return err
	}
	if err := q.filter(list); err != nil {
		return err
	}
	return use(copySource{
		list:    list,
		read:    func(c adminapi.Copy) admin.CopyReader { return k.ReadCopy(ctx, c) },
		discard: func(c adminapi.Copy) error { return k.DiscardCopy(ctx, c) },
		loss: func(c adminapi.Copy) recopy.CopyLoss {
			return recopy.LossOf(ctx, k, recopy.AsideCopy{Copy: c, Reader: k.ReadCopy(ctx, c)})
		},
	})
}

// inDirectory calls use with the selected copies of the data directory.
func (q *copySelection) inDirectory(
	ctx context.Context, s *cli.Session, readOnly bool, use func(copySource) error,
) error {
	var failure error // it keeps its exit code, while any error of the directory is a refusal
	err := rewriteDirectory(ctx, s, q.dir, q.walDir, readOnly, func(h host.Host) error {
		return offline.WithCopies(h, func(node int32, copies []*aside.Copy) error {
			source := directorySource(h.Disk, node, copies)
			s.Note("%s", source.list.Note)
			if failure = q.filter(source.list); failure == nil {
				failure = use(source)
			}
			return nil
		})
	})
	if failure != nil {
		return failure
	}
	return err
}

func directorySource(disk host.Disk, node int32, copies []*aside.Copy) copySource {
	list := &admin.Copies{Copies: []adminapi.Copy{}, Unknown: []admin.UnknownCopies{}}
	list.Note = fmt.Sprintf("--data shows only what broker %d had set aside before it stopped; its other replicas may "+
		"also have records that the cluster lacks, so keep the directory, and start the broker if you can", node)
	byID, clusters := map[string]*aside.Copy{}, map[string]string{}
	for _, c := range copies {
		d := copyread.Describe(c)
		d.Broker = node
		list.Copies = append(list.Copies, d)
		byID[c.ID], clusters[c.ID] = c, c.Cluster
	}
	list.Sort()
	return copySource{
		list: list, stopped: true, clusters: clusters,
		read: func(c adminapi.Copy) admin.CopyReader { return copyread.Reader{Copy: byID[c.ID], Disk: disk} },
		loss: func(c adminapi.Copy) recopy.CopyLoss { return recopy.UnknownLoss(c, "its broker is stopped") },
		discard: func(c adminapi.Copy) error {
			if byID[c.ID].Pending {
				return errors.New("the broker stopped while it set the copy aside: start it first")
			}
			return aside.Remove(disk, c.ID)
		},
	}
}

// filter removes the copies that are not selected. It fails unless every id is found. A copy of an unknown topic makes
// the selection by topic incomplete.
func (q *copySelection) filter(list *admin.Copies) error {
	for _, id := range q.ids {
		if !slices.ContainsFunc(list.Copies, func(c adminapi.Copy) bool { return c.ID == id }) {
			return noCopy(list, fmt.Sprintf("%.40q", id))
		}
	}
	if len(q.ids) > 0 {
		list.Unknown = list.Unknown[:0]
		list.Copies = slices.DeleteFunc(list.Copies, func(c adminapi.Copy) bool { return !slices.Contains(q.ids, c.ID) })
	}
	if q.topic != "" {
		list.Unknown = slices.DeleteFunc(list.Unknown, func(u admin.UnknownCopies) bool { return !u.Concerns(q.topic) })
		for _, c := range list.Copies {
			if c.Unreadable != "" {
				reason := fmt.Sprintf("copy %s may be of this topic, but its description is unreadable", c.ID)
				list.Unknown = append(list.Unknown, admin.UnknownCopies{Broker: c.Broker, Reason: reason})
			}
		}
		other := func(c adminapi.Copy) bool { return c.Topic != q.topic && c.TopicID != q.topic }
		list.Copies = slices.DeleteFunc(list.Copies, other)
	}
	return nil
}

// noCopy returns the error for a selection that has found nothing. Only a complete list shows that there is nothing.
func noCopy(list *admin.Copies, which string) error {
	if err := incomplete(list); err != nil {
		return err
	}
	const hint = "see `millrace recover copies list`"
	return &admin.Error{Kind: admin.NotFound, Message: "there is no copy " + which, Hint: hint}
}

// incomplete returns an error if the list may lack copies.
func incomplete(list *admin.Copies) error {
	if len(list.Unknown) == 0 {
		return nil
	}
	var texts []string
	for i, u := range list.Unknown {
		// A broker may be undecided about thousands of topics, so only the first is named.
		if u.TopicID == "" || i == 0 || list.Unknown[i-1].Broker != u.Broker {
			texts = append(texts, fmt.Sprintf("the copies of broker %d are unknown: %s", u.Broker, u.Reason))
		}
	}
	return &cli.Failure{
		Exit: cli.ExitFailed, Message: strings.Join(texts, "; "),
		Hint: "repeat the command when all brokers have been up for a minute; " +
			"for an unreadable copy, see docs/set-aside-copies.md",
	}
}
