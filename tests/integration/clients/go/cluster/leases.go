package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// ttlSeconds exceeds the time that the cluster is leaderless, even on a loaded machine.
const ttlSeconds = 12

// keptLease is a continuously renewed lease with one attached key.
type keptLease struct {
	client    *clientv3.Client
	id        clientv3.LeaseID
	responses <-chan *clientv3.LeaseKeepAliveResponse
}

func newKeptLease(client *clientv3.Client) *keptLease {
	return &keptLease{client: client}
}

func (k *keptLease) job() *job {
	return &job{name: "keep alive", step: func(ctx context.Context) error {
		if k.responses == nil {
			granted, err := k.client.Grant(ctx, ttlSeconds)
			if err != nil {
				return err
			}
			if _, err = k.client.Put(ctx, "kept", "1", clientv3.WithLease(granted.ID)); err != nil {
				return err
			}
			k.id = granted.ID
			k.responses, err = k.client.KeepAlive(ctx, granted.ID)
			return err
		}
		if _, open := <-k.responses; !open && ctx.Err() == nil {
			return violationf("the lease was lost")
		}
		return nil
	}}
}

func (k *keptLease) verify(ctx context.Context) error {
	response, err := k.client.TimeToLive(ctx, k.id, clientv3.WithAttachedKeys())
	if err != nil {
		return err
	}
	if response.TTL <= 0 || len(response.Keys) != 1 || string(response.Keys[0]) != "kept" {
		return violationf("the lease has TTL %d s and keys %q", response.TTL, response.Keys)
	}
	return nil
}

// mutexJobs returns two jobs that contend for a lock and two that contend in an election.
func mutexJobs(client *clientv3.Client) []*job {
	var locked, elected atomic.Int32
	var jobs []*job
	for i := range 2 {
		jobs = append(jobs,
			mutexJob(client, fmt.Sprint("lock ", i), &locked, func(session *concurrency.Session) (acquire, release func(context.Context) error) {
				mutex := concurrency.NewMutex(session, "lock")
				return mutex.Lock, mutex.Unlock
			}),
			mutexJob(client, fmt.Sprint("election ", i), &elected, func(session *concurrency.Session) (acquire, release func(context.Context) error) {
				election := concurrency.NewElection(session, "election")
				acquire = func(ctx context.Context) error { return election.Campaign(ctx, fmt.Sprint(i)) }
				return acquire, election.Resign
			}))
	}
	return jobs
}

// mutexJob acquires, briefly holds and releases a lock or leadership, and checks mutual exclusion. A failed call is
// retried, because its outcome is unknown.
func mutexJob(client *clientv3.Client, name string, holders *atomic.Int32,
	bind func(*concurrency.Session) (acquire, release func(context.Context) error)) *job {
	var session *concurrency.Session
	var acquire, release func(context.Context) error
	held := false
	return &job{name: name, step: func(ctx context.Context) error {
		if session == nil {
			var err error
			if session, err = concurrency.NewSession(client, concurrency.WithTTL(ttlSeconds)); err != nil {
				return err
			}
			acquire, release = bind(session)
		}
		select {
		case <-session.Done():
			return violationf("the session was lost")
		default:
		}
		if !held {
			if err := acquire(ctx); err != nil {
				return err
			}
			held = true
			if count := holders.Add(1); count != 1 {
				return violationf("%d concurrent holders", count)
			}
			time.Sleep(time.Millisecond)
			holders.Add(-1)
		}
		if err := release(ctx); err != nil {
			return err
		}
		held = false
		return nil
	}}
}
