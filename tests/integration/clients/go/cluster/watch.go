package main

import (
	"context"
	"errors"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// watch follows all counters with a single watch. Each event must increment its key's version by exactly one, which
// detects both gaps and duplicates.
type watch struct {
	client   *clientv3.Client
	events   clientv3.WatchChan
	mutex    sync.Mutex
	versions map[string]int64
}

func newWatch(client *clientv3.Client) *watch {
	return &watch{
		client:   client,
		events:   client.Watch(context.Background(), "count/", clientv3.WithPrefix(), clientv3.WithRev(1)),
		versions: map[string]int64{},
	}
}

func (w *watch) job() *job {
	return &job{name: "watch", step: func(ctx context.Context) error {
		response, open := <-w.events
		if !open || response.Err() != nil {
			return violationf("the watch ended: %v", response.Err())
		}
		w.mutex.Lock()
		defer w.mutex.Unlock()
		for _, event := range response.Events {
			name := string(event.Kv.Key)
			if event.Kv.Version != w.versions[name]+1 {
				return violationf("%s: version %d after %d", name, event.Kv.Version, w.versions[name])
			}
			w.versions[name] = event.Kv.Version
		}
		return nil
	}}
}

func (w *watch) version(key string) int64 {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.versions[key]
}

// awaitCaughtUp waits until the watch has delivered the latest version of every counter.
func (w *watch) awaitCaughtUp(ctx context.Context) error {
	var errs []error
	for i := range writers {
		for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
			response, err := w.client.Get(ctx, key(i))
			if err == nil && response.Kvs[0].Version == w.version(key(i)) {
				break
			}
			if time.Since(start) > progressTimeout {
				errs = append(errs, violationf("%s: the watch is at version %d: %v %v", key(i), w.version(key(i)), response, err))
				break
			}
		}
	}
	return errors.Join(errs...)
}
