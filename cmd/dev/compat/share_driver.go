//go:build linux

package main

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
)

// shareDriver is a driver that runs the share consumers of a client in another language. It gets the arguments and the
// environment of a harness, and these commands:
//
//	MEMBER join GROUP TOPIC implicit|explicit LIMIT
//	MEMBER poll                                     answered with PARTITION:OFFSET:COUNT:VALUE for each record
//	MEMBER commit PARTITION:OFFSET:TYPE...
//	MEMBER close
type shareDriver struct{ *driver }

// javaShares is the driver of the newest Java client.
func javaShares(ctx context.Context) (startShareClient, error) {
	dir, err := javaClient(ctx, "java-4.4.0", "4.4.0", java44...)
	return startDriver(func(ctx context.Context, args ...string) *exec.Cmd {
		return java(ctx, dir, append([]string{"ShareDriver"}, args...)...)
	}), err
}

// librdkafkaShares is the driver of confluent-kafka-python.
func librdkafkaShares(ctx context.Context) (startShareClient, error) {
	command, err := pythonClient(ctx, "share_driver.py")
	return startDriver(command), err
}

func startDriver(command func(context.Context, ...string) *exec.Cmd) startShareClient {
	return func(ctx context.Context, p *place, name string) (shareClient, error) {
		d, err := launchDriver(harnessCommand(ctx, command, p, name))
		return shareDriver{d}, err
	}
}

func (d shareDriver) join(ctx context.Context, o memberOptions) (shareMember, error) {
	m := drivenConsumer{d.newMember()}
	mode := "explicit"
	if o.implicit {
		mode = "implicit"
	}
	_, err := m.call(ctx, "join", o.group, o.topic, mode, strconv.Itoa(o.limit))
	return m, err
}

// drivenConsumer is a share consumer in a driver.
type drivenConsumer struct{ *drivenMember }

func (m drivenConsumer) poll(ctx context.Context) ([]delivery, error) {
	records, err := m.call(ctx, "poll")
	got := make([]delivery, len(records))
	for i, record := range records {
		d := &got[i]
		if _, err := fmt.Sscanf(record, "%d:%d:%d:%s", &d.partition, &d.offset, &d.count, &d.value); err != nil {
			return nil, fmt.Errorf("the delivery %q: %w", record, err)
		}
	}
	return got, err
}

func (m drivenConsumer) commit(ctx context.Context, acks map[position]ackType) error {
	command := []string{"commit"}
	for at, t := range acks {
		command = append(command, fmt.Sprintf("%d:%d:%s", at.partition, at.offset, t))
	}
	_, err := m.call(ctx, command...)
	return err
}

func (m drivenConsumer) close(ctx context.Context) error {
	_, err := m.call(ctx, "close")
	return err
}
