package store

import (
	"encoding/binary"

	"millrace/internal/base/ordered"
	"millrace/node/store/internal/peercall"
)

// sharedView is the part of a clusterView that a voter passes on. brokers does not list the voter itself.
type sharedView struct {
	brokers ordered.Map[ordered.Int, peerState]
	leaders ordered.Map[ordered.Int, *announcement]
}

func (v *clusterView) shared() sharedView { return sharedView{v.alive, v.leaders} }

// subscribeRequest asks a voter for updates of its view. With full, the next one must be complete.
type subscribeRequest struct {
	from int32
	full bool
}

func (r subscribeRequest) encode() []byte { return []byte{peercall.Version, packFlags(&r.full)} }

func decodeSubscribeRequest(from int32, b []byte) (subscribeRequest, error) {
	f, r := peercall.FieldsOf(b), subscribeRequest{from: from}
	if f.Byte() != peercall.Version {
		return r, peercall.ErrMalformed
	}
	unpackFlags(f.Byte(), &r.full)
	return r, f.Done()
}

// viewUpdate turns version base of a sharedView into the next. Version 0 is the empty view.
type viewUpdate struct {
	from          int32
	base, version uint64
	brokers       []brokerUpdate
	leaders       []*announcement
}

// brokerUpdate is the new state of a broker. Its since and linked are not sent.
type brokerUpdate struct {
	node  int32
	alive bool
	peerState
}

func (b *brokerUpdate) flags() []*bool {
	d := &b.disk
	return []*bool{&b.alive, &b.leaving, &b.full, &d.Stalled, &d.Slow, &d.Stale, &d.Demoted, &d.Withdrawn}
}

// diffViews returns the update from one view to another, without versions. Its cost follows the number of changes.
func diffViews(before, after sharedView) *viewUpdate {
	u := &viewUpdate{}
	ordered.Diff(before.brokers, after.brokers, func(node ordered.Int, _, current *peerState) {
		b := brokerUpdate{node: int32(node), alive: current != nil}
		if b.alive {
			b.peerState = *current
		}
		u.brokers = append(u.brokers, b)
	})
	ordered.Diff(before.leaders, after.leaders, func(_ ordered.Int, previous, current **announcement) {
		switch {
		case current != nil && (*current).Node >= 0:
			u.leaders = append(u.leaders, *current)
		case previous != nil && (*previous).Node >= 0: // the voter itself has stepped down since
			ended := **previous
			ended.Offline = true
			u.leaders = append(u.leaders, &ended)
		}
	})
	return u
}

// applyTo returns the view after the update.
func (u *viewUpdate) applyTo(v sharedView) sharedView {
	if u.base == 0 {
		v = sharedView{}
	}
	for _, b := range u.brokers {
		if b.alive {
			v.brokers = v.brokers.Set(ordered.Int(b.node), b.peerState)
		} else {
			v.brokers = v.brokers.Delete(ordered.Int(b.node))
		}
	}
	for _, a := range u.leaders {
		v.leaders = v.leaders.Set(ordered.Int(a.Shard), a)
	}
	return v
}

func (u *viewUpdate) encode() []byte {
	out := binary.AppendUvarint([]byte{peercall.Version}, u.base)
	out = binary.AppendUvarint(out, u.version)
	out = binary.AppendUvarint(out, uint64(len(u.brokers)))
	for _, b := range u.brokers {
		out = append(binary.AppendVarint(out, int64(b.node)), packFlags(b.flags()...))
		out = append(binary.AppendUvarint(out, uint64(len(b.disk.Detail))), b.disk.Detail...)
	}
	out = binary.AppendUvarint(out, uint64(len(u.leaders)))
	for _, a := range u.leaders {
		out = appendAnnouncement(out, a)
		out = append(binary.AppendVarint(out, int64(a.Node)), packFlags(&a.Offline))
	}
	return out
}

func decodeViewUpdate(from int32, message []byte) (*viewUpdate, error) {
	f := peercall.FieldsOf(message)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	u := &viewUpdate{from: from, base: f.Unsigned(), version: f.Unsigned()}
	for n := f.Count(3); n > 0 && !f.Bad; n-- {
		b := brokerUpdate{node: f.Int32()}
		unpackFlags(f.Byte(), b.flags()...)
		b.disk.Detail = string(f.Sized())
		u.brokers = append(u.brokers, b)
	}
	for n := f.Count(6); n > 0 && !f.Bad; n-- {
		a := readAnnouncement(&f)
		a.Node = f.Int32()
		unpackFlags(f.Byte(), &a.Offline)
		u.leaders = append(u.leaders, a)
	}
	return u, f.Done()
}

// packFlags returns up to eight flags as a byte, the first in the lowest bit.
func packFlags(flags ...*bool) (b byte) {
	for i, set := range flags {
		if *set {
			b |= 1 << i
		}
	}
	return b
}

func unpackFlags(b byte, flags ...*bool) {
	for i, set := range flags {
		*set = b&(1<<i) != 0
	}
}
