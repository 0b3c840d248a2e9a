/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Simulates a leader whose entries are applied late, and which is occasionally killed, deposed or fails to transfer
 * leadership. No lease expires within its TTL of an acknowledged request. Without stalls, none expires much later
 * either.
 */
@Tag("full")
class LeaseTimeTest {
    private static final int SEEDS = 30;
    private static final int STEPS = 600;
    private static final int IDS = 20;

    /** How late a lease may expire: one simulation step and one timer wheel slot, plus more per leader change. */
    private static final long LATE_MILLIS = 1000;

    private static final long LATE_PER_CHANGE_MILLIS = 1800;

    @TempDir
    Path directory;

    @Test
    void no_lease_expires_early_or_much_too_late() throws IOException {
        simulate(false);
    }

    @Test
    void no_lease_expires_early_when_entries_are_applied_late() throws IOException {
        simulate(true);
    }

    private void simulate(boolean stalls) throws IOException {
        int expired = 0;
        for (long seed = 0; seed < SEEDS; seed++) {
            try {
                expired += new Simulation(seed, Files.createDirectory(directory.resolve("s" + seed)), stalls).run();
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
        assertThat(expired).isGreaterThan(SEEDS * IDS);
    }

    /** The earliest allowed expiry of a lease, and the number of leader changes before it was acknowledged. */
    private record Promise(long untilMillis, int changes) {}

    private static final class Simulation {
        private final SplittableRandom random;
        private final Path path;
        private final boolean stalls;
        private final Map<Long, Promise> promises = new HashMap<>();

        /** Entries that are appended but not applied. */
        private final ArrayDeque<Runnable> log = new ArrayDeque<>();

        private TestStateMachine state;
        private long nowMillis;
        private long stalledUntilMillis;
        private long term = 1;
        private int changes;
        private int expired;

        Simulation(long seed, Path path, boolean stalls) throws IOException {
            this.random = new SplittableRandom(seed);
            this.path = path;
            this.stalls = stalls;
            this.state = new TestStateMachine(path);
        }

        int run() throws IOException {
            lead();
            for (int step = 0; step < STEPS; step++) {
                nowMillis += random.nextInt(400);
                long id = 1 + random.nextLong(IDS);
                switch (random.nextInt(10)) {
                    case 0, 1 -> grant(id);
                    case 2, 3, 4 -> renew(id);
                    case 5 -> { // a second renewal soon after, which may be served from memory
                        renew(id);
                        apply();
                        nowMillis += random.nextInt(300);
                        renew(id);
                    }
                    case 6 -> fault(id);
                    default -> {}
                }
                apply();
                tick();
            }
            state.close();
            return expired;
        }

        private void lead() {
            long origin = random.nextLong();
            state.lessor.promote(term, () -> origin + TimeUnit.MILLISECONDS.toNanos(nowMillis));
        }

        private void fault(long id) throws IOException {
            switch (random.nextInt(8)) {
                case 0 -> { // the successor has only some of the entries in flight
                    for (int kept = random.nextInt(log.size() + 1); kept > 0; kept--) {
                        log.remove().run();
                    }
                    log.clear();
                    state.close();
                    state = new TestStateMachine(path);
                    term++;
                    changes++;
                    lead();
                }
                case 1 -> { // a failed transfer: the term and its entries stay
                    state.lessor.demote();
                    changes++;
                    lead();
                }
                case 2, 3 -> revoke(id);
                case 4 -> stalledUntilMillis = stalls ? nowMillis + random.nextInt(15_000) : 0;
                default -> {}
            }
        }

        /** Applies the log. At the end of a stall the ticker runs between any two entries. */
        private void apply() {
            while (nowMillis >= stalledUntilMillis && !log.isEmpty()) {
                log.remove().run();
                expire();
            }
        }

        private void grant(long id) {
            long sentMillis = nowMillis;
            LeaseCommand command = new LeaseCommand(id, 2 + random.nextLong(8), state.lessor.timestamp(term));
            log.add(() -> {
                if (state.apply(CommandType.LEASE_GRANT, command) instanceof Result.Leased) {
                    promise(id, sentMillis, command.ttlSeconds());
                }
            });
        }

        private void revoke(long id) {
            log.add(() -> {
                var _ = state.apply(
                        CommandType.LEASE_REVOKE,
                        LeaseRevokeRequest.newBuilder().setID(id).build());
                promises.remove(id);
            });
        }

        private void renew(long id) {
            long sentMillis = nowMillis;
            Lease lease = state.lessor.find(id);
            boolean atLeader = random.nextInt(3) > 0;
            if (atLeader && lease != null && state.lessor.extend(lease)) {
                promise(id, sentMillis, lease.ttlSeconds());
                return;
            }
            LeaseRenewals renewals = new LeaseRenewals(new long[] {id}, state.lessor.timestamp(term));
            log.add(() -> {
                long ttlSeconds = ((Result.Renewed) state.apply(renewals)).ttlSeconds()[0];
                if (ttlSeconds > 0) {
                    promise(id, sentMillis, ttlSeconds);
                }
            });
        }

        private void promise(long id, long sentMillis, long ttlSeconds) {
            promises.merge(
                    id,
                    new Promise(sentMillis + 1000 * ttlSeconds, changes),
                    (old, next) -> new Promise(Math.max(old.untilMillis(), next.untilMillis()), old.changes()));
        }

        private void tick() {
            if (state.lessor.isTimestampDue()) {
                LeaseCommand command = new LeaseCommand(0, 0, state.lessor.timestamp(term));
                log.add(() -> {
                    var _ = state.apply(CommandType.LEASE_CLOCK, command);
                });
            }
            expire();
            apply();
        }

        private void expire() {
            for (Lessor.Expiry expiry : state.lessor.takeExpired(Integer.MAX_VALUE)) {
                log.add(() -> applyExpiry(expiry));
            }
        }

        private void applyExpiry(Lessor.Expiry expiry) {
            long id = expiry.lease().id();
            LeaseCommand command = new LeaseCommand(id, 0, expiry.recordedMillis());
            if (state.apply(CommandType.LEASE_EXPIRE, command) instanceof Result.Failed) {
                state.lessor.requeue(expiry.lease());
                return;
            }
            expired++;
            Promise promise = Objects.requireNonNull(promises.remove(id));
            assertThat(nowMillis).as("lease %d", id).isGreaterThan(promise.untilMillis());
            if (!stalls) {
                long late = LATE_MILLIS + (changes - promise.changes()) * LATE_PER_CHANGE_MILLIS;
                assertThat(nowMillis).as("lease %d", id).isLessThanOrEqualTo(promise.untilMillis() + late);
            }
        }
    }
}
