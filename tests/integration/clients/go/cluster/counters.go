package main

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const writers = 4

// counters is a set of keys, each incremented by one job and checked for stale reads by another.
type counters struct {
	client  *clientv3.Client
	written [writers]atomic.Int64
	stopped atomic.Bool
}

func newCounters(client *clientv3.Client) *counters {
	return &counters{client: client}
}

func key(i int) string {
	return "count/" + strconv.Itoa(i)
}

func (c *counters) jobs() []*job {
	var jobs []*job
	for i := range writers {
		write := func(ctx context.Context) error {
			if c.stopped.Load() {
				<-ctx.Done()
				return nil
			}
			next := c.written[i].Load() + 1
			_, err := c.client.Put(ctx, key(i), strconv.FormatInt(next, 10))
			if err == nil {
				c.written[i].Store(next)
			}
			time.Sleep(time.Millisecond)
			return err
		}
		read := func(ctx context.Context) error {
			acknowledged := c.written[i].Load()
			response, err := c.client.Get(ctx, key(i))
			if err != nil {
				return err
			}
			value := int64(0)
			if len(response.Kvs) > 0 {
				value, _ = strconv.ParseInt(string(response.Kvs[0].Value), 10, 64)
			}
			if value < acknowledged {
				return violationf("%s: read %d after %d was acknowledged", key(i), value, acknowledged)
			}
			time.Sleep(time.Millisecond)
			return nil
		}
		jobs = append(jobs, &job{name: fmt.Sprint("write ", i), step: write}, &job{name: fmt.Sprint("read ", i), step: read})
	}
	return jobs
}

// stop prevents further writes.
func (c *counters) stop() {
	c.stopped.Store(true)
}
