/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.filter.Filter;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.services.audit.AuditFile;
import java.io.ByteArrayOutputStream;
import java.io.FileDescriptor;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.TimeZone;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.ILoggerFactory;
import org.slf4j.IMarkerFactory;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import org.slf4j.bridge.SLF4JBridgeHandler;
import org.slf4j.helpers.BasicMarkerFactory;
import org.slf4j.spi.MDCAdapter;
import org.slf4j.spi.SLF4JServiceProvider;

/**
 * Configures logging for the server process. Must be called by the main thread before anything logs.
 *
 * <p>Logback is configured in code. Its search for configuration files slows startup, and would let a stray file on the
 * class path change the lines that tools wait for.
 */
public final class Logging {
    /** Marks an error as etcd's level "fatal", which SLF4J lacks. Logging it does not exit the process. */
    public static final Marker FATAL = new BasicMarkerFactory().getDetachedMarker("fatal");

    /** Marks an error as etcd's level "panic". */
    public static final Marker PANIC = new BasicMarkerFactory().getDetachedMarker("panic");

    /** Stack frames with these class name prefixes only forward log calls, and are skipped to find the caller. */
    private static final List<String> FORWARDING_CLASSES = List.of(
            "org.slf4j.", "io.netty.util.internal.logging.", "java.", "jdk.", "sun.", PrintRedirector.class.getName());

    /** The longest that a thread waits for its line to be written; well below the default election timeout. */
    private static final Duration MAX_WAIT = Duration.ofMillis(400);

    private static volatile boolean started;

    private Logging() {}

    /**
     * Redirects {@code System.out} and {@code System.err}, so that what libraries print becomes log lines once logging
     * has started.
     */
    public static void redirectStandardStreams() {
        System.setOut(PrintRedirector.wrap(System.out));
        System.setErr(PrintRedirector.wrap(System.err));
    }

    /** Lets slow outputs write their queued lines when the process exits. */
    public static void flushOnExit() {
        Runtime.getRuntime()
                .addShutdownHook(Thread.ofPlatform().name("nightjar-log-flush").unstarted(() -> {
                    if (started) {
                        ((LoggerContext) LoggerFactory.getILoggerFactory()).stop();
                    }
                }));
    }

    /**
     * Returns whether standard error is a terminal. Only the start script can detect that, and it sets a system
     * property.
     */
    public static boolean isOnTerminal() {
        return Boolean.getBoolean("nightjar.terminal");
    }

    /** Returns the format that {@link #start} uses. */
    public static ServerConfig.LogFormat formatOf(ServerConfig.Log config) {
        boolean terminal = isOnTerminal() && config.outputs().equals(List.of("stderr"));
        return config.format() == ServerConfig.LogFormat.TERMINAL && !terminal
                ? ServerConfig.LogFormat.JSON
                : config.format();
    }

    /** Applies the configuration to the whole process, including {@code java.util.logging}. */
    public static void start(ServerConfig.Log config) throws IOException {
        System.setProperty("slf4j.provider", LogProvider.class.getName());
        System.setProperty("slf4j.internal.verbosity", "ERROR");
        System.setProperty("java.util.logging.config.class", JulConfiguration.class.getName());
        if (!(LoggerFactory.getILoggerFactory() instanceof LoggerContext context)) {
            throw new IllegalStateException("another SLF4J provider is already bound: "
                    + LoggerFactory.getILoggerFactory().getClass().getName());
        }
        configure(context, config);
        started = true;
    }

    /** Logs to standard error, for subcommands and for errors in the logging configuration. */
    public static void startOnStderr(LogLevel level, ServerConfig.LogFormat format) throws IOException {
        start(new ServerConfig.Log(level, format, List.of("stderr"), null));
    }

    /** Logs all errors, and the warnings of one package, to standard error. */
    public static void startForCommand(String packageName) throws IOException {
        startOnStderr(LogLevel.WARN, ServerConfig.LogFormat.CONSOLE);
        for (Logger logger : ((LoggerContext) LoggerFactory.getILoggerFactory()).getLoggerList()) {
            if (Level.WARN.equals(logger.getLevel())) {
                logger.setLevel(Level.ERROR);
            }
        }
        ((Logger) LoggerFactory.getLogger(packageName)).setLevel(Level.WARN);
    }

    /** Adds a filter to the outputs that {@link #start} has opened. */
    public static void addFilter(Filter<ILoggingEvent> filter) {
        Logger root = (Logger) LoggerFactory.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
        root.iteratorForAppenders().forEachRemaining(appender -> appender.addFilter(filter));
    }

    /** Replaces the configuration of a logger context. */
    static void configure(LoggerContext context, ServerConfig.Log config) throws IOException {
        context.reset();
        context.getFrameworkPackages().addAll(FORWARDING_CLASSES);
        context.setMaxCallerDataDepth(1);
        Logger root = context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
        root.setLevel(threshold(config.level()));
        // Libraries are more verbose than the server, so their threshold is one level higher.
        Level library = config.level() == LogLevel.DEBUG ? Level.INFO : Level.WARN;
        context.getLogger("io.netty").setLevel(stricter(root.getLevel(), library));
        context.getLogger("com.alipay.sofa").setLevel(stricter(root.getLevel(), library));
        // Warns twice per second about an unreachable member, which the peer transport already reports once.
        context.getLogger("com.alipay.sofa.jraft.core.Replicator").setLevel(Level.ERROR);
        // Repeatedly logs errors about an unreachable collector, which the trace exporter already reports.
        context.getLogger("io.opentelemetry").setLevel(Level.OFF);
        // These log the credentials and signatures of S3 requests. The backup reports its failures itself.
        context.getLogger("software.amazon.awssdk").setLevel(Level.OFF);
        context.getLogger("sun.net.www").setLevel(Level.OFF);
        if (formatOf(config) == ServerConfig.LogFormat.TERMINAL && config.level() == LogLevel.INFO) {
            // The routine messages of these loggers add nothing to the startup summary.
            context.getLogger("dev.nightjar.bootstrap.datadir.NodeFiles").setLevel(Level.WARN);
            context.getLogger("dev.nightjar.services.admin.HealthService").setLevel(Level.WARN);
            context.getLogger("dev.nightjar.replication.integrity.Scrubber").setLevel(Level.WARN);
        }
        for (String output : config.outputs()) {
            root.addAppender(appender(context, config, output));
        }
    }

    private static OutputStreamAppender<ILoggingEvent> appender(
            LoggerContext context, ServerConfig.Log config, String output) throws IOException {
        LogOutput stream = open(output, config.rotation());
        LineEncoder encoder =
                new LineEncoder(formatOf(config), TimeZone.getDefault(), output.equals(ServerConfig.Log.JOURNAL));
        encoder.setContext(context);
        encoder.start();
        LogSampler sampler = new LogSampler(config.level());
        sampler.setContext(context);
        sampler.start();
        OutputStreamAppender<ILoggingEvent> appender = new OutputStreamAppender<>();
        appender.setContext(context);
        appender.setName("log");
        appender.setEncoder(encoder);
        appender.addFilter(sampler);
        appender.setOutputStream(new AsyncOutput(stream, newSerialExecutor("nightjar-log-writer"), MAX_WAIT));
        appender.start();
        return appender;
    }

    private static LogOutput open(String output, ServerConfig.@Nullable Rotation rotation) throws IOException {
        return switch (output) {
            case "stderr" -> LogOutput.standard(FileDescriptor.err);
            case "stdout" -> LogOutput.standard(FileDescriptor.out);
            case ServerConfig.Log.JOURNAL -> LogOutput.journal(LogOutput.JOURNAL_SOCKET);
            default -> openFile(Path.of(output), rotation);
        };
    }

    private static LogOutput openFile(Path path, ServerConfig.@Nullable Rotation rotation) throws IOException {
        try {
            if (rotation == null || path.startsWith("/dev")) {
                return LogOutput.file(path);
            }
            ExecutorService background = newSerialExecutor("nightjar-log-files");
            return new LogOutput(() -> new RollingLogFile(path, rotation, background));
        } catch (IOException e) {
            throw new IOException("open sink \"" + path + "\": " + FileErrors.describe(e), e);
        }
    }

    /** Returns the opener of the audit log, which is rotated like a log file. */
    public static AuditFile.Opener auditOpener(ServerConfig.@Nullable Rotation rotation) {
        if (rotation == null) {
            return OwnerOnlyFiles::openLog;
        }
        ExecutorService background = newSerialExecutor("nightjar-audit-files");
        return path ->
                path.startsWith("/dev") ? OwnerOnlyFiles.openLog(path) : new RollingLogFile(path, rotation, background);
    }

    /** Returns an executor that runs tasks in order on one daemon thread, which exits when idle. */
    static ExecutorService newSerialExecutor(String threadName) {
        return new ThreadPoolExecutor(
                0,
                1,
                1,
                TimeUnit.MINUTES,
                new LinkedBlockingQueue<>(),
                task -> Thread.ofPlatform().daemon().name(threadName).unstarted(task));
    }

    private static Level stricter(Level a, Level b) {
        return a.isGreaterOrEqual(b) ? a : b;
    }

    private static Level threshold(LogLevel level) {
        return switch (level) {
            case DEBUG -> Level.DEBUG;
            case INFO -> Level.INFO;
            case WARN -> Level.WARN;
            case ERROR, PANIC, FATAL -> Level.ERROR;
        };
    }

    /** Instantiated by {@code java.util.logging} on its first use, instead of reading a configuration file. */
    public static final class JulConfiguration {
        public JulConfiguration() {
            SLF4JBridgeHandler.install();
        }
    }

    /** Converts printed text to log lines. Thread-safe. */
    private static final class PrintRedirector extends OutputStream {
        /** Longer lines are split. */
        private static final int MAX_LINE_BYTES = 8192;

        private final PrintStream original;
        private final ByteArrayOutputStream line = new ByteArrayOutputStream();

        /** Text goes to {@code original} until logging has started. */
        private PrintRedirector(PrintStream original) {
            this.original = original;
        }

        static PrintStream wrap(PrintStream stream) {
            return new PrintStream(new PrintRedirector(stream), true, StandardCharsets.UTF_8);
        }

        @Override
        public synchronized void write(int value) {
            if (value == '\n' || line.size() == MAX_LINE_BYTES) {
                endLine();
            }
            if (value != '\n' && value != '\r') {
                line.write(value);
            }
        }

        private void endLine() {
            String text = line.toString(StandardCharsets.UTF_8);
            line.reset();
            if (!started) {
                original.println(text);
            } else if (!text.isBlank()) {
                LoggerFactory.getLogger(PrintRedirector.class).warn(text);
            }
        }
    }

    /**
     * Provides SLF4J with a Logback context, bypassing Logback's search for configuration files. Instantiated by SLF4J.
     */
    public static final class LogProvider implements SLF4JServiceProvider {
        private final LoggerContext context = new LoggerContext();
        private final IMarkerFactory markers = new BasicMarkerFactory();
        private final LogbackMDCAdapter mdc = new LogbackMDCAdapter();

        @Override
        public void initialize() {
            context.setName("nightjar");
            context.setMDCAdapter(mdc);
            context.start();
        }

        @Override
        public ILoggerFactory getLoggerFactory() {
            return context;
        }

        @Override
        public IMarkerFactory getMarkerFactory() {
            return markers;
        }

        @Override
        public MDCAdapter getMDCAdapter() {
            return mdc;
        }

        @Override
        public String getRequestedApiVersion() {
            return "2.0.99";
        }
    }
}
