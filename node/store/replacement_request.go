package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

// This file is the empty broker's side of an automatic replacement. The broker asks as a guest: it listens for no peer,
// runs no replica and writes nothing until the cluster has declared its old directory lost.

const (
	// askReplacementEvery is the pause between two requests of a waiting broker.
	askReplacementEvery = time.Second
	// replacementTimeout limits one request. It covers a read index, the confirmations and a proposal.
	replacementTimeout = 2*proposalTimeout + 2*confirmTimeout
)

// ReplacementOptions configure AwaitReplacement.
type ReplacementOptions struct {
	// JoinOptions must have a Node and a ClusterID.
	JoinOptions
	// Delay is how long the old directory must have been unreachable.
	Delay time.Duration
	// CheckMounts returns why the node's directories are not on mounted volumes, or "". An error ends the wait.
	CheckMounts func() (obstacle string, err error)
	// DataDir and Blocked are those of Options.
	DataDir string
	Blocked func(reason string)
}

// replacementRequest is the JSON request of peercall.Replace. Its Directory is zero unless an earlier start has chosen one.
type replacementRequest struct {
	joinRequest
	Cluster string `json:"cluster"`
	DelayMs int64  `json:"delayMs"`
	// Obstacle is what the broker itself has found against a replacement.
	Obstacle string `json:"obstacle,omitempty"`
}

// replacementResponse is the JSON response to a replacementRequest.
type replacementResponse struct {
	Next replacementStep `json:"next"`
	// Reason explains stepWait and stepAskAnother.
	Reason string `json:"reason,omitempty"`
}

// replacementStep is what an empty broker does next.
type replacementStep string

const (
	// stepStart means that there is nothing to replace, so the broker starts as it would without automatic replacement.
	stepStart replacementStep = "start"
	// stepJoin means that the old directory was declared lost, so the broker joins.
	stepJoin replacementStep = "join"
	// stepWait means that the replacement is not safe yet.
	stepWait replacementStep = "wait"
	// stepAskAnother means that the responding broker cannot decide, for example because it knows no controller.
	stepAskAnother replacementStep = "ask-another"
)

// AwaitReplacement returns once a node may start. That is at once if its data directory belongs to a cluster. An empty one
// waits until the cluster has no other directory under its node id. mustJoin is set if one was declared lost, now or by an
// operator: the caller then calls Join before Open.
func AwaitReplacement(h host.Host, o ReplacementOptions) (mustJoin bool, err error) {
	x := &emptyBroker{host: h, o: o}
	defer x.close()
	w := h.Tasks.NewWaiter()
	if o.Cancel != nil {
		o.Cancel.Watch(w)
		defer o.Cancel.Unwatch(w)
	}
	for {
		a, err := x.round()
		if err != nil || a.Next == stepStart || a.Next == stepJoin {
			return a.Next == stepJoin, err
		}
		x.report(a)
		w.WaitUntil(h.Clock.Now().Add(askReplacementEvery))
		if isSet(o.Cancel) {
			return false, background.ErrStopped
		}
	}
}

// emptyBroker is the state of AwaitReplacement.
type emptyBroker struct {
	host host.Host
	o    ReplacementOptions
	// guest is nil until the first request. address is the peer address with which the node will join.
	guest   *guestLinks
	address string
	// rounds counts the requests. remindAt is when the reason is next logged, or 0 if it never was.
	rounds   int
	remindAt host.Instant
}

// round inspects the directories, and asks the cluster if they are empty.
func (x *emptyBroker) round() (replacementResponse, error) {
	obstacle, err := x.o.CheckMounts()
	if err != nil {
		return replacementResponse{}, err
	}
	identity, err := datadir.ReadMeta(x.host.Disk)
	if errors.Is(err, host.ErrNotExist) {
		err = x.checkEmpty()
	}
	if errors.Is(err, host.ErrDirectoryChanged) { // a volume may have been mounted since the check
		_, mounted := x.o.CheckMounts()
		err = cmp.Or(mounted, err)
	}
	switch {
	case errors.Is(err, datadir.ErrWALForeign): // the WAL is left, so the data volume may only be missing
		obstacle = cmp.Or(obstacle, err.Error())
	case err != nil:
		return replacementResponse{}, err
	case identity.Formed():
		if obstacle != "" {
			x.host.Log.Warn("this broker would not be replaced automatically after a disk loss", "reason", obstacle)
		}
		return replacementResponse{Next: stepStart}, nil
	}
	if x.guest == nil {
		if err := x.connect(); err != nil {
			return replacementResponse{}, err
		}
	}
	return x.ask(identity.Directory, obstacle)
}

func (x *emptyBroker) checkEmpty() error {
	names, err := x.host.Disk.List("")
	if err != nil {
		return fmt.Errorf("list the data directory: %w", err)
	}
	return datadir.CheckEmpty(x.host, cmp.Or(x.o.DataDir, datadir.Unnamed), names)
}

// connect dials the cluster under a random identity, because the directory gets its own only when the node joins.
func (x *emptyBroker) connect() error {
	through, err := x.o.Through()
	if err != nil {
		return err
	}
	if x.address, err = x.o.peerAddress(x.host, through); err != nil {
		return err
	}
	id, err := datadir.NewID(x.host)
	if err != nil {
		return err
	}
	x.guest, err = dialAsGuest(x.host, &datadir.Identity{Node: x.o.Node, Directory: id, Incarnation: id, Boots: 1}, &x.o.JoinOptions, through)
	return err
}

// ask sends the request to each contact in turn, until one decides.
func (x *emptyBroker) ask(directory catalog.ID, obstacle string) (replacementResponse, error) {
	request, err := json.Marshal(replacementRequest{
		joinRequest: x.o.request(x.o.Node, directory, x.address),
		Cluster:     x.o.ClusterID, DelayMs: x.o.Delay.Milliseconds(), Obstacle: obstacle,
	})
	if err != nil {
		return replacementResponse{}, fmt.Errorf("encode replacement request: %w", err)
	}
	x.rounds++
	undecided := ""
	for _, p := range x.guest.dialled(x.host.Clock.Now()) {
		if isSet(x.o.Cancel) {
			return replacementResponse{}, background.ErrStopped
		}
		a, err := callJSON[replacementResponse](x.guest.links, p.Node, peercall.Replace, request, x.host.Clock.Now().Add(replacementTimeout))
		switch {
		case err != nil:
		case a.Next == stepAskAnother:
			undecided = a.Reason
		default:
			return a, nil
		}
	}
	rejection, _ := x.guest.verdict(x.host.Clock.Now())
	reason := cmp.Or(undecided, rejection, fmt.Sprintf("no broker of cluster %s responds", x.o.ClusterID))
	return replacementResponse{Next: stepAskAnother, Reason: reason}, nil
}

// report publishes the reason for which the broker waits, and logs it periodically.
func (x *emptyBroker) report(a replacementResponse) {
	if x.rounds == 1 && a.Next == stepAskAnother {
		return // the first request is sent before any connection is established
	}
	if x.o.Blocked != nil {
		x.o.Blocked("the data directory is empty, and automatic replacement waits: " + a.Reason)
	}
	if now := x.host.Clock.Now(); now >= x.remindAt {
		x.remindAt = now.Add(remindEvery)
		x.host.Log.Warn("still waiting for automatic replacement", "reason", a.Reason)
	}
}

func (x *emptyBroker) close() {
	if x.guest != nil {
		x.guest.links.Close()
	}
	if x.remindAt != 0 && x.o.Blocked != nil {
		x.o.Blocked("")
	}
}

// caller is a peercall.Caller, or the links of a guest, which has no store yet.
type caller interface {
	Call(node int32, kind uint8, request []byte, deadline host.Instant) (*host.Buffer, error)
}

// callJSON calls a node, and decodes its response.
func callJSON[A any](links caller, node int32, kind uint8, request []byte, deadline host.Instant) (a A, err error) {
	response, err := links.Call(node, kind, request, deadline)
	if err != nil {
		return a, err
	}
	defer response.Release()
	err = json.Unmarshal(response.Bytes(), &a)
	return a, err
}
