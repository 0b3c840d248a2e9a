/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static dev.nightjar.config.ServerUrl.toStrings;

import dev.nightjar.bootstrap.datadir.EtcdImport;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.CommandLine;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.Version;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.launcher.logging.Logging;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;

/**
 * Starts and stops the server of this process, and logs its lifecycle with etcd's messages. {@link #start} runs on the
 * main thread and {@link #stop} on a signal thread.
 */
final class ServerProcess {
    private static final Logger LOG = LoggerFactory.getLogger(ServerProcess.class);

    /** Starts the server. Tests substitute a stub. */
    @FunctionalInterface
    interface Launcher {
        /** Starts background initialization that does not need the configuration; does not block. */
        default void prepare() {}

        /** Returns once the server is serving. An exception's message is shown to the operator. */
        RunningServer start(ServerConfig config) throws Exception;
    }

    /**
     * A started server. The URLs have the ports that were actually bound.
     *
     * @param httpUrls the HTTP-only client listeners; empty if {@code clientUrls} serve both gRPC and HTTP
     * @param stopped completes with the reason if the server stops by itself
     * @param close stops the server and returns once its files are synced and its ports are released; false if
     *     changes are missing from the backup
     */
    record RunningServer(
            String memberId,
            List<ServerUrl> clientUrls,
            List<ServerUrl> httpUrls,
            List<ServerUrl> metricsUrls,
            List<ServerUrl> peerUrls,
            CompletionStage<Throwable> stopped,
            BooleanSupplier close) {}

    /** Starts a real server. */
    static final class NightjarLauncher implements Launcher {
        private final List<String> arguments;

        /** @param arguments of the process */
        NightjarLauncher(List<String> arguments) {
            this.arguments = arguments;
        }

        @Override
        public void prepare() {
            NightjarServer.preload();
        }

        @Override
        public RunningServer start(ServerConfig config) throws StartupException {
            DevCluster.startForTrainingIfRequested();
            NightjarServer server = NightjarServer.start(
                    config,
                    Logging.auditOpener(config.log().rotation()),
                    withProgramName(CommandLine.redactSecrets(arguments)));
            checkTemporaryDirectory(config);
            return new RunningServer(
                    server.memberId(),
                    server.clientUrls(),
                    server.httpUrls(),
                    server.metricsUrls(),
                    server.peerUrls(),
                    server.stopped(),
                    () -> {
                        server.close();
                        return !server.isBackupIncomplete();
                    });
        }

        private static void checkTemporaryDirectory(ServerConfig config) {
            Path directory = Path.of(System.getProperty("java.io.tmpdir"));
            if (System.getProperty("os.name").equals("Linux")
                    && EventLoops.isNativeAccessEnabled()
                    && !EventLoops.canUseEpoll()) {
                LOG.atWarn()
                        .addKeyValue("temporary-directory", directory)
                        .log("cannot load native libraries; using Java's sockets and TLS");
            }
            if (config.http().debugEndpoints() && !Files.isWritable(directory)) {
                LOG.atWarn()
                        .addKeyValue("temporary-directory", directory)
                        .log("/debug/pprof/profile needs a writable temporary directory");
            }
        }
    }

    private final Launcher launcher;
    private final ServerConfig config;
    private final boolean terminal;

    /** Logs the lines that repeat the configuration in etcd's wording. On a terminal they are replaced by a summary. */
    private final Logger details;

    private final IntConsumer exit;
    private final Consumer<Signals.StopSignal> exitBySignal;
    private final AtomicReference<@Nullable RunningServer> running = new AtomicReference<>();
    private final AtomicBoolean stopping = new AtomicBoolean();

    ServerProcess(Launcher launcher, ServerConfig config, IntConsumer exit, Consumer<Signals.StopSignal> exitBySignal) {
        this.launcher = launcher;
        this.config = config;
        terminal = Logging.formatOf(config.log()) == ServerConfig.LogFormat.TERMINAL;
        details = terminal && config.log().level() != LogLevel.DEBUG ? NOPLogger.NOP_LOGGER : LOG;
        this.exit = exit;
        this.exitBySignal = exitBySignal;
    }

    /** Starts the server. Logs the reason and returns false if that fails. */
    boolean start(List<String> arguments) {
        details.atInfo()
                .addKeyValue("args", withProgramName(CommandLine.redactSecrets(arguments)))
                .log("Running: ");
        boolean initialized = logDataDirectory();
        details.atInfo()
                .addKeyValue("listen-peer-urls", toStrings(config.peer().listenUrls()))
                .log("configuring peer listeners");
        details.atInfo()
                .addKeyValue("listen-client-urls", toStrings(config.client().listenUrls()))
                .log("configuring client listeners");
        StartupConfigLog.write(details.atInfo(), config, initialized);
        if (terminal) {
            LOG.info(
                    "starting Nightjar {} with {} in {}",
                    Version.NIGHTJAR,
                    initialized ? "existing data" : "new data",
                    config.member().dataDir().toAbsolutePath());
            if (config.standby() != null) {
                LOG.info(
                        "--standby-of is {}; a standby is read-only until it is promoted",
                        config.standby().source());
            }
        }
        try {
            RunningServer server = launcher.start(config);
            running.set(server);
            var _ = server.stopped().thenAccept(this::onServerStopped);
            logReady(server);
            return true;
        } catch (Exception e) {
            logShutdown("closing etcd server");
            logShutdown("closed etcd server");
            logStartFailure(e);
            return false;
        }
    }

    /**
     * Stops the server and exits. A signal during startup exits immediately, which is safe because the files must
     * survive a crash at any point. Further signals are ignored.
     */
    void stop(Signals.StopSignal signal) {
        if (stopping.getAndSet(true)) {
            return;
        }
        LOG.atInfo().addKeyValue("signal", signal.text()).log("received signal; shutting down");
        RunningServer server = running.get();
        if (server != null) {
            logShutdown("closing etcd server");
            boolean complete = server.close().getAsBoolean();
            logShutdown("closed etcd server");
            if (terminal) {
                LOG.info("stopped");
            }
            if (!complete) {
                exit.accept(Main.EXIT_FAILURE);
                return;
            }
        }
        exitBySignal.accept(signal);
    }

    /**
     * Exits because the server has stopped by itself; a restart recovers all acknowledged writes. Removal from the
     * cluster is a normal exit.
     */
    private void onServerStopped(Throwable cause) {
        if (stopping.get()) {
            LOG.atWarn().addKeyValue("error", cause.toString()).log("the server failed during shutdown");
            return;
        }
        if (cause instanceof MemberRemovedException) {
            LOG.atWarn().addKeyValue("error", cause.getMessage()).log("server error");
            if (!config.cluster().isAuto()) {
                LOG.warn("data-dir used by this member must be removed");
            }
            exit.accept(Main.EXIT_OK);
            return;
        }
        LOG.atError().addMarker(Logging.FATAL).setCause(cause).log("the server failed");
        exit.accept(Main.EXIT_FAILURE);
    }

    private void logShutdown(String message) {
        details.atInfo()
                .addKeyValue("name", config.member().name())
                .addKeyValue("data-dir", config.member().dataDir())
                .addKeyValue("advertise-peer-urls", toStrings(config.peer().advertiseUrls()))
                .addKeyValue("advertise-client-urls", toStrings(config.client().advertiseUrls()))
                .log(message);
    }

    private boolean logDataDirectory() {
        Path directory = config.member().dataDir();
        boolean initialized = Identity.existsIn(directory);
        details.atInfo()
                .addKeyValue("name", config.member().name())
                .addKeyValue("data-dir", directory)
                .addKeyValue("dir-type", initialized ? "member" : "empty")
                .log(initialized ? "server has already been initialized" : "Initialize and start etcd server");
        return initialized;
    }

    private void logReady(RunningServer server) {
        // Scripts connect as soon as they see this line, so it is logged only once the client ports are open.
        details.atInfo()
                .addKeyValue("local-member-id", server.memberId())
                .log("published local member to cluster through raft");
        details.atInfo()
                .addKeyValue("local-member-id", server.memberId())
                .addKeyValue(
                        "initial-advertise-peer-urls", toStrings(config.peer().advertiseUrls()))
                .addKeyValue("listen-peer-urls", toStrings(server.peerUrls()))
                .addKeyValue("advertise-client-urls", toStrings(config.client().advertiseUrls()))
                .addKeyValue("listen-client-urls", toStrings(server.clientUrls()))
                .addKeyValue("listen-metrics-urls", toStrings(server.metricsUrls()))
                .log("now serving peer/client/metrics");
        for (ServerUrl url : server.metricsUrls()) {
            details.atInfo().addKeyValue("address", url.toString()).log("serving metrics");
        }
        for (ServerUrl url : server.peerUrls()) {
            details.atInfo().addKeyValue("address", url.address()).log("serving peer traffic");
        }
        logServing(server.httpUrls(), "http");
        logServing(server.clientUrls(), server.httpUrls().isEmpty() ? "grpc+http" : "grpc");
        String console = ConsoleUrl.of(config, server.clientUrls(), server.httpUrls());
        if (terminal) {
            LOG.info("ready to serve client requests on {}", ServerUrl.join(server.clientUrls()));
        }
        if (console != null) {
            LOG.atInfo().addKeyValue("url", console).log("serving the console");
        }
    }

    private void logServing(List<ServerUrl> urls, String traffic) {
        for (ServerUrl url : urls) {
            details.info("ready to serve client requests");
            details.atInfo()
                    .addKeyValue("traffic", traffic)
                    .addKeyValue("address", url.address())
                    .log(
                            url.scheme().isSecure()
                                    ? "serving client traffic securely"
                                    : "serving client traffic insecurely; this is strongly discouraged!");
        }
    }

    private void logStartFailure(Exception failure) {
        String message = failure instanceof InvalidPathException invalid
                ? ProcessInput.describe(invalid)
                : FileErrors.withAdvice(String.valueOf(failure.getMessage()));
        boolean namesFlag = message.contains("--initial-cluster ") || message.contains("--initial-cluster=");
        if (!namesFlag || failure.getCause() instanceof UnusableFilesException) {
            // Bitnami's entry point responds to "fatal" by deleting the data, which etcd can still use.
            var line = EtcdImport.isPending(config.member().dataDir())
                    ? LOG.atError()
                    : LOG.atError().addMarker(Logging.FATAL);
            // Only unexpected failures are logged with a stack trace.
            boolean expected = failure instanceof StartupException
                    || failure instanceof ConfigException
                    || failure instanceof ListenException
                    || failure instanceof InvalidPathException;
            (expected ? line.addKeyValue("error", message) : line.setCause(failure)).log("the server cannot start");
            return;
        }
        LOG.atWarn().addKeyValue("error", message).log("failed to start");
        InitialCluster initialCluster = config.cluster().initial();
        if (initialCluster.members().size() == 1) {
            LOG.warn("forgot to set --initial-cluster?");
        }
        if (ServerUrl.join(config.peer().advertiseUrls()).equals("http://localhost:2380")) {
            LOG.warn("forgot to set --initial-advertise-peer-urls?");
        }
    }

    private static List<String> withProgramName(List<String> arguments) {
        return Stream.concat(Stream.of("nightjar"), arguments.stream()).toList();
    }
}
