/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fuzz;

import java.util.List;

/** Turns the fuzzer's inputs into traffic for one protocol. Used by one thread. */
interface FuzzTarget {
    /**
     * The work that an input legitimately causes, from which {@link CostOracle} derives its limits.
     *
     * @param bytes request bytes after decompression, plus response bytes
     * @param requests upper bound of the number of requests in the input
     */
    record Traffic(long bytes, int requests) {}

    /** The initial corpus. Needs no server. */
    List<byte[]> seeds();

    /** Fails unless a valid request is served, so that a target cannot go on fuzzing an error path unnoticed. */
    void checkValidRequest() throws Exception;

    /**
     * Does the work before an input that is not part of its cost.
     *
     * @param reset whether to discard the state that earlier inputs have left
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
