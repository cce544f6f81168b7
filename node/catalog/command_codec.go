package catalog

import (
	"fmt"
	"slices"

	"millrace/internal/base/level"
)

// The encoded command kinds. Numbers are never reused.
const (
	kindFormat              = 1
	kindRegisterBroker      = 2
	kindCreateTopic         = 3
	kindDeleteTopic         = 4
	kindCreatePartitions    = 5
	kindSetConfigs          = 6
	kindAllocateProducerIDs = 7
	kindSetFeature          = 8
	kindFenceBroker         = 9
	kindUnregisterBroker    = 10
	kindRaise               = 11
	kindSetUser             = 12
	kindSetToken            = 13
	kindSetACLs             = 14
	kindSetQuotas           = 15
	kindChecked             = 16
	kindMovePartitions      = 17
	kindCancelMoves         = 18
	kindDecideMoves         = 19
	kindFinishMoves         = 20
	kindBearPartitions      = 21
	kindRemoveShards        = 22
	kindAdmitBroker         = 32
	kindLoseDirectory       = 33
	kindFenceShard          = 34
	kindDecideFence         = 35
	kindSoftDeleteTopic     = 40
	kindUndeleteTopic       = 41
	kindPurgeTopic          = 42
	kindSetDocument         = 48
	kindRestoreRecords      = 49
	kindBeginImport         = 50
	kindRaiseEpochs         = 51
	kindEndImports          = 52
	kindTruncatePartition   = 53
	// Since level 7.
	kindEndRestore = 54
	kindSetOwner   = 58
	kindAtomic     = 59

	kindSpreadPartitions = 88
	// Since level 9.
	kindReplaceDirectory = 36
	// Since level 10.
	kindAdoptPartitions = 37
	kindChangeGrants    = 38
	kindRestartMoves    = 39
	// Since level 11.
	kindCreateTopicOnce = 43
	// Since level 13.
	kindSetNamespace    = 44
	kindDeleteNamespace = 45
	kindWithinLimits    = 46
	kindNoteUses        = 72
)

// commandLevel is the level of the cluster from which on there are commands of a kind.
func commandLevel(kind byte) level.Level {
	switch kind {
	case kindRaise:
		return level.Two
	case kindSetUser, kindSetToken, kindSetACLs, kindSetQuotas, kindChecked:
		return level.Three
	case kindMovePartitions, kindCancelMoves, kindDecideMoves, kindFinishMoves, kindBearPartitions, kindRemoveShards,
		kindAdmitBroker, kindLoseDirectory:
		return level.Four
	case kindFenceShard, kindDecideFence:
		return level.Five
	case kindSoftDeleteTopic, kindUndeleteTopic, kindPurgeTopic,
		kindSetDocument, kindRestoreRecords, kindBeginImport, kindRaiseEpochs, kindEndImports, kindTruncatePartition:
		return level.Six
	case kindEndRestore, kindSetOwner, kindAtomic, kindSpreadPartitions:
		return level.Seven
	case kindReplaceDirectory:
		return level.Nine
	case kindAdoptPartitions, kindChangeGrants, kindRestartMoves:
		return level.Ten
	case kindCreateTopicOnce:
		return level.Eleven
	case kindSetNamespace, kindDeleteNamespace, kindWithinLimits, kindNoteUses:
		return level.Thirteen
	}
	return level.One
}

// LevelOf returns the feature level that a command requires, so that no older release encounters it. Raise
// itself requires none.
func LevelOf(c Command) level.Level {
	if _, raises := c.(Raise); raises {
		return level.One
	}
	if fence, ok := c.(FenceShard); ok && len(fence.Elected) > 0 {
		return level.Six
	}
	if set, ok := c.(SetConfigs); ok && set.has(ConfigClear) {
		return level.Fourteen
	}
	if set, ok := c.(SetConfigs); ok && set.has(ConfigReplace) {
		return level.Eight
	}
	return commandLevel(c.kind())
}

func (c SetConfigs) has(op ConfigOp) bool {
	return slices.ContainsFunc(c.Changes, func(change ConfigChange) bool { return change.Op == op })
}

// commandVersion is the newest version of a command's encoding that a program knows. Older ones are still read.
func commandVersion(kind byte, knows level.Level) byte {
	switch {
	case kind == kindFormat && knows >= level.Three:
		return 3
	case kind == kindFormat && knows >= level.Two:
		return 2
	case kind == kindRegisterBroker && knows >= level.Four:
		return 2
	case kind == kindRaise && knows >= level.Three, kind == kindCreateTopic && knows >= level.Four:
		return 1
	case kind == kindMovePartitions && knows >= level.Ten, kind == kindFenceShard && knows >= level.Ten:
		return 1
	case kind == kindFormat, kind == kindRegisterBroker:
		return 1
	}
	return 0
}

// Encode encodes a command in the format of a feature level. DecodeCommand is its inverse.
func Encode(c Command, at level.Level) []byte {
	switch c := c.(type) {
	case Format:
		at = c.Level
	case Raise:
		at = c.Level
	}
	w := &writer{at: at}
	w.byte(c.kind())
	w.byte(commandVersion(c.kind(), at))
	c.put(w)
	return w.b
}

// DecodeCommand decodes a command as a release that supports the given level would. An error means that the
// bytes are corrupt or were written by a newer release.
func DecodeCommand(b []byte, knows level.Level) (Command, error) {
	r := readerOf(b)
	kind, version := r.Byte(), r.Byte()
	if commandLevel(kind) > knows {
		return nil, fmt.Errorf("catalog: command kind %d is unknown to this release", kind)
	}
	if newest := commandVersion(kind, knows); version > newest && !r.Bad {
		return nil, fmt.Errorf("catalog: command %d has version %d, but this release supports up to %d", kind, version, newest)
	}
	var c Command
	switch kind {
	case kindFormat:
		c = getFormat(r, version)
	case kindRegisterBroker:
		c = getRegistration(r, version)
	case kindFenceBroker:
		c = FenceBroker{Node: r.Int32(), Epoch: r.Signed(), Fenced: r.bool()}
	case kindUnregisterBroker:
		c = UnregisterBroker{Node: r.Int32()}
	case kindCreateTopic:
		c = getCreateTopic(r, version)
	case kindCreateTopicOnce:
		c = getCreateTopicOnce(r)
	case kindDeleteTopic:
		c = DeleteTopic{ID: r.ID(), Name: r.string()}
	case kindSoftDeleteTopic, kindUndeleteTopic, kindPurgeTopic:
		c = getDeletionCommand(kind, r)
	case kindCreatePartitions:
		c = CreatePartitions{Name: r.string(), Count: r.Int32(), Assignments: getList(r, (*reader).nodes)}
	case kindSetConfigs:
		c = getSetConfigs(r)
	case kindAllocateProducerIDs:
		c = AllocateProducerIDs{Node: r.Int32()}
	case kindSetFeature:
		c = SetFeature{Name: r.string(), Level: r.int16()}
	case kindRaise:
		c = getRaise(r, version)
	case kindSetACLs:
		c = getSetACLs(r)
	case kindChecked:
		checked, err := getChecked(r, knows)
		if err != nil {
			return nil, err
		}
		c = checked
	case kindAtomic:
		c = getAtomic(r, knows)
	case kindSetNamespace, kindDeleteNamespace, kindWithinLimits, kindNoteUses:
		c = getNamespaceCommand(kind, r, knows)
	case kindSetQuotas:
		c = getSetQuotas(r)
	case kindSetUser:
		c = getSetUser(r)
	case kindSetToken:
		c = getSetToken(r)
	case kindAdmitBroker, kindLoseDirectory, kindReplaceDirectory:
		c = getMembershipCommand(kind, r)
	default:
		if c = getMoveCommand(kind, version, r); c == nil {
			return nil, fmt.Errorf("catalog: command kind %d is unknown to this release", kind)
		}
	}
	return c, r.done("command")
}

func (Format) kind() byte              { return kindFormat }
func (RegisterBroker) kind() byte      { return kindRegisterBroker }
func (CreateTopic) kind() byte         { return kindCreateTopic }
func (DeleteTopic) kind() byte         { return kindDeleteTopic }
func (CreatePartitions) kind() byte    { return kindCreatePartitions }
func (SetConfigs) kind() byte          { return kindSetConfigs }
func (AllocateProducerIDs) kind() byte { return kindAllocateProducerIDs }
func (SetFeature) kind() byte          { return kindSetFeature }
func (FenceBroker) kind() byte         { return kindFenceBroker }
func (UnregisterBroker) kind() byte    { return kindUnregisterBroker }
func (Raise) kind() byte               { return kindRaise }

func (c Format) put(w *writer) {
	w.string(c.ClusterID)
	putList(w, c.Controllers, putMember)
	if c.Level >= level.Two {
		w.int(int64(c.Level))
		w.int(c.FirstProducerID)
	}
	if c.Level >= level.Three {
		w.b = append(w.b, c.LoginSecret[:]...)
		putList(w, c.Users, func(w *writer, u User) { u.put(w) })
	}
}

func getFormat(r *reader, version byte) Format {
	c := Format{ClusterID: r.string()}
	if version >= 1 {
		c.Controllers = getList(r, getMember)
	}
	if version >= 2 {
		if c.Level, c.FirstProducerID = level.Level(r.int16()), r.Signed(); c.Level < level.Two {
			r.Fail()
		}
	}
	if version >= 3 {
		c.LoginSecret = r.secret()
		c.Users = getList(r, func(r *reader) User { return *getUser(r) })
	}
	return c
}

func (c RegisterBroker) put(w *writer) {
	c.putOldest(w)
	w.uint(c.Boots)
	if w.at >= level.Four {
		w.string(c.Machine)
		w.string(c.Peer)
	}
}

func (c FenceBroker) put(w *writer) {
	w.int(int64(c.Node))
	w.int(c.Epoch)
	w.bool(c.Fenced)
}

func (c UnregisterBroker) put(w *writer) { w.int(int64(c.Node)) }

// putOldest writes what version 0 has.
func (c RegisterBroker) putOldest(w *writer) {
	w.int(int64(c.Node))
	w.id(c.Incarnation)
	w.id(c.Directory)
	w.string(c.Rack)
	putList(w, c.Listeners, putListener)
	w.int(int64(c.Lanes))
}

func getRegisterBroker(r *reader) RegisterBroker {
	return RegisterBroker{
		Node: r.Int32(), Incarnation: r.ID(), Directory: r.ID(), Rack: r.string(),
		Listeners: getList(r, getListener), Lanes: r.Int32(),
	}
}

// getRegistration reads the command RegisterBroker, which has more fields than those of version 0.
func getRegistration(r *reader, version byte) RegisterBroker {
	c := getRegisterBroker(r)
	if version >= 1 {
		c.Boots = r.Unsigned()
	}
	if version >= 2 {
		c.Machine, c.Peer = r.string(), r.string()
	}
	return c
}

func putListener(w *writer, l Listener) {
	w.string(l.Name)
	w.int(int64(l.Protocol))
	w.string(l.Host)
	w.uint(uint64(l.Port))
}

func getListener(r *reader) Listener {
	l := Listener{Name: r.string(), Protocol: r.int16(), Host: r.string()}
	port := r.Unsigned()
	if port > 0xffff {
		r.Fail()
	}
	l.Port = uint16(port)
	return l
}

func (c CreateTopic) put(w *writer) {
	w.id(c.ID)
	w.string(c.Name)
	w.int(int64(c.Partitions))
	w.int(int64(c.Replication))
	putList(w, c.Assignments, (*writer).nodes)
	w.configs(c.Configs)
	if w.at >= level.Four {
		w.bool(c.Grows)
	}
}

func getCreateTopic(r *reader, version byte) CreateTopic {
	c := CreateTopic{
		ID: r.ID(), Name: r.string(), Partitions: r.Int32(), Replication: r.int16(),
		Assignments: getList(r, (*reader).nodes), Configs: r.configs(),
	}
	c.Grows = version >= 1 && r.bool()
	return c
}

func (c DeleteTopic) put(w *writer) {
	w.id(c.ID)
	w.string(c.Name)
}

func (c CreatePartitions) put(w *writer) {
	w.string(c.Name)
	w.int(int64(c.Count))
	putList(w, c.Assignments, (*writer).nodes)
}

func (c SetConfigs) put(w *writer) {
	w.int(int64(c.Type))
	w.string(c.Name)
	w.bool(c.Full)
	putList(w, c.Changes, func(w *writer, c ConfigChange) {
		w.string(c.Name)
		w.int(int64(c.Op))
		w.string(c.Value)
		w.string(c.Default)
	})
}

func getSetConfigs(r *reader) SetConfigs {
	return SetConfigs{
		Type: ResourceType(r.int8()), Name: r.string(), Full: r.bool(),
		Changes: getList(r, func(r *reader) ConfigChange {
			return ConfigChange{Name: r.string(), Op: ConfigOp(r.int8()), Value: r.string(), Default: r.string()}
		}),
	}
}

func (c AllocateProducerIDs) put(w *writer) { w.int(int64(c.Node)) }

func (c SetFeature) put(w *writer) {
	w.string(c.Name)
	w.int(int64(c.Level))
}

func (c Raise) put(w *writer) {
	w.int(int64(c.Level))
	w.int(c.FirstProducerID)
	if c.Level >= level.Three {
		w.b = append(w.b, c.LoginSecret[:]...)
	}
}

func getRaise(r *reader, version byte) Raise {
	c := Raise{Level: level.Level(r.int16()), FirstProducerID: r.Signed()}
	if version >= 1 {
		c.LoginSecret = r.secret()
	}
	return c
}
