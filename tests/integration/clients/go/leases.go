package main

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func lease(ctx context.Context) error {
	granted, err := client.Grant(ctx, 60)
	if err != nil {
		return err
	}
	if _, err := client.Put(ctx, "lease/a", "1", clientv3.WithLease(granted.ID)); err != nil {
		return err
	}
	ttl, err := client.TimeToLive(ctx, granted.ID, clientv3.WithAttachedKeys())
	if err != nil {
		return err
	}
	all, err := client.Leases(ctx)
	if err != nil {
		return err
	}
	if _, err := client.Revoke(ctx, granted.ID); err != nil {
		return err
	}
	afterRevoke, err := client.Get(ctx, "lease/a")
	if err != nil {
		return err
	}
	_, revokeErr := client.Revoke(ctx, granted.ID)
	_, renewErr := client.KeepAliveOnce(ctx, granted.ID)
	_, attachErr := client.Put(ctx, "lease/a", "1", clientv3.WithLease(granted.ID))
	return errors.Join(
		expectEqual(ttl.GrantedTTL, 60),
		expectEqual(ttl.TTL > 50, true),
		expectEqual(string(ttl.Keys[0]), "lease/a"),
		expectEqual(len(all.Leases), 1),
		expectEqual(afterRevoke.Count, 0),
		expectEqual(revokeErr, rpctypes.ErrLeaseNotFound),
		expectEqual(renewErr, rpctypes.ErrLeaseNotFound),
		expectEqual(attachErr, rpctypes.ErrLeaseNotFound))
}

// leaseKeepAlive lets one lease expire while another is kept alive.
func leaseKeepAlive(ctx context.Context) error {
	kept, err := client.Grant(ctx, 2)
	if err != nil {
		return err
	}
	expiring, err := client.Grant(ctx, 2)
	if err != nil {
		return err
	}
	client.Put(ctx, "alive/kept", "1", clientv3.WithLease(kept.ID))
	put, err := client.Put(ctx, "alive/left", "1", clientv3.WithLease(expiring.ID))
	if err != nil {
		return err
	}
	responses, err := client.KeepAlive(ctx, kept.ID)
	if err != nil {
		return err
	}
	events, err := collect(client.Watch(ctx, "alive/", clientv3.WithPrefix(), clientv3.WithRev(put.Header.Revision+1)), 1)
	if err != nil {
		return err
	}
	response := <-responses
	return errors.Join(expectEqual(events, "DELETE alive/left="), expectEqual(response.TTL, 2))
}

func lock(ctx context.Context) error {
	first, err := concurrency.NewSession(client, concurrency.WithTTL(5))
	if err != nil {
		return err
	}
	second, err := concurrency.NewSession(client, concurrency.WithTTL(5))
	if err != nil {
		return err
	}
	defer second.Close()
	holder := concurrency.NewMutex(first, "lock/")
	waiter := concurrency.NewMutex(second, "lock/")
	if err := holder.Lock(ctx); err != nil {
		return err
	}
	tryLockErr := waiter.TryLock(ctx)
	locked := make(chan error, 1)
	go func() { locked <- waiter.Lock(ctx) }()
	select {
	case <-locked:
		return errors.New("two sessions hold the lock")
	case <-time.After(100 * time.Millisecond):
	}
	if err := first.Close(); err != nil { // releases the lock
		return err
	}
	return errors.Join(expectEqual(tryLockErr, concurrency.ErrLocked), <-locked, waiter.Unlock(ctx))
}

func election(ctx context.Context) error {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(5))
	if err != nil {
		return err
	}
	defer session.Close()
	candidate := concurrency.NewElection(session, "election")
	_, noLeaderErr := candidate.Leader(ctx)
	if err := candidate.Campaign(ctx, "one"); err != nil {
		return err
	}
	leader, err := candidate.Leader(ctx)
	if err != nil {
		return err
	}
	return errors.Join(
		expectEqual(noLeaderErr, concurrency.ErrElectionNoLeader),
		expectEqual(string(leader.Kvs[0].Value), "one"),
		candidate.Resign(ctx))
}
