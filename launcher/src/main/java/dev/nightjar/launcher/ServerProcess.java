/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.launcher.log.LogMarkers;
import dev.nightjar.server.StartFailure;
import dev.nightjar.server.config.CommandLine;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.MemberRemovedException;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The life of one server process, told in etcd's log lines. {@link #start} runs on the main thread, {@link #stop} on
 * the signal thread; the two meet in {@link #running}.
 */
final class ServerProcess {
    private static final Logger LOG = LoggerFactory.getLogger(ServerProcess.class);

    private static final int OK = 0;
    private static final int FAILED = 1;

    private final Launcher launcher;
    private final ServerConfig config;
    private final IntConsumer exit;
    private final AtomicReference<Launcher.@Nullable Running> running = new AtomicReference<>();
    private final AtomicBoolean stopping = new AtomicBoolean();

    /**
     * @param exit ends the process with a code
     */
    ServerProcess(Launcher launcher, ServerConfig config, IntConsumer exit) {
        this.launcher = launcher;
        this.config = config;
        this.exit = exit;
    }

    /** Starts the server; false if that failed, and the reason is logged. */
    boolean start(List<String> arguments) {
        LOG.atInfo()
                .addKeyValue("args", withProgram(CommandLine.redactSecrets(arguments)))
                .log("Running: ");
        boolean initialized = tellDirectory();
        LOG.atInfo()
                .addKeyValue("listen-peer-urls", texts(config.peer().listenUrls()))
                .log("configuring peer listeners");
        LOG.atInfo()
                .addKeyValue("listen-client-urls", texts(config.client().listenUrls()))
                .log("configuring client listeners");
        StartLine.write(LOG.atInfo(), config, initialized);
        try {
            Launcher.Running server = launcher.start(config, new Metrics());
            running.set(server);
            server.onFailure(this::fail);
            tellReady(server);
            return true;
        } catch (Exception e) {
            closing("closing etcd server");
            closing("closed etcd server");
            tellFailure(e);
            return false;
        }
    }

    /**
     * Stops the server and ends the process. A signal before the server is up ends the process at once, which the files
     * must stand at any time anyway; a second signal does nothing.
     */
    void stop(Signals.Stop signal) {
        if (stopping.getAndSet(true)) {
            return;
        }
        LOG.atInfo().addKeyValue("signal", signal.text()).log("received signal; shutting down");
        Launcher.Running server = running.get();
        if (server != null) {
            closing("closing etcd server");
            server.close();
            closing("closed etcd server");
        }
        exit.accept(signal.exitCode());
    }

    /**
     * The server cannot go on: nothing more is acknowledged, and a restart recovers what was; unless the member was
     * removed, which is no failure.
     */
    private void fail(Throwable cause) {
        if (stopping.get()) {
            LOG.atWarn().addKeyValue("error", cause.toString()).log("the server failed as it was being stopped");
            return;
        }
        if (cause instanceof MemberRemovedException) {
            LOG.atWarn().addKeyValue("error", cause.getMessage()).log("server error");
            LOG.warn("data-dir used by this member must be removed");
            exit.accept(OK);
            return;
        }
        LOG.atError().addMarker(LogMarkers.FATAL).setCause(cause).log("the server failed");
        exit.accept(FAILED);
    }

    private void closing(String message) {
        LOG.atInfo()
                .addKeyValue("name", config.member().name())
                .addKeyValue("data-dir", config.member().dataDir())
                .addKeyValue("advertise-peer-urls", texts(config.peer().advertiseUrls()))
                .addKeyValue("advertise-client-urls", texts(config.client().advertiseUrls()))
                .log(message);
    }

    private boolean tellDirectory() {
        Path directory = config.member().dataDir();
        boolean initialized = Identity.isIn(directory);
        LOG.atInfo()
                .addKeyValue("name", config.member().name())
                .addKeyValue("data-dir", directory)
                .addKeyValue("dir-type", initialized ? "member" : "empty")
                .log(initialized ? "server has already been initialized" : "Initialize and start etcd server");
        return initialized;
    }

    private void tellReady(Launcher.Running server) {
        LOG.atInfo()
                .addKeyValue("local-member-id", server.memberId())
                .addKeyValue("initial-advertise-peer-urls", texts(config.peer().advertiseUrls()))
                .addKeyValue("listen-peer-urls", texts(server.peerUrls()))
                .addKeyValue("advertise-client-urls", texts(config.client().advertiseUrls()))
                .addKeyValue("listen-client-urls", texts(server.clientUrls()))
                .addKeyValue("listen-metrics-urls", texts(server.metricsUrls()))
                .log("now serving peer/client/metrics");
        for (ServerUrl url : server.metricsUrls()) {
            LOG.atInfo().addKeyValue("address", url.toString()).log("serving metrics");
        }
        for (ServerUrl url : server.peerUrls()) {
            LOG.atInfo().addKeyValue("address", url.address()).log("serving peer traffic");
        }
        tellServing(server.httpUrls(), "http");
        tellServing(server.clientUrls(), server.httpUrls().isEmpty() ? "grpc+http" : "grpc");
    }

    private static void tellServing(List<ServerUrl> urls, String traffic) {
        for (ServerUrl url : urls) {
            LOG.info("ready to serve client requests");
            LOG.atInfo()
                    .addKeyValue("traffic", traffic)
                    .addKeyValue("address", url.address())
                    .log(
                            url.scheme().secure()
                                    ? "serving client traffic securely"
                                    : "serving client traffic insecurely; this is strongly discouraged!");
        }
    }

    private void tellFailure(Exception failure) {
        String message = String.valueOf(failure.getMessage());
        if (!message.contains("--initial-cluster ") && !message.contains("--initial-cluster=")) {
            var line = LOG.atError().addMarker(LogMarkers.FATAL);
            // What is expected to go wrong is told in a sentence; only what is not needs the place in the code.
            boolean expected = failure instanceof StartFailure
                    || failure instanceof ConfigException
                    || failure instanceof ListenException;
            (expected ? line.addKeyValue("error", message) : line.setCause(failure)).log("the server cannot start");
            return;
        }
        LOG.atWarn().addKeyValue("error", message).log("failed to start");
        InitialCluster alone = config.cluster().initial();
        if (alone.members().size() == 1) {
            LOG.warn("forgot to set --initial-cluster?");
        }
        if (ServerUrl.join(config.peer().advertiseUrls()).equals("http://localhost:2380")) {
            LOG.warn("forgot to set --initial-advertise-peer-urls?");
        }
    }

    private static List<String> withProgram(List<String> arguments) {
        return Stream.concat(Stream.of("nightjar"), arguments.stream()).toList();
    }

    private static List<String> texts(List<ServerUrl> urls) {
        return ServerUrl.texts(urls);
    }
}
