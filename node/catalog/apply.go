package catalog

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// Apply applies a command and returns the next image and the proposer's result. It is a pure function; index
// is the command's Raft index. A rejected command changes only the image's Index. To validate a request
// without executing it, apply it to a published image and discard the new one.
func Apply(image *Image, index uint64, c Command) (*Image, Result) {
	next := *image
	next.Index = index
	var result Result
	switch c := c.(type) {
	case Format:
		result = next.format(c)
	case RegisterBroker:
		result = next.registerBroker(c)
	case CreateTopic:
		result = next.createTopic(c)
	case DeleteTopic:
		result = next.deleteTopic(c)
	case SoftDeleteTopic:
		result = next.softDeleteTopic(c)
	case UndeleteTopic:
		result = next.undeleteTopic(c)
	case PurgeTopic:
		result = next.purgeTopic(c)
	case CreatePartitions:
		result = next.createPartitions(c)
	case SetConfigs:
		result = next.setConfigs(c)
	case AllocateProducerIDs:
		result = next.allocateProducerIDs(c)
	case SetFeature:
		result = next.setFeature(c)
	case Raise:
		result = next.raise(c)
	case SetQuotas:
		result = next.setQuotas(c)
	case FenceBroker:
		result = next.fenceBroker(c)
	case UnregisterBroker:
		result = next.unregisterBroker(c)
	case ReplaceDirectory:
		result = c.replace(&next, image.Index)
	case SetACLs:
		result = next.setACLs(c)
	case Checked:
		if c.Access == image.Access {
			return Apply(image, index, c.Command)
		}
		result = refuse(AccessChanged, "ACLs were changed concurrently")
	case SetUser:
		result = next.setUser(c)
	case SetToken:
		result = next.setToken(c)
	case interface{ apply(*Image) Result }:
		result = c.apply(&next)
	default:
		result = next.applyPlacement(c)
	}
	if result.Error != wire.ErrNone {
		next = *image
		next.Index = index
	}
	result.Index = index
	return &next, result
}

// applyPlacement applies the commands that reassign partitions and change the membership.
func (i *Image) applyPlacement(c Command) Result {
	switch c := c.(type) {
	case MovePartitions:
		return movePartitions(i, c)
	case CancelMoves:
		return cancelMoves(i, c)
	case DecideMoves:
		return decideMoves(i, c)
	case FinishMoves:
		return finishMoves(i, c)
	case BearPartitions:
		return bearPartitions(i, c)
	case RemoveShards:
		return removeShards(i, c)
	case AdmitBroker:
		return c.admit(i)
	case LoseDirectory:
		return c.lose(i)
	case FenceShard:
		return c.fence(i)
	case DecideFence:
		return c.decide(i)
	}
	panic(fmt.Sprintf("catalog: unhandled command type %T", c))
}

func refuse(code wire.ErrorCode, format string, args ...any) Result {
	return Result{Error: code, Message: fmt.Sprintf(format, args...)}
}

func (i *Image) format(c Format) Result {
	if i.ClusterID == c.ClusterID && c.ClusterID != "" { // an earlier try
		return Result{}
	}
	if i.ClusterID != "" {
		return refuse(wire.ErrInvalidRequest, "the cluster already exists, with ID %s", i.ClusterID)
	}
	i.ClusterID, i.Controllers = c.ClusterID, c.Controllers
	for _, m := range c.Controllers {
		i.NextReplica = max(i.NextReplica, m.Replica+1)
	}
	if c.Level >= level.Two {
		raise := Raise{Level: c.Level, FirstProducerID: c.FirstProducerID, LoginSecret: c.LoginSecret}
		if result := i.raise(raise); result.Error != wire.ErrNone {
			return result
		}
	}
	return i.formatUsers(c.Users)
}

func (i *Image) raise(c Raise) Result {
	was := i.Level()
	switch {
	case c.Level < was:
		return refuse(wire.ErrInvalidUpdateVersion, "the cluster is at feature level %d, which cannot be lowered", was)
	case c.Level == was: // an earlier try
		return Result{}
	}
	if was < level.Two {
		i.Generation, i.NextProducerID = 1, max(i.NextProducerID, c.FirstProducerID)
	}
	if was < level.Three {
		i.LoginSecret = c.LoginSecret
	}
	if was < level.Four && c.Level >= level.Four {
		growAll(i)
	}
	if c.Level >= level.Ten {
		i.convertLegacyLosses()
	}
	i.Features = i.Features.Set(level.Feature, int16(c.Level))
	return Result{}
}

func (i *Image) registerBroker(c RegisterBroker) Result {
	if result := givenUp(i, c.Directory); result.Error != wire.ErrNone {
		return result
	}
	was, ok := i.Broker(c.Node)
	if ok && was.Directory != c.Directory {
		return refuse(wire.ErrDuplicateBrokerRegistration,
			"node %d is registered with data directory %s, but has another one, %s", c.Node, was.Directory, c.Directory)
	}
	if c.Boots > 0 && ok {
		switch {
		case c.Boots < was.Boots:
			return refuse(wire.ErrDuplicateBrokerRegistration,
				"the data directory of node %d is an old copy: it has been started %d times, but the cluster has recorded start %d", c.Node, c.Boots, was.Boots)
		case c.Boots == was.Boots && c.Incarnation != was.Incarnation:
			return refuse(wire.ErrDuplicateBrokerRegistration,
				"the data directory of node %d is a copy: another process is running on the original", c.Node)
		}
	}
	b := &Broker{
		Node: c.Node, Epoch: int64(i.Index), Incarnation: c.Incarnation, Directory: c.Directory, Rack: c.Rack,
		Listeners: c.Listeners, Lanes: max(c.Lanes, 1), Boots: c.Boots, Machine: c.Machine, Peer: c.Peer,
	}
	if b.Peer == "" && ok { // who does not say where it listens, listens where it did
		b.Peer = was.Peer
	}
	i.Brokers = i.Brokers.Set(ordered.Int(c.Node), b)
	i.restartMovesToLostDisks()
	return Result{BrokerEpoch: b.Epoch}
}

func (i *Image) fenceBroker(c FenceBroker) Result {
	was, ok := i.Broker(c.Node)
	switch {
	case !ok:
		return refuse(wire.ErrBrokerIdNotRegistered, "broker %d is not registered", c.Node)
	case was.Epoch != c.Epoch:
		return refuse(wire.ErrStaleBrokerEpoch, "broker %d has since registered again", c.Node)
	case was.Fenced == c.Fenced:
		return Result{BrokerEpoch: was.Epoch}
	}
	b := *was
	b.Fenced = c.Fenced
	i.Brokers = i.Brokers.Set(ordered.Int(c.Node), &b)
	return Result{BrokerEpoch: b.Epoch}
}

func (i *Image) unregisterBroker(c UnregisterBroker) Result {
	was, ok := i.Broker(c.Node)
	switch {
	case !ok:
		return refuse(wire.ErrBrokerIdNotRegistered, "broker %d is not registered", c.Node)
	case !was.Fenced:
		return refuse(wire.ErrInvalidRequest, "broker %d is alive: stop it first, and retry once it is fenced", c.Node)
	}
	if result := needed(i, was); result.Error != wire.ErrNone {
		return result
	}
	i.Brokers = i.Brokers.Delete(ordered.Int(c.Node))
	return Result{}
}

func (i *Image) allocateProducerIDs(c AllocateProducerIDs) Result {
	if _, ok := i.Broker(c.Node); !ok {
		return refuse(wire.ErrBrokerIdNotRegistered, "broker %d is not registered", c.Node)
	}
	first := i.NextProducerID
	i.NextProducerID += ProducerIDBlock
	return Result{ProducerID: first}
}

func (i *Image) setFeature(c SetFeature) Result {
	if c.Level < 0 || c.Name == "" || c.Name == level.Feature {
		return refuse(wire.ErrInvalidRequest, "feature %q cannot have level %d", c.Name, c.Level)
	}
	if c.Level == 0 {
		i.Features = i.Features.Delete(ordered.String(c.Name))
	} else {
		i.Features = i.Features.Set(ordered.String(c.Name), c.Level)
	}
	return Result{}
}

// ResourceKey returns the key of a resource in Image.Resources.
func ResourceKey(kind ResourceType, name string) ordered.String {
	return ordered.String(strconv.Itoa(int(kind)) + "/" + name)
}

func (i *Image) setConfigs(c SetConfigs) Result {
	configs, result := c.change(i.Configs(c.Type, c.Name))
	if result.Error != wire.ErrNone {
		return result
	}
	if c.Type != ResourceTopic {
		key := ResourceKey(c.Type, c.Name)
		if len(configs) == 0 {
			i.Resources = i.Resources.Delete(key)
		} else {
			i.Resources = i.Resources.Set(key, &Resource{Type: c.Type, Name: c.Name, Configs: configs})
		}
		return Result{}
	}
	was, ok := i.Topic(c.Name)
	if !ok {
		return refuse(wire.ErrUnknownTopicOrPartition, "topic %q does not exist", c.Name)
	}
	t := *was
	t.Configs = configs
	i.setTopic(&t)
	return Result{Topic: &t}
}

// change returns the configs of a resource as the command makes them from what they were.
func (c SetConfigs) change(was Configs) (Configs, Result) {
	configs := was
	if c.Full {
		configs = nil
	}
	for _, change := range c.Changes {
		current, set := configs.Get(change.Name)
		if !set {
			current = change.Default
		}
		switch change.Op {
		case ConfigSet:
			configs = configs.with(change.Name, change.Value)
		case ConfigDelete:
			configs = configs.without(change.Name)
		case ConfigAppend:
			list := splitList(current)
			for _, v := range splitList(change.Value) {
				if !slices.Contains(list, v) {
					list = append(list, v)
				}
			}
			configs = configs.with(change.Name, strings.Join(list, ","))
		case ConfigSubtract:
			remove := splitList(change.Value)
			list := slices.DeleteFunc(splitList(current), func(v string) bool { return slices.Contains(remove, v) })
			configs = configs.with(change.Name, strings.Join(list, ","))
		case ConfigReplace:
			if set && replacedDigest(current, change.Value) == change.Default {
				configs = configs.with(change.Name, change.Value)
			}
		case ConfigClear:
			kept := splitList(change.Value)
			for _, old := range configs {
				if !slices.ContainsFunc(kept, func(prefix string) bool { return strings.HasPrefix(old.Name, prefix) }) {
					configs = configs.without(old.Name)
				}
			}
		default:
			return nil, refuse(wire.ErrInvalidRequest, "unknown operation %d on config %q", change.Op, change.Name)
		}
	}
	return configs, Result{}
}

func splitList(s string) []string {
	if s == "" {
		return nil
	}
	list := strings.Split(s, ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	return list
}
