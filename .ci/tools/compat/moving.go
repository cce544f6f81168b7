package compat

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"
)

// mover moves orders with a Transactor, and goes on after errors as programs do: with what is committed.
type mover struct {
	s       *Setting
	m       Moving
	t       Transactor
	at      map[int32]int64 // what is committed
	readers map[int32]Reader
	ended   int // transactions
}

// moveAssigned reads the partitions without a group, which only keeps the offsets.
func (s *Setting) moveAssigned(m Moving) error {
	v := &mover{s: s, m: m}
	defer v.stop()
	var wrong []string
	for {
		done, err := v.next()
		if done {
			return nil
		}
		if err != nil {
			wrong = append(wrong, err.Error())
			v.stop()
		}
		if time.Now().After(m.End) {
			return fmt.Errorf("moved only up to %v in time; errors: %.600q", v.at, wrong[max(0, len(wrong)-3):])
		}
	}
}

// stop ends the producer and the readers: the next one begins with what is committed.
func (v *mover) stop() {
	if v.t != nil {
		v.t.Close() //nolint:errcheck // it may be fenced
	}
	v.t = nil
	v.rewind()
}

func (v *mover) rewind() {
	for _, r := range v.readers {
		r.Close() //nolint:errcheck // it only read
	}
	v.readers = nil
}

// start makes what is missing. A new producer comes first: it ends the transaction of the one before.
func (v *mover) start() (err error) {
	if v.t == nil {
		if v.t, err = v.s.suite.Transactions.Open(v.m.To); err != nil {
			v.t = nil
			return err
		}
	}
	if v.readers != nil {
		return nil
	}
	v.at, v.readers = map[int32]int64{}, map[int32]Reader{}
	for p := range int32(partitions) {
		c, err := v.s.suite.Committed(v.m.Group, v.m.Orders, p)
		if err != nil {
			return err
		}
		v.at[p] = max(0, c.Offset)
		if v.readers[p], err = v.s.suite.Transactions.Read(v.m.Orders, p, v.at[p], true); err != nil {
			delete(v.readers, p)
			return err
		}
	}
	return nil
}

// next moves a few orders in one transaction.
func (v *mover) next() (done bool, err error) {
	if err := v.start(); err != nil {
		return false, err
	}
	ends := map[int32]int64{}
	var records []Record
	for p, r := range v.readers {
		for range 3 {
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
			order, err := r.Next(ctx)
			cancel()
			if errors.Is(err, context.DeadlineExceeded) {
				break
			} else if err != nil {
				return false, err
			}
			two, err := v.m.Transfers(order.Key, order.Value)
			if err != nil {
				return false, err
			}
			records, ends[p] = append(records, two...), order.Offset+1
		}
	}
	if len(records) == 0 {
		return false, nil
	}
	v.ended++
	commit := v.ended%5 != 4
	err = inTurn(v.t.Begin, func() error { return v.t.Send(records...) }, func() error { return v.t.(Committer).Offsets(v.m.Group, v.m.Orders, ends) }, func() error { return v.t.End(commit) })
	if err != nil {
		return false, err
	}
	if !commit {
		v.rewind()
		return false, nil
	}
	sum := int64(0)
	maps.Copy(v.at, ends)
	for _, at := range v.at {
		sum += at
	}
	return sum == int64(v.m.Count), nil
}
