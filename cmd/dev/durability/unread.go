package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/rawclient"
	"millrace/net/ports"
)

const (
	unreadRecordBytes = 100_000
	// recordsPerFetch make a response that fits into the buffers of a socket, so that the broker has released the segment.
	recordsPerFetch = 5
)

// unreadCase deletes a topic's first segment while fetch responses from it wait in their sockets.
type unreadCase struct {
	topic        string
	segmentBytes int
}

// The broker deletes a segment below 16 MiB in steps, and recycles the file of a larger one.
var unreadCases = []unreadCase{{"deleted", 12 << 20}, {"recycled", 20 << 20}}

// perSegment is how many records are surely in the first segment.
func (u unreadCase) perSegment() int { return u.segmentBytes/(unreadRecordBytes+100) - 1 }

// checkUnread runs the cases against a broker in dir, and returns how many responses changed before they were read.
func checkUnread(ctx context.Context, dir, binary string) (changed int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	port, err := ports.Claim(1)
	if err != nil {
		return 0, err
	}
	b := broker.Command("millrace", broker.MillraceLine(binary), dir, ports.Address(port))
	defer b.Kill() //nolint:errcheck // it may be gone
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Listen), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for _, u := range unreadCases {
		n, err := u.run(ctx, b, c)
		if err != nil {
			return 0, fmt.Errorf("%s: %w\n%s", u.topic, err, b.LogTail())
		}
		changed += n
	}
	return changed, nil
}

func (u unreadCase) run(ctx context.Context, b *broker.Broker, c *kgo.Client) (changed int, err error) {
	if err := u.prepare(ctx, b, c); err != nil {
		return 0, err
	}
	var waiting []*rawclient.Conn
	var want [][]byte
	for offset := int64(0); offset+recordsPerFetch < int64(u.perSegment()); offset += recordsPerFetch {
		conn, err := rawclient.Dial(ctx, b.Listen)
		if err != nil {
			return 0, err
		}
		defer conn.Close()
		fetch := func() error { return conn.SendFetch(u.topic, 0, offset, recordsPerFetch*(unreadRecordBytes+100)) }
		if err := errors.Join(conn.SetDeadline(time.Now().Add(5*time.Minute)), fetch()); err != nil {
			return 0, err
		}
		sound, err := conn.ReadFetched()
		if err = errors.Join(err, fetch()); err != nil {
			return 0, err
		}
		waiting, want = append(waiting, conn), append(want, sound)
	}
	time.Sleep(time.Second) // for the broker to send them
	if err := u.replaceFirstSegment(ctx, b, c); err != nil {
		return 0, err
	}
	for i, conn := range waiting {
		got, err := conn.ReadFetched()
		if err != nil {
			return 0, fmt.Errorf("response %d: %w", i, err)
		}
		if !bytes.Equal(got, want[i]) {
			changed++
		}
	}
	fmt.Printf("%s: %d of %d fetch responses changed in their sockets\n", u.topic, changed, len(waiting))
	return changed, b.Stop()
}

// prepare fills a segment and a half, and restarts the broker, so that it serves them from their files.
func (u unreadCase) prepare(ctx context.Context, b *broker.Broker, c *kgo.Client) error {
	if err := errors.Join(b.Start(ctx), b.WaitReady(ctx)); err != nil {
		return err
	}
	configs := map[string]*string{"segment.bytes": new(strconv.Itoa(u.segmentBytes))}
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 1, 1, configs, u.topic); err != nil {
		return err
	}
	if err := errors.Join(u.produce(ctx, c, 'a', u.perSegment()*3/2), b.Stop(), b.Start(ctx), b.WaitReady(ctx)); err != nil {
		return err
	}
	return u.produce(ctx, c, 'a', 1) // waits for the leader
}

func (u unreadCase) produce(ctx context.Context, c *kgo.Client, letter byte, records int) error {
	for range records {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: u.topic, Value: bytes.Repeat([]byte{letter}, unreadRecordBytes)}).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// replaceFirstSegment deletes it, waits until its file is gone, and writes segments that could reuse the file.
func (u unreadCase) replaceFirstSegment(ctx context.Context, b *broker.Broker, c *kgo.Client) error {
	first, err := filepath.Glob(filepath.Join(b.Data, "partitions", "*", "00000000000000000000.log"))
	if err != nil || len(first) != 1 {
		return fmt.Errorf("got first segments %q (%v), want one", first, err)
	}
	var before kadm.Offsets
	before.AddOffset(u.topic, 0, int64(u.perSegment()+recordsPerFetch), -1)
	deleted, err := kadm.NewClient(c).DeleteRecords(ctx, before)
	if err = errors.Join(err, deleted.Error()); err != nil {
		return err
	}
	for _, err := os.Stat(first[0]); err == nil; _, err = os.Stat(first[0]) {
		if ctx.Err() != nil {
			return fmt.Errorf("%s is not deleted: %w", first[0], ctx.Err())
		}
		time.Sleep(50 * time.Millisecond)
	}
	return u.produce(ctx, c, 'b', 2*u.perSegment())
}
