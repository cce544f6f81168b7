package client

import (
	"fmt"
	"time"
)

// ReadRange returns the records of a partition from one offset up to another. It fails at the first fetch that gets no further.
func (c *Client) ReadRange(topic string, partition int32, from, to int64, committed bool) (records []Fetched, err error) {
	f := NewFetcher(c, FetchOptions{MaxWait: 100 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 20, Committed: committed})
	p := &Position{Topic: topic, Partition: partition, Offset: from}
	for f.Add(p); p.Offset < to; {
		at := p.Offset
		deliveries, err := f.Poll()
		if err != nil {
			return nil, err
		}
		for _, d := range deliveries {
			if err := d.Code.Err(); err != nil {
				return nil, err
			}
			for _, r := range d.Records {
				if r.Offset < to {
					records = append(records, r)
				}
			}
		}
		if p.Offset == at {
			return nil, fmt.Errorf("%s-%d: no records at offset %d of %d", topic, partition, at, to)
		}
	}
	return records, nil
}
