/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.OutputStreamAppender;
import dev.nightjar.server.config.LogLevel;
import dev.nightjar.server.config.ServerConfig;
import java.io.FileDescriptor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.TimeZone;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Sets up the log of a server process. Called once, by the main thread, before anything logs; an embedded server leaves
 * logging to its host. All is done in code: no search for configuration files, which costs time and lets a stray file
 * on the class path change what tools wait for.
 */
public final class Logging {
    /** A full file is compressed in a second or two, which no line should wait for; there is seldom one to see to. */
    private static final Executor HOUSEKEEPER = task -> {
        Thread thread = new Thread(
                () -> {
                    synchronized (Logging.class) {
                        task.run();
                    }
                },
                "nightjar-log-files");
        thread.setDaemon(true);
        thread.start();
    };

    /** How long a thread waits for its line to be written; well below the default election timeout. */
    private static final Duration WRITE_TIMEOUT = Duration.ofMillis(400);

    private static volatile boolean started;

    private Logging() {}

    /** Has what libraries print become lines of the log, from its start on; for the process's own main method. */
    public static void takePrintedLines() {
        System.setOut(PrintedLines.instead(System.out));
        System.setErr(PrintedLines.instead(System.err));
    }

    /** Whether there is a log. */
    static boolean isStarted() {
        return started;
    }

    /** Makes {@code config} hold for this process, for lines of java.util.logging, too. */
    public static void start(ServerConfig.Log config) throws IOException {
        System.setProperty("slf4j.provider", LogProvider.class.getName());
        System.setProperty("slf4j.internal.verbosity", "ERROR");
        System.setProperty("java.util.logging.config.class", JulBridge.class.getName());
        if (!(LoggerFactory.getILoggerFactory() instanceof LoggerContext context)) {
            throw new IllegalStateException("another logging system was chosen before: "
                    + LoggerFactory.getILoggerFactory().getClass().getName());
        }
        configure(context, config);
        started = true;
    }

    /** For a command that prints on a terminal: what libraries have to say stays out of that, but for errors. */
    public static void startQuietly() throws IOException {
        start(new ServerConfig.Log(LogLevel.ERROR, ServerConfig.LogFormat.CONSOLE, List.of("stderr"), null));
    }

    /** Makes {@code config} hold for all loggers of {@code context}. */
    static void configure(LoggerContext context, ServerConfig.Log config) throws IOException {
        context.reset();
        Logger root = context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
        root.setLevel(threshold(config.level()));
        // What libraries tell is about themselves, and more than what we tell: one level graver than ours.
        Level library = config.level() == LogLevel.DEBUG ? Level.INFO : Level.WARN;
        context.getLogger("io.netty").setLevel(stricter(root.getLevel(), library));
        context.getLogger("com.alipay.sofa").setLevel(stricter(root.getLevel(), library));
        // Warns at each first start that there is no snapshot yet.
        context.getLogger("com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage")
                .setLevel(Level.ERROR);
        // Warns twice a second of a member that is away; the network tells of that itself, once.
        context.getLogger("com.alipay.sofa.jraft.core.Replicator").setLevel(Level.ERROR);
        // Calls a collector that is away an error, again and again; what sends to it tells of that itself.
        context.getLogger("io.opentelemetry").setLevel(Level.OFF);
        for (String output : config.outputs()) {
            root.addAppender(appender(context, config, output));
        }
    }

    private static OutputStreamAppender<ILoggingEvent> appender(
            LoggerContext context, ServerConfig.Log config, String output) throws IOException {
        LogOutput stream = open(output, config.rotation());
        LineEncoder encoder = new LineEncoder(
                config.format(), new LogClock(TimeZone.getDefault()), output.equals(ServerConfig.Log.JOURNAL));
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
        appender.setOutputStream(new DetachedOutput(stream, WRITE_TIMEOUT));
        appender.start();
        return appender;
    }

    private static LogOutput open(String output, ServerConfig.@Nullable Rotation rotation) throws IOException {
        return switch (output) {
            case "stderr" -> LogOutput.standard(FileDescriptor.err);
            case "stdout" -> LogOutput.standard(FileDescriptor.out);
            case ServerConfig.Log.JOURNAL -> Journal.open(Journal.SOCKET);
            default -> openFile(Path.of(output), rotation);
        };
    }

    private static LogOutput openFile(Path path, ServerConfig.@Nullable Rotation rotation) throws IOException {
        try {
            return rotation == null || path.startsWith("/dev")
                    ? LogOutput.file(path)
                    : new LogOutput(() -> new RotatedFile(path, rotation, InstantSource.system(), HOUSEKEEPER));
        } catch (IOException e) {
            throw new IOException("open sink \"" + path + "\": " + e.getMessage(), e);
        }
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
}
