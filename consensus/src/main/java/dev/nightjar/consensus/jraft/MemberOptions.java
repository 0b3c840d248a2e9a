/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.option.NodeOptions;
import com.google.protobuf.Message;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.Transport;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * The engine's options with the member's transport in tow: the engine creates its client from a process-wide factory.
 */
final class MemberOptions extends NodeOptions {
    private final Transport transport;
    private final LogEnds logEnds = new LogEnds();
    private final CommitNotifier commitNews;
    private final HeartbeatMonitor heartbeats;
    private final LogObserver observer;
    private final LongSupplier nanoClock;
    private Predicate<Message> sendFilter = _ -> true;
    private BooleanSupplier closed = () -> false;
    private final SendWindow sendWindow;

    MemberOptions(ConsensusConfig config, Transport transport, CommitNotifier commitNews) {
        observer = config.environment().logObserver();
        nanoClock = config.environment().nanoClock();
        heartbeats = new HeartbeatMonitor(config.timing().heartbeat().toNanos(), nanoClock, observer);
        sendWindow =
                new SendWindow(config.limits().backlogBytes(), config.timing().election());
        setRaftOptions(sendWindow);
        this.transport = transport;
        this.commitNews = commitNews;
    }

    /** Sets which requests may be sent; the others fail as if the peer were unreachable. */
    void setSendFilter(Predicate<Message> filter) {
        sendFilter = filter;
    }

    Predicate<Message> sendFilter() {
        return sendFilter;
    }

    /** Sets how to tell that the member's threads are gone; responses are dropped from then on. */
    void setClosed(BooleanSupplier closed) {
        this.closed = closed;
    }

    BooleanSupplier closed() {
        return closed;
    }

    LongSupplier nanoClock() {
        return nanoClock;
    }

    LogObserver observer() {
        return observer;
    }

    SendWindow sendWindow() {
        return sendWindow;
    }

    HeartbeatMonitor heartbeats() {
        return heartbeats;
    }

    CommitNotifier commitNews() {
        return commitNews;
    }

    LogEnds logEnds() {
        return logEnds;
    }

    Transport transport() {
        return transport;
    }
}
