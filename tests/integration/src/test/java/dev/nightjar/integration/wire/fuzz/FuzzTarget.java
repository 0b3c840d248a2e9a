/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import java.util.List;

/** Converts fuzzer inputs into traffic for one protocol. Not thread-safe. */
interface FuzzTarget {
    /**
     * The work that an input legitimately causes, from which {@link CostOracle} derives its limits.
     *
     * @param bytes request bytes after decompression, plus response bytes
     * @param requests upper bound of the number of requests in the input
     */
    record Traffic(long bytes, int requests) {}

    /** Returns the initial corpus. Does not require a running server. */
    List<byte[]> seeds();

    /** Fails unless a valid request is served. Guards against a broken target that exercises only error paths. */
    void checkValidRequest() throws Exception;

    /**
     * Performs the setup for an input, which is excluded from its cost.
     *
     * @param reset whether to discard the state left by earlier inputs
     */
    void prepare(boolean reset) throws Exception;

    /** Runs one input until the process is idle again; throws if it caused an unexpected error. */
    Traffic run(byte[] input) throws Exception;

    /** Stops servers and deletes their files. */
    void close();

    static FuzzTarget named(String name) {
        return switch (name) {
            case "grpc" -> new GrpcTarget();
            case "json" -> new JsonTarget();
            case "websocket" -> new WebSocketTarget();
            case "peer" -> new PeerTarget();
            default -> new PlantedTarget(PlantedTarget.Fault.valueOf(name));
        };
    }
}
