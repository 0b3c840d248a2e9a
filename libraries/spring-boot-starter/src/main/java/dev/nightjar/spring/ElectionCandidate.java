/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.WatchListener;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import java.lang.management.ManagementFactory;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.SmartLifecycle;

/**
 * Takes part in a {@link LeaderElection} while the application runs, and publishes a {@link LeaderElectedEvent} and a
 * {@link LeaderRevokedEvent} for each term. The starter provides this bean if {@code nightjar.election.name} is set.
 * Thread-safe.
 *
 * <p>This election is independent of the one in which the members choose their Raft leader.
 */
public final class ElectionCandidate implements SmartLifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(ElectionCandidate.class);

    private final LeaderElection election;
    private final ApplicationEventPublisher events;
    private volatile WatchListener.@Nullable Registration registration;
    private volatile @Nullable Leadership term;

    ElectionCandidate(LeaderElection election, ApplicationEventPublisher events) {
        this.election = election;
        this.events = events;
    }

    /**
     * Returns the current term, with its fencing token, or an empty optional if this instance is not the leader. Sends
     * no request. The process may be paused right afterwards, so protect writes with the term's token or guard.
     */
    public Optional<Leadership> leadership() {
        return Optional.ofNullable(term).filter(Leadership::isHeld);
    }

    /** Joins the election in the background, with {@code pid@host} as the value. */
    @Override
    public void start() {
        registration = election.join(ManagementFactory.getRuntimeMXBean().getName(), new LeaderElection.Listener() {
            @Override
            public void onElected(Leadership leadership) {
                term = leadership;
                LOG.info("this instance is the leader, with the fencing token {}", leadership.token());
                events.publishEvent(new LeaderElectedEvent(leadership));
            }

            @Override
            public void onRevoked() {
                long token = Objects.requireNonNull(term).token();
                term = null;
                LOG.info("this instance is no longer the leader");
                events.publishEvent(new LeaderRevokedEvent(token));
            }
        });
    }

    /** Leaves the election, so that the next candidate leads at once. */
    @Override
    public void stop() {
        WatchListener.Registration joined = registration;
        registration = null;
        if (joined != null) {
            joined.close();
        }
    }

    @Override
    public boolean isRunning() {
        return registration != null;
    }

    /** Stops after the web server and the task schedulers, whose running work may rely on the leadership. */
    @Override
    public int getPhase() {
        return 0;
    }
}
