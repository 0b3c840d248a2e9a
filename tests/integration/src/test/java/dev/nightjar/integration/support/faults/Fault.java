/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import com.google.errorprone.annotations.Immutable;
import dev.nightjar.integration.support.driver.Seeds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * A fault that a round injects into one member, usually the leader or a read replica. Faults are injected in
 * declaration order: first those that leave all members healthy, then the {@link Operator} procedures, which start and
 * end with a healthy cluster, and finally the failures, which last until {@link TestedCluster#recover}.
 */
public enum Fault {
    /** Delays each direction independently, so that followers lag by different amounts. */
    PEER_DELAY((cluster, _, random) -> {
        for (int from : cluster.members()) {
            cluster.others(from).forEach(to -> cluster.delay(from, to, Duration.ofMillis(5 + random.nextInt(60))));
        }
        return Set.of();
    }),

    SWAP_MEMBER(procedure(Operator::swap)),
    REPLACE_MEMBER(procedure(Operator::replace)),
    SHRINK_AND_GROW(procedure(Operator::shrinkAndGrow)),
    WIPED_MEMBER(procedure(Operator::restartWiped)),
    FLIPPED_BIT(procedure(Operator::flipBit)),
    QUOTA_EXCEEDED(procedure(Operator::exceedQuota)),

    KILL(failure(TestedCluster::kill)),
    KILL_TWO((cluster, victim, _) -> {
        int second = cluster.others(victim).getFirst();
        cluster.kill(victim);
        cluster.kill(second);
        return Set.of(victim, second);
    }),
    SHUTDOWN(failure(TestedCluster::stop)),
    PAUSE(failure(TestedCluster::pause)),
    ISOLATED(failure(TestedCluster::isolate)),
    CANNOT_RECEIVE(failure((cluster, victim) -> cluster.others(victim).forEach(from -> cluster.cut(from, victim)))),
    CANNOT_SEND(failure((cluster, victim) -> cluster.others(victim).forEach(to -> cluster.cut(victim, to)))),
    /** Partitions two members from each other; the third still reaches both. */
    ONE_LINK_CUT((cluster, victim, _) -> {
        int other = cluster.others(victim).getFirst();
        cluster.cut(victim, other);
        cluster.cut(other, victim);
        return Set.of(victim, other);
    }),
    LOSSY_LINKS(failure((cluster, victim) -> cluster.others(victim).forEach(other -> {
        cluster.dropAndDuplicate(victim, other);
        cluster.dropAndDuplicate(other, victim);
    }))),
    SLOW_DISK((cluster, victim, random) -> {
        cluster.slowDownDisk(victim, Duration.ofMillis(10 + random.nextInt(300)));
        return Set.of(victim);
    }),
    FAILED_SYNC(failure(TestedCluster::failNextSync)),
    FULL_DISK(failure(TestedCluster::fillDisk)),
    /** Declared last because a process cannot be killed while it is blocked on a frozen file system. */
    FROZEN_DISK(failure(TestedCluster::freezeDisk));

    /** Restricts a run to some faults, for example {@code -Dnightjar.faults=PAUSE,FROZEN_DISK}. */
    private static final String PROPERTY = "nightjar.faults";

    @Immutable
    @FunctionalInterface
    private interface Injection {
        Set<Integer> inject(TestedCluster cluster, int victim, RandomGenerator random);
    }

    @Immutable
    @FunctionalInterface
    private interface Action<T> {
        void run(T target, int victim);
    }

    private final Injection injection;

    Fault(Injection injection) {
        this.injection = injection;
    }

    private static Injection procedure(Action<Operator> procedure) {
        return (cluster, victim, random) -> {
            int voter = cluster.replicas().contains(victim) ? cluster.voters().getFirst() : victim;
            procedure.run(new Operator(cluster, random), voter);
            return Set.of();
        };
    }

    private static Injection failure(Action<TestedCluster> failure) {
        return (cluster, victim, _) -> {
            failure.run(cluster, victim);
            return Set.of(victim);
        };
    }

    /** Injects the fault and returns the members that it leaves unhealthy. */
    public Set<Integer> inject(TestedCluster cluster, int victim, RandomGenerator random) {
        return injection.inject(cluster, victim, random);
    }

    /**
     * Returns a round's faults in injection order. Consecutive seeds cycle through all faults; half of the rounds add a
     * random second one.
     */
    static List<Fault> forRound(long seed, Set<Fault> supported) {
        List<String> selected = List.of(System.getProperty(PROPERTY, "").split(",", -1));
        List<Fault> all = supported.stream()
                .filter(fault -> selected.equals(List.of("")) || selected.contains(fault.name()))
                .sorted()
                .toList();
        RandomGenerator random = Seeds.generator(seed, -2);
        List<Fault> faults = new ArrayList<>(List.of(all.get(Math.floorMod(seed, all.size()))));
        if (random.nextBoolean()) {
            faults.add(all.get(random.nextInt(all.size())));
        }
        Collections.sort(faults);
        return faults;
    }
}
