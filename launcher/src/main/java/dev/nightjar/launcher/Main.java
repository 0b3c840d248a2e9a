/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.launcher.log.LogMarkers;
import dev.nightjar.launcher.log.Logging;
import dev.nightjar.server.config.CommandLine;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerConfig.LogFormat;
import dev.nightjar.server.config.StartRequest;
import dev.nightjar.server.config.Usage;
import dev.nightjar.server.config.Version;
import java.io.IOException;
import java.io.PrintStream;
import java.security.Security;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * The program. Runs on the main thread, which then waits for ever: the process ends by a signal. With
 * {@code store} as the first word it looks at files instead, see {@link StoreCommand}.
 *
 * <p>Exit codes: 0 for help and version, 1 for settings that cannot be used and servers that cannot start, 2 for a
 * command line that cannot be read and an unknown log level, 143 and 130 after SIGTERM and SIGINT.
 */
public final class Main {
    private static final int OK = 0;
    private static final int FAILED = 1;
    private static final int MALFORMED = 2;

    /** How often to look how many file descriptors are open, which takes longer the more there are. */
    private static final int DESCRIPTORS_SECONDS = 30;

    /** Other programs within etcd's. */
    private static final Set<String> PROXIES = Set.of("gateway", "grpc-proxy");

    private final Launcher launcher;
    private final PrintStream out;
    private final PrintStream err;

    Main(Launcher launcher, PrintStream out, PrintStream err) {
        this.launcher = launcher;
        this.out = out;
        this.err = err;
    }

    public static void main(String[] arguments) throws InterruptedException {
        // The JVM's DNS cache (30 s, and 10 s for failures) is too slow for a member that restarts with a new address.
        Security.setProperty("networkaddress.cache.ttl", "0");
        Security.setProperty("networkaddress.cache.negative.ttl", "0");
        Main program = new Main(new NightjarLauncher(), System.out, System.err);
        Logging.takePrintedLines();
        int code = program.run(List.of(arguments), System.getenv());
        if (code >= 0) {
            System.exit(code);
        }
        CountDownLatch never = new CountDownLatch(1);
        ProcessLimits limits = new ProcessLimits();
        while (!never.await(DESCRIPTORS_SECONDS, TimeUnit.SECONDS)) {
            limits.watch();
        }
    }

    /** Does what is asked; returns the exit code, or -1 if a server runs now. */
    int run(List<String> arguments, Map<String, String> environment) {
        if (!arguments.isEmpty() && arguments.getFirst().equals(StoreCommand.NAME)) {
            return new StoreCommand(out, err).run(arguments.subList(1, arguments.size()), environment);
        }
        if (!arguments.isEmpty() && PROXIES.contains(arguments.getFirst())) {
            err.println("nightjar has no " + arguments.getFirst()
                    + ": let clients dial the server itself, or put etcd's own " + arguments.getFirst()
                    + " in front of it");
            return FAILED;
        }
        if (!arguments.isEmpty() && arguments.getFirst().equals(DevClusterCommand.NAME)) {
            return new DevClusterCommand(out, err).run(arguments.subList(1, arguments.size()));
        }
        if (!arguments.isEmpty() && arguments.getFirst().equals(SnapshotCommand.NAME)) {
            return new SnapshotCommand(out, err).run(arguments.subList(1, arguments.size()));
        }
        StartRequest request = CommandLine.read(arguments, environment);
        // Kept out of the switch: one over types makes a class when it is first used, and every start comes this way.
        if (request instanceof StartRequest.Serve serve) {
            return serve(serve, arguments, new ServiceManager(environment));
        }
        return switch ((StartRequest.Answered) request) {
            case StartRequest.Help _ -> {
                err.println(Usage.summary());
                out.print(Usage.flags());
                yield OK;
            }
            case StartRequest.Version _ -> {
                out.print(version());
                yield OK;
            }
            case StartRequest.Malformed malformed -> {
                err.println(malformed.message());
                err.print(Usage.summary());
                yield MALFORMED;
            }
            case StartRequest.Unusable unusable -> {
                logEarly(unusable.notices());
                yield FAILED;
            }
            case StartRequest.Panic panic -> {
                logEarly(panic.notices());
                err.println("panic: " + panic.message());
                yield MALFORMED;
            }
        };
    }

    private int serve(StartRequest.Serve serve, List<String> arguments, ServiceManager manager) {
        if (!startLog(serve.config().log())) {
            return FAILED;
        }
        launcher.prepare(); // not before, as it may log
        serve.notices().forEach(Main::log);
        ServerProcess process = new ServerProcess(
                launcher,
                serve.config(),
                code -> System.exit(ProcessHandle.current().pid() == 1 ? OK : code));
        Signals.install(signal -> {
            manager.tell(ServiceManager.STOPPING);
            process.stop(signal);
        });
        if (!process.start(arguments)) {
            return FAILED;
        }
        manager.tell(ServiceManager.READY);
        ProcessLimits.look();
        return -1;
    }

    /** Logs what is told while the settings of the log itself are not known. */
    private void logEarly(List<StartRequest.Notice> notices) {
        if (!notices.isEmpty()
                && startLog(new ServerConfig.Log(LogLevel.INFO, LogFormat.JSON, List.of("stderr"), null))) {
            notices.forEach(Main::log);
        }
    }

    private boolean startLog(ServerConfig.Log config) {
        try {
            Logging.start(config);
        } catch (IOException e) {
            tellWithout(e);
            return false;
        }
        Logger log = LoggerFactory.getLogger(Main.class);
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> log.atError()
                .addKeyValue("thread", thread.getName())
                .setCause(failure)
                .log("a thread ended by an exception"));
        return true;
    }

    /** Says on standard error, in the usual form, that the log that was asked for cannot be had. */
    private void tellWithout(IOException failure) {
        try {
            Logging.start(new ServerConfig.Log(LogLevel.INFO, LogFormat.JSON, List.of("stderr"), null));
            LoggerFactory.getLogger(Main.class)
                    .atWarn()
                    .addKeyValue("error", failure.getMessage())
                    .log("failed to verify flags");
        } catch (IOException e) {
            err.println("cannot open the log: " + failure.getMessage());
        }
    }

    private static void log(StartRequest.Notice notice) {
        Logger log = LoggerFactory.getLogger(Main.class);
        LoggingEventBuilder line = switch (notice.level()) {
            case DEBUG -> log.atDebug();
            case INFO -> log.atInfo();
            case WARN -> log.atWarn();
            case ERROR -> log.atError();
            case PANIC -> log.atError().addMarker(LogMarkers.PANIC);
            case FATAL -> log.atError().addMarker(LogMarkers.FATAL);
        };
        for (Map.Entry<String, String> field : notice.fields().entrySet()) {
            line = line.addKeyValue(field.getKey(), field.getValue());
        }
        line.log(notice.message());
    }

    /** The machine's kind, as Go calls it. */
    static String architecture() {
        String machine = System.getProperty("os.arch");
        return machine.equals("aarch64") ? "arm64" : machine;
    }

    /** Four lines of the form that callers of etcd parse, and one of our own. The start script prints the same. */
    static String version() {
        String system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        return String.join(
                        "\n",
                        "etcd Version: " + Version.ETCD,
                        "Git SHA: none, this is not an etcd build",
                        "Go Version: none, this is Java",
                        "Go OS/Arch: " + system + "/" + architecture(),
                        "Nightjar Version: " + Version.NIGHTJAR)
                + "\n";
    }
}
