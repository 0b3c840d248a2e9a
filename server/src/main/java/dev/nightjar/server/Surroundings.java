/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawHandler;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/**
 * Where a server touches the world, so that somebody can stand in between: see {@code testkit}.
 *
 * @param loops makes the event loops, which the server closes in the end
 * @param network is given the member's id and its way to the others, and returns the way that it is to take
 * @param disk on which its log and its store are
 * @param interceptor is given the full name and the handler of each client method, and returns the handler to use
 */
public record Surroundings(
        Supplier<EventLoops> loops,
        BiFunction<MemberId, PeerNetwork, PeerNetwork> network,
        MemberDisk disk,
        BiFunction<String, RawHandler, RawHandler> interceptor) {
    private static final int MAX_LOOPS = 8;

    /** Nobody stands in between. */
    static final Surroundings REAL = new Surroundings(
            () -> EventLoops.create(Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, MAX_LOOPS)),
            (self, network) -> network,
            MemberDisk.REAL);

    /** Creates surroundings that intercept no calls. */
    public Surroundings(
            Supplier<EventLoops> loops, BiFunction<MemberId, PeerNetwork, PeerNetwork> network, MemberDisk disk) {
        this(loops, network, disk, (_, handler) -> handler);
    }
}
