/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.AuthException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.NightjarException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.Serializable;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * The messages between a test JVM and its child process, on the child's standard input and output. Each is one line: a
 * marker and a serialized object in Base64. Other lines, such as a JVM's warnings, are not part of the protocol.
 */
final class Protocol {
    /** The method of a request that starts a cluster. All others are methods of {@link Backend}. */
    static final String CREATE = "<create>";

    private static final String MARKER = "nightjar-message:";

    private Protocol() {}

    record Request(long id, long cluster, String method, Object[] arguments) implements Serializable {}

    record Response(
            long id, @Nullable Object result, @Nullable Failure failure) implements Serializable {}

    /** An exception as text, because its causes may have classes that an older JVM cannot load. */
    record Failure(String type, String message, String stackTrace) implements Serializable {
        static Failure of(Throwable thrown) {
            StringWriter trace = new StringWriter();
            thrown.printStackTrace(new PrintWriter(trace));
            return new Failure(
                    thrown.getClass().getSimpleName(), String.valueOf(thrown.getMessage()), trace.toString());
        }

        /** Returns the exception that the same call would have thrown in-process. */
        RuntimeException toException() {
            Throwable cause = new NightjarException("in the child process: " + stackTrace, null);
            cause.setStackTrace(new StackTraceElement[0]);
            return switch (type) {
                case "IllegalArgumentException" -> new IllegalArgumentException(message, cause);
                case "IllegalStateException" -> new IllegalStateException(message, cause);
                case "NullPointerException" -> new NullPointerException(message);
                case "AuthException" -> new AuthException(message);
                case "InvalidRequestException" -> new InvalidRequestException(message);
                case "LeaseNotFoundException" -> new LeaseNotFoundException(message);
                case "NoSpaceException" -> new NoSpaceException(message);
                case "StartException" -> new StartException(message, cause);
                case "OutcomeUnknownException" -> new OutcomeUnknownException(message, cause);
                case "UnavailableException" -> new UnavailableException(message, cause);
                default -> new NightjarException(message, cause);
            };
        }
    }

    /** Writes a message. Thread-safe. */
    static void write(OutputStream out, Serializable message) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ObjectOutputStream objects = new ObjectOutputStream(bytes)) {
            objects.writeObject(message);
        }
        String line = MARKER + Base64.getEncoder().encodeToString(bytes.toByteArray()) + "\n";
        synchronized (out) {
            out.write(line.getBytes(StandardCharsets.US_ASCII));
            out.flush();
        }
    }

    /** Returns the message of a line, or null if it has none. Foreign output without a line end may precede it. */
    static <T> @Nullable T parse(String line, Class<T> type) throws IOException {
        int marker = line.indexOf(MARKER);
        if (marker < 0) {
            return null;
        }
        try (ObjectInputStream objects = new ObjectInputStream(
                new ByteArrayInputStream(Base64.getDecoder().decode(line.substring(marker + MARKER.length()))))) {
            return type.cast(objects.readObject());
        } catch (ClassNotFoundException | IllegalArgumentException e) {
            throw new IOException("malformed message", e);
        }
    }
}
