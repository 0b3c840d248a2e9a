/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.cli.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Runs a user-supplied program with empty input and forwards its output to the console. */
public final class Subprocess {

    private static final int CHUNK_BYTES = 8192;

    /** Set by the start script, which overrides {@code LC_ALL} for the JVM, to the value that the user had. */
    private static final String CALLER_LOCALE_PROPERTY = "nightjar.caller.locale";

    /** How the JDK reports {@code E2BIG}. The text that follows the number depends on the locale. */
    private static final Pattern TOO_LARGE = Pattern.compile("error(=|: )7\\b");

    private Subprocess() {}

    /**
     * Runs a program to completion and returns its exit code.
     *
     * @param arguments the program and its arguments
     * @param variables additional environment variables
     * @throws IOException if the program cannot be started
     */
    public static int run(List<String> arguments, Map<String, String> variables, Console console)
            throws IOException, InterruptedException {
        return await(start(arguments, variables), console);
    }

    /** Starts a program; see {@link #run}. It may block on its output until {@link #await} is called. */
    public static Process start(List<String> arguments, Map<String, String> variables) throws IOException {
        Charset charset = Charset.forName(System.getProperty("sun.jnu.encoding"), StandardCharsets.UTF_8);
        requireEncodable("the command", String.join(" ", arguments), charset);
        for (var variable : variables.entrySet()) {
            requireEncodable(variable.getKey(), variable.getValue(), charset);
        }
        ProcessBuilder builder = new ProcessBuilder(arguments);
        restoreLocale(builder.environment());
        builder.environment().putAll(variables);
        try {
            Process process = builder.start();
            process.getOutputStream().close();
            return process;
        } catch (IOException e) {
            if (variables.isEmpty()
                    || !TOO_LARGE.matcher(String.valueOf(e.getMessage())).find()) {
                throw e;
            }
            var largest = Collections.max(
                    variables.entrySet(),
                    Comparator.comparingInt(each -> each.getValue().length()));
            throw new IOException(
                    "the environment is too large for this system: " + largest.getKey() + " has "
                            + largest.getValue().getBytes(charset).length + " bytes",
                    e);
        }
    }

    /** The JDK would substitute question marks. */
    private static void requireEncodable(String name, String text, Charset charset) throws IOException {
        if (text.contains("\0")
                || (!Platform.isWindows() && !charset.newEncoder().canEncode(text))) {
            throw new IOException(name + " has characters that cannot be encoded as " + charset);
        }
    }

    /** Forwards the output of a program until it ends, and returns its exit code. */
    public static int await(Process process, Console console) throws InterruptedException {
        Thread errors = Thread.ofVirtual().start(() -> copy(process.getErrorStream(), console.err()));
        copy(process.getInputStream(), console.out());
        errors.join();
        return process.waitFor();
    }

    /** Gives a program the {@code LC_ALL} that the user had. */
    public static void restoreLocale(Map<String, String> environment) {
        String locale = System.getProperty(CALLER_LOCALE_PROPERTY);
        if (locale == null) {
            return;
        }
        if (locale.isEmpty()) {
            environment.remove("LC_ALL");
        } else {
            environment.put("LC_ALL", locale);
        }
    }

    /** Flushes after each read so that the output of a long-running program appears promptly. */
    private static void copy(InputStream from, PrintStream to) {
        byte[] chunk = new byte[CHUNK_BYTES];
        try (from) {
            for (int length = from.read(chunk); length >= 0; length = from.read(chunk)) {
                to.write(chunk, 0, length);
                to.flush();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
