/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.core.AppenderBase;
import io.netty.util.IllegalReferenceCountException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Collects uncaught exceptions and logged errors of the server's threads. */
final class ErrorRecorder extends AppenderBase<ILoggingEvent> {
    /** Exceptions that indicate missing validation. Decoders reject malformed input with other types. */
    private static final List<Class<? extends Throwable>> BUGS = List.of(
            Error.class,
            ArithmeticException.class,
            ClassCastException.class,
            IllegalReferenceCountException.class,
            IndexOutOfBoundsException.class,
            NegativeArraySizeException.class,
            NullPointerException.class);

    /**
     * A recorded error.
     *
     * @param fatal whether a thread died or an {@link Error} was thrown
     */
    record Failure(String message, @Nullable Throwable cause, boolean fatal) {}

    private static final ErrorRecorder INSTANCE = install();

    private final Queue<Failure> failures = new ConcurrentLinkedQueue<>();

    private ErrorRecorder() {}

    private static ErrorRecorder install() {
        var recorder = new ErrorRecorder();
        var context = (LoggerContext) LoggerFactory.getILoggerFactory();
        recorder.setContext(context);
        recorder.start();
        String modules =
                "wire gateway server network services replication bootstrap peer consensus formats state watch mvcc";
        for (String name : modules.split(" ", -1)) {
            recorder.capture(context, "dev.nightjar." + name, Level.DEBUG);
        }
        recorder.capture(context, "io.netty", Level.WARN);
        recorder.capture(context, "com.alipay", Level.WARN);
        Thread.setDefaultUncaughtExceptionHandler(
                (thread, cause) -> recorder.failures.add(new Failure(thread.getName() + " died", cause, true)));
        return recorder;
    }

    private void capture(LoggerContext context, String name, Level level) {
        var logger = context.getLogger(name);
        logger.setLevel(level);
        logger.setAdditive(false);
        logger.addAppender(this);
    }

    /** Discards the recorded failures. The first call installs the recorder. */
    static void clear() {
        INSTANCE.failures.clear();
    }

    /** Drains the recorded failures and throws on the first unexpected one. */
    static void failOn(Predicate<Failure> unexpected) {
        for (Failure next = INSTANCE.failures.poll(); next != null; next = INSTANCE.failures.poll()) {
            if (unexpected.test(next)) {
                throw new AssertionError(next.message(), next.cause());
            }
        }
    }

    @Override
    protected void append(ILoggingEvent event) {
        Throwable thrown = event.getThrowableProxy() instanceof ThrowableProxy proxy ? proxy.getThrowable() : null;
        if (event.getLevel().equals(Level.ERROR) || BUGS.stream().anyMatch(bug -> isCausedBy(thrown, bug))) {
            failures.add(
                    new Failure("logged: " + event.getFormattedMessage(), thrown, isCausedBy(thrown, Error.class)));
        }
    }

    private static boolean isCausedBy(@Nullable Throwable thrown, Class<? extends Throwable> type) {
        return thrown != null && (type.isInstance(thrown) || isCausedBy(thrown.getCause(), type));
    }
}
