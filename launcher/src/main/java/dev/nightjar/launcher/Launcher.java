/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.metrics.Metrics;
import java.util.List;
import java.util.function.Consumer;

/** Starts a server in this process. */
@FunctionalInterface
interface Launcher {

    /** Begins what can be done before the server is started; returns at once. */
    default void prepare() {}

    /**
     * Returns once the server serves.
     *
     * @throws Exception if it cannot; the message is the sentence for the operator
     */
    Running start(ServerConfig config, Metrics metrics) throws Exception;

    /** A server that serves. */
    interface Running {

        /** This member's id in its text form. */
        String memberId();

        /** Where it listens for clients, with the ports that it really has. */
        List<ServerUrl> clientUrls();

        /** Where it listens for clients that speak HTTP alone; empty if that is with the others. */
        default List<ServerUrl> httpUrls() {
            return List.of();
        }

        /** Where it listens for those who ask for metrics and health alone. */
        default List<ServerUrl> metricsUrls() {
            return List.of();
        }

        /** Where it listens for members, with the ports that it really has. */
        List<ServerUrl> peerUrls();

        /** Calls back with the reason when the server cannot go on by itself: the process has to end. */
        void onFailure(Consumer<Throwable> then);

        /** Stops it; returns when all is on disk and every port is free. */
        void close();
    }
}
