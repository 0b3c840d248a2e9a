/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A leader with leases over a long time, in which it is killed now and then: no lease ends before its time, counted
 * from the last renewal that was answered, and none lasts much longer. Some clients talk to a member that follows.
 */
@Tag("full")
class LeaseTimeTest {
    private static final int SEEDS = 100;
    private static final int STEPS = 600;

    /** What a lease may last too long: until the next look, and after each kill for what the log had not heard of. */
    private static final long LATE_MILLIS = 1000;

    private static final long LATE_AFTER_KILL_MILLIS = 1800;

    /** And for what came from a member that does not know the time. */
    private static final long LATE_BY_OTHERS_MILLIS = 1000;

    @TempDir
    Path directory;

    /** Milliseconds for which somebody has led. */
    private long led;

    /** What a monotonic clock shows; another one after each start. */
    private long nanoTime;

    private final Map<Long, Promise> promises = new HashMap<>();

    /**
     * Until when a lease was promised to last, how many kills there were before it was made, and how much longer it may
     * last for the way on which that was said.
     */
    private record Promise(long until, int kills, long late) {}

    @Test
    void no_lease_ends_early_or_lasts_much_longer() throws IOException {
        for (long seed = 0; seed < SEEDS; seed++) {
            try {
                run(new SplittableRandom(seed), directory.resolve("s" + seed));
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
    }

    private void run(SplittableRandom random, Path path) throws IOException {
        promises.clear();
        led = 0;
        int kills = 0;
        AppliedStore state = open(random, path);
        for (int step = 0; step < STEPS; step++) {
            pass(random.nextInt(400));
            switch (random.nextInt(10)) {
                case 0, 1 -> grant(state, random, kills);
                case 2, 3, 4, 5 -> renew(state, random);
                case 6 -> {
                    if (random.nextInt(10) == 0) {
                        state.close();
                        state = open(random, path);
                        kills++;
                    }
                }
                default -> {}
            }
            tick(state, random, kills);
        }
        state.close();
    }

    private AppliedStore open(SplittableRandom random, Path path) throws IOException {
        AppliedStore state = new AppliedStore(Files.createDirectories(path));
        nanoTime = random.nextLong();
        state.lessor.lead(nanoTime);
        return state;
    }

    private void pass(long millis) {
        led += millis;
        nanoTime += TimeUnit.MILLISECONDS.toNanos(millis);
    }

    private void grant(AppliedStore state, SplittableRandom random, int kills) {
        long id = 1 + random.nextLong(20);
        long ttl = 2 + random.nextLong(8);
        boolean byOthers = random.nextInt(3) == 0;
        LeaseCommand command = new LeaseCommand(id, ttl, byOthers ? Lessor.NO_TIME : state.lessor.timeForLog(nanoTime));
        if (state.apply(CommandType.LEASE_GRANT, command) instanceof Result.Leased) {
            promises.put(id, new Promise(led + 1000 * ttl, kills, byOthers ? LATE_BY_OTHERS_MILLIS : 0));
        }
    }

    private void renew(AppliedStore state, SplittableRandom random) {
        Lessor lessor = state.lessor;
        Lease lease = lessor.find(1 + random.nextLong(20));
        if (lease == null) {
            return;
        }
        int before = Objects.requireNonNull(promises.get(lease.id())).kills;
        if (random.nextInt(3) == 0) {
            var _ = state.apply(new LeaseRenewals(new long[] {lease.id()}, Lessor.NO_TIME));
            promises.put(lease.id(), new Promise(led + 1000 * lease.ttlSeconds(), before, LATE_BY_OTHERS_MILLIS));
            return;
        }
        boolean renewed = switch (lessor.renew(lease, nanoTime)) {
            case DONE -> true;
            case TO_RECORD -> {
                LeaseRenewals renewals = new LeaseRenewals(new long[] {lease.id()}, lessor.timeForLog(nanoTime));
                yield state.apply(renewals) instanceof Result.Leased && lessor.find(lease.id()) == lease;
            }
            case OVER -> false;
        };
        if (renewed) {
            promises.put(lease.id(), new Promise(led + 1000 * lease.ttlSeconds(), before, LATE_BY_OTHERS_MILLIS));
        }
    }

    private void tick(AppliedStore state, SplittableRandom random, int kills) {
        Lessor lessor = state.lessor;
        lessor.rest(nanoTime);
        if (lessor.isClockDue(nanoTime)) {
            var _ = state.apply(CommandType.LEASE_CLOCK, new LeaseCommand(0, 0, lessor.millis(nanoTime)));
        }
        List<Lease> expired = new ArrayList<>();
        var _ = lessor.takeExpired(nanoTime, Integer.MAX_VALUE, expired);
        for (Lease lease : expired) {
            Promise promise = Objects.requireNonNull(promises.get(lease.id()));
            long late = LATE_MILLIS + promise.late + (kills - promise.kills) * LATE_AFTER_KILL_MILLIS;
            assertThat(led).as("lease %d", lease.id()).isBetween(promise.until, promise.until + late);
            if (random.nextInt(5) == 0) {
                lessor.expireAgain(lease); // the log did not take it
                promises.put(lease.id(), new Promise(promise.until, promise.kills - 1, promise.late));
            } else {
                LeaseCommand command = new LeaseCommand(lease.id(), 0, lease.recordedMillis());
                assertThat(state.apply(CommandType.LEASE_EXPIRE, command)).isInstanceOf(Result.Leased.class);
                promises.remove(lease.id());
            }
        }
    }
}
