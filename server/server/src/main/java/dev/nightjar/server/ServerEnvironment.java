/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawHandler;
import java.time.InstantSource;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Injection points for event loops, network, disk, client calls and the clock, used by the test kit.
 *
 * @param loops creates the configured number of event loops, which the server then owns
 * @param network decorates the peer network of the given member
 * @param disk the file systems of the Raft log and the store
 * @param interceptor decorates the handler of each client method, given the method's full name
 * @param rootToken a secret that authenticates as {@code root}, whatever its password is; null in production
 * @param clock the wall clock for the times of revisions
 * @param commandLine what {@code /debug/vars} shows; empty in an embedded server, which must not expose its host's arguments
 */
public record ServerEnvironment(
        IntFunction<EventLoops> loops,
        BiFunction<MemberId, PeerNetwork, PeerNetwork> network,
        MemberDisk disk,
        BiFunction<String, RawHandler, RawHandler> interceptor,
        @Nullable String rootToken,
        InstantSource clock,
        List<String> commandLine) {

    /** The production environment. */
    static final ServerEnvironment DEFAULT =
            new ServerEnvironment(EventLoops::create, (self, network) -> network, MemberDisk.REAL);

    /** Creates an environment that does not intercept calls. */
    public ServerEnvironment(
            IntFunction<EventLoops> loops, BiFunction<MemberId, PeerNetwork, PeerNetwork> network, MemberDisk disk) {
        this(loops, network, disk, (_, handler) -> handler, null, InstantSource.system(), List.of());
    }

    ServerEnvironment withCommandLine(List<String> arguments) {
        return new ServerEnvironment(loops, network, disk, interceptor, rootToken, clock, arguments);
    }
}
