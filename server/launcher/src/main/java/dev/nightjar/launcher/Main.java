/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.cli.Platform;
import dev.nightjar.cli.Suggestions;
import dev.nightjar.cli.Terminal;
import dev.nightjar.config.CommandLine;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerConfig.LogFormat;
import dev.nightjar.config.StartRequest;
import dev.nightjar.config.Version;
import dev.nightjar.fs.LockFile;
import dev.nightjar.launcher.logging.Logging;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.security.Security;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * The entry point of the {@code nightjar} command. Runs a subcommand, or starts a server and waits until a signal ends
 * the process.
 *
 * <p>The exit codes follow etcd: 0 for help and version, 1 for an invalid configuration or a failed start, 2 for a
 * malformed command line or an unknown log level. For SIGTERM and SIGINT, see {@link Signals#exit}.
 */
public final class Main {
    static final int EXIT_OK = 0;
    static final int EXIT_FAILURE = 1;
    static final int EXIT_USAGE = 2;

    /** Returned instead of an exit code while a server is running. */
    static final int KEEP_RUNNING = -1;

    /** The check is infrequent because its cost grows with the number of open descriptors. */
    private static final int DESCRIPTOR_CHECK_INTERVAL_SECONDS = 30;

    /** The commands that run parts of the server, whose routine messages are not logged. */
    private static final List<String> OFFLINE_COMMANDS = List.of("backup", "snapshot", "store");

    private final ServerProcess.Launcher launcher;
    private final PrintStream out;
    private final PrintStream err;

    Main(ServerProcess.Launcher launcher, PrintStream out, PrintStream err) {
        this.launcher = launcher;
        this.out = out;
        this.err = err;
    }

    public static void main(String[] arguments) throws InterruptedException {
        Logging.flushOnExit();
        if (!isSubcommand(List.of(arguments))) {
            Signals.install(Signals::exit); // until there is a server to stop
        }
        // The JVM's DNS cache (30 s, and 10 s for failures) is too slow for a member that restarts with a new address.
        Security.setProperty("networkaddress.cache.ttl", "0");
        Security.setProperty("networkaddress.cache.negative.ttl", "0");
        Locale.setDefault(Locale.ROOT);
        System.setOut(new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8));
        System.setErr(Terminal.standardError());
        LockFile.assumeDedicatedProcess();
        configureJdkTls();
        configureS3();
        Main main = new Main(new ServerProcess.NightjarLauncher(List.of(arguments)), System.out, System.err);
        Logging.redirectStandardStreams();
        int code = main.runProcess(List.of(arguments));
        if (code != KEEP_RUNNING) {
            System.exit(code);
        }
        ProcessLimits limits = new ProcessLimits();
        CountDownLatch forever = new CountDownLatch(1); // a signal handler ends the process
        while (!forever.await(DESCRIPTOR_CHECK_INTERVAL_SECONDS, TimeUnit.SECONDS)) {
            limits.checkDescriptorUsage();
        }
    }

    /** Makes the JDK's TLS provider treat clients as Go does. These settings exist only as system properties. */
    private static void configureJdkTls() {
        Properties properties = System.getProperties();
        // The JDK aborts the handshake if the requested name has an underscore. No certificate is selected by name.
        properties.putIfAbsent("jdk.tls.server.disableExtensions", "server_name");
        // The default is 8. A handshake message remains limited to 32 KiB.
        properties.putIfAbsent("jdk.tls.maxCertificateChainLength", "100");
    }

    /** Sets the S3 options that the JDK and the SDK's credential providers read only from system properties. */
    private static void configureS3() {
        Properties properties = System.getProperties();
        properties.putIfAbsent(
                "software.amazon.awssdk.http.service.impl", "dev.nightjar.backup.objectstore.AwsHttpService");
        // One idle connection for each concurrent download. The default is 5.
        properties.putIfAbsent("http.maxConnections", "64");
        // Allows the password in https_proxy.
        properties.putIfAbsent("jdk.http.auth.tunneling.disabledSchemes", "");
        for (String name : List.of("REGION", "PROFILE")) {
            String fallback = System.getenv().getOrDefault("AWS_DEFAULT_" + name, "");
            if (!fallback.isBlank()
                    && System.getenv().getOrDefault("AWS_" + name, "").isBlank()) {
                properties.putIfAbsent("aws." + name.toLowerCase(Locale.ROOT), fallback);
            }
        }
    }

    private int runProcess(List<String> arguments) {
        try {
            ProcessInput input = ProcessInput.read(arguments);
            return run(input.arguments(), input.environment());
        } catch (ConfigException e) {
            err.println(e.getMessage());
        } catch (InvalidPathException e) {
            err.println(ProcessInput.describe(e));
        }
        return EXIT_FAILURE;
    }

    private static boolean isSubcommand(List<String> arguments) {
        return !arguments.isEmpty() && !arguments.getFirst().startsWith("-");
    }

    /** Returns the exit code, or {@link #KEEP_RUNNING} if a server has started. */
    int run(List<String> arguments, Map<String, String> environment) {
        if (isSubcommand(arguments)) {
            return runSubcommand(arguments, environment);
        }
        return switch (CommandLine.read(arguments, environment, Suggestions::closest)) {
            case StartRequest.Serve serve -> serve(serve, arguments, new SystemdNotifier(environment));
            case StartRequest.Help _ -> {
                new RootCommand(out, err, environment).printFullHelp();
                yield EXIT_OK;
            }
            case StartRequest.Version _ -> {
                out.print(version());
                yield EXIT_OK;
            }
            case StartRequest.Malformed malformed -> {
                err.println(malformed.message());
                err.println("Run 'nightjar --help' for usage.");
                yield EXIT_USAGE;
            }
            case StartRequest.UnknownFlag unknown -> {
                err.println(unknown.message());
                err.print(new RootCommand(out, err, environment).adviceForUnknownFlag(unknown.name()));
                yield EXIT_USAGE;
            }
            case StartRequest.Invalid invalid -> {
                logEarly(invalid.notices(), arguments, environment);
                yield EXIT_FAILURE;
            }
            case StartRequest.Panic panic -> {
                logEarly(panic.notices(), arguments, environment);
                err.println("panic: " + panic.message());
                yield EXIT_USAGE;
            }
        };
    }

    private int runSubcommand(List<String> arguments, Map<String, String> environment) {
        if (OFFLINE_COMMANDS.contains(arguments.getFirst())) {
            try {
                Logging.startForCommand(ObjectStore.class.getPackageName()); // its warnings say why a command waits
            } catch (IOException e) {
                reportLogFailure(e, LogFormat.TERMINAL);
                return EXIT_FAILURE;
            }
        }
        return new RootCommand(out, err, environment).run(arguments);
    }

    private int serve(StartRequest.Serve serve, List<String> arguments, SystemdNotifier systemd) {
        if (!startLogging(serve.config().log())) {
            return EXIT_FAILURE;
        }
        launcher.prepare(); // may log, so logging must be configured first
        serve.notices().forEach(Main::log);
        ServerProcess process = new ServerProcess(launcher, serve.config(), System::exit, Signals::exit);
        Signals.install(signal -> {
            systemd.send(SystemdNotifier.STOPPING);
            process.stop(signal);
        });
        if (!process.start(arguments)) {
            return EXIT_FAILURE;
        }
        systemd.send(SystemdNotifier.READY);
        ProcessLimits.checkLimits(serve.config().requests().maxRequestBytes());
        return KEEP_RUNNING;
    }

    /** Logs to standard error when the logging configuration is not available. */
    private void logEarly(List<StartRequest.Notice> notices, List<String> arguments, Map<String, String> environment) {
        boolean explicit = arguments.stream().anyMatch(argument -> argument.matches("--?log-format(=.*)?"))
                || environment.keySet().stream().anyMatch(name -> name.matches("(ETCD|NIGHTJAR)_LOG_FORMAT"));
        LogFormat format = explicit ? LogFormat.JSON : LogFormat.TERMINAL;
        if (!notices.isEmpty() && startLogging(new ServerConfig.Log(LogLevel.INFO, format, List.of("stderr"), null))) {
            notices.forEach(Main::log);
        }
    }

    private boolean startLogging(ServerConfig.Log config) {
        try {
            Logging.start(config);
        } catch (IOException e) {
            reportLogFailure(e, config.format());
            return false;
        }
        Logger log = LoggerFactory.getLogger(Main.class);
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> log.atError()
                .addKeyValue("thread", thread.getName())
                .setCause(failure)
                .log("uncaught exception"));
        return true;
    }

    /** Reports on standard error, in the usual log format, that the configured output cannot be opened. */
    private void reportLogFailure(IOException failure, LogFormat format) {
        try {
            Logging.startOnStderr(LogLevel.INFO, format);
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
            case PANIC -> log.atError().addMarker(Logging.PANIC);
            case FATAL -> log.atError().addMarker(Logging.FATAL);
        };
        for (Map.Entry<String, String> field : notice.fields().entrySet()) {
            line = line.addKeyValue(field.getKey(), field.getValue());
        }
        line.log(notice.message());
    }

    /**
     * Returns the four lines that tools parse from {@code etcd --version}, plus Nightjar's version. The
     * {@code nightjar} script prints the same text.
     */
    static String version() {
        return String.join(
                        "\n",
                        "etcd Version: " + Version.ETCD,
                        "Git SHA: none, this is not an etcd build",
                        "Go Version: none, this is Java",
                        "Go OS/Arch: " + Platform.os() + "/" + Platform.architecture(),
                        "Nightjar Version: " + Version.NIGHTJAR)
                + "\n";
    }
}
