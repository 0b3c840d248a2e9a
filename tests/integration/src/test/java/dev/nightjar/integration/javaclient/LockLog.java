/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Session;
import dev.nightjar.recipes.SessionLostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Competes for one lock, and records when each owner believed that it held it. Thread-safe. */
final class LockLog {
    private static final Duration TTL = Duration.ofSeconds(3);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(5);
    private static final Duration MAX_WAIT = Duration.ofSeconds(1);
    static final String GUARDED_PREFIX = "guarded/";

    /** Both times are within the true interval, so a slow test thread cannot cause an overlap. */
    record Hold(long token, long fromNanos, long untilNanos) {}

    private final Queue<Hold> holds = new ConcurrentLinkedQueue<>();
    private final AtomicLong nextId = new AtomicLong();
    private final Consumer<Hold> progress;

    LockLog() {
        this(_ -> {});
    }

    /** @param progress receives a hold each time that it has grown, for a process that may be killed before it ends */
    LockLog(Consumer<Hold> progress) {
        this.progress = progress;
    }

    /** Makes one attempt in a new session, and holds the lock while a condition is true or until it is lost. */
    boolean tryHold(Store store, BooleanSupplier condition) {
        try (Session session = Session.open(store, TTL)) {
            Optional<Ownership> acquired = new Lock(session, "lock").tryLock(MAX_WAIT);
            acquired.ifPresent(ownership -> hold(ownership, condition));
            return acquired.isPresent();
        } catch (UnavailableException | SessionLostException e) {
            return false;
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private void hold(Ownership ownership, BooleanSupplier condition) {
        try (ownership) {
            long from = System.nanoTime();
            Hold hold = null;
            boolean wanted = true;
            for (long now = from; wanted && ownership.isHeld(); now = System.nanoTime()) {
                hold = new Hold(ownership.token(), from, now);
                progress.accept(hold);
                wanted = condition.getAsBoolean();
                LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            }
            if (hold != null) {
                add(hold);
            }
            // An owner that has lost the lock writes too, and its request arrives once the fault has ended.
            Op write = Op.put(
                    GUARDED_PREFIX + ownership.token() + "-" + nextId.incrementAndGet(),
                    Long.toString(ownership.token()));
            var _ = ownership.session().store().txn(Op.when(ownership.guard()).then(write));
        }
    }

    void add(Hold hold) {
        holds.add(hold);
    }

    /** Checks that holds do not overlap, and that the tokens of holds and of guarded writes increase. */
    List<String> violations(List<KeyValue> stored) {
        List<String> found = new ArrayList<>();
        List<Hold> byToken =
                holds.stream().sorted(Comparator.comparingLong(Hold::token)).toList();
        for (int i = 1; i < byToken.size(); i++) {
            Hold previous = byToken.get(i - 1);
            Hold next = byToken.get(i);
            if (next.token() == previous.token() || next.fromNanos() - previous.untilNanos() < 0) {
                found.add(next + " does not follow " + previous);
            }
        }
        List<Long> tokens = stored.stream()
                .filter(entry -> entry.key().toString().startsWith(GUARDED_PREFIX))
                .sorted(Comparator.comparingLong(KeyValue::modRevision))
                .map(entry -> Long.valueOf(entry.value().toString()))
                .toList();
        if (!tokens.equals(tokens.stream().sorted().toList())) {
            found.add("guarded writes were applied with the tokens " + tokens);
        }
        return found;
    }
}
