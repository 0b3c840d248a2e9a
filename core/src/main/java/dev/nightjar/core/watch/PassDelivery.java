/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

/** Hands the watchers of one pass what it has found for them, some in each step; owned by the loop of their shard. */
final class PassDelivery {
    private final WatchShard shard;
    private final CatchUp catchUp;
    private final CatchUpPass pass;
    private int served;

    PassDelivery(WatchShard shard, CatchUp catchUp, CatchUpPass pass) {
        this.shard = shard;
        this.catchUp = catchUp;
        this.pass = pass;
    }

    /**
     * Writes some responses.
     *
     * @param limitNanos after that time no other is begun
     * @return how long it took
     */
    long step(long limitNanos) {
        int budget = shard.limits().turn().responses();
        long begun = shard.nanoTime();
        long worked = 0;
        while (!isDone() && budget-- > 0 && worked < limitNanos) {
            CatchUpPass.Member member = pass.members().get(served);
            if (member.watcher.state() != WatcherState.UNSYNCED || serve(member)) {
                served++;
            }
            worked = shard.nanoTime() - begun;
        }
        if (isDone()) {
            pass.release();
        }
        return worked;
    }

    boolean isDone() {
        return served == pass.members().size();
    }

    /** Writes at most one response to a watcher, and returns whether its turn in this pass is over. */
    private boolean serve(CatchUpPass.Member member) {
        Watcher watcher = member.watcher;
        Throwable failure = pass.failure();
        if (failure != null) {
            watcher.stream.fail(failure);
            return true;
        }
        if (pass instanceof KeyLookup lookup && lookup.isDense(member)) {
            watcher.foundDense();
            catchUp.add(watcher);
            return true;
        }
        Matches matches = member.set.matches;
        if (matches == null) {
            watcher.foundQuiet();
        }
        Delivery delivery = matches == null
                ? Delivery.ALL
                : watcher.stream.writer().deliverNext(watcher, matches, pass.end(member) - 1);
        if (watcher.state() == WatcherState.CLOSED) {
            return true;
        }
        switch (delivery) {
            case MORE -> {
                return false;
            }
            case ALL -> {
                watcher.moveTo(pass.end(member));
                shard.states().caughtUp(watcher);
            }
            case BEHIND -> {
                watcher.hadTurn();
                catchUp.add(watcher);
            }
            case FULL -> shard.states().toVictim(watcher);
            case LONG -> shard.states().toLong(watcher);
        }
        return true;
    }
}
