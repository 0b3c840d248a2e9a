/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.cli.Platform;
import dev.nightjar.config.ConfigException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The arguments and the environment of this process, decoded as UTF-8.
 *
 * <p>The JVM decodes them, and encodes file names, with the charset of the locale. The start script selects a UTF-8
 * locale. If the system has none, or the JVM was started directly, non-ASCII bytes become U+FFFD and are read again
 * from procfs. On Windows, only the arguments need recovery.
 */
record ProcessInput(List<String> arguments, Map<String, String> environment) {

    private static final char REPLACEMENT = '\ufffd';

    /**
     * Reads the input of this process.
     *
     * @param decoded the arguments of {@code main}
     * @throws ConfigException if an argument, a configuration variable or the working directory would be misread
     */
    static ProcessInput read(List<String> decoded) throws ConfigException {
        if (Platform.isWindows()) {
            return new ProcessInput(Platform.windowsArguments(Main.class, decoded), System.getenv());
        }
        List<String> arguments = decoded;
        if (isGarbled(decoded)) {
            List<String> command = readProcFile("cmdline");
            arguments = command.size() > decoded.size()
                    ? command.subList(command.size() - decoded.size(), command.size())
                    : decoded;
        }
        Map<String, String> environment = new HashMap<>(System.getenv());
        if (isGarbled(environment.values())) {
            for (String entry : readProcFile("environ")) {
                int equals = entry.indexOf('=');
                if (equals > 0) {
                    environment.put(entry.substring(0, equals), entry.substring(equals + 1));
                }
            }
        }
        ProcessInput input = new ProcessInput(arguments, environment);
        input.check();
        return input;
    }

    /** Describes a path that the JVM has rejected, which on Unix means that the locale cannot encode it. */
    static String describe(InvalidPathException failure) {
        String reason = Platform.isWindows() ? ": " + failure.getReason() : localeAdvice();
        return "invalid path \"" + failure.getInput() + "\"" + reason;
    }

    private void check() throws ConfigException {
        for (int i = 0; i < arguments.size(); i++) {
            check("argument " + (i + 1), arguments.get(i)); // by position, because it may be a password
        }
        for (Map.Entry<String, String> variable : environment.entrySet()) {
            if (variable.getKey().startsWith("ETCD_") || variable.getKey().startsWith("NIGHTJAR_")) {
                check(variable.getKey(), variable.getValue());
            }
        }
        check("the working directory", System.getProperty("user.dir"));
    }

    private static void check(String description, String text) throws ConfigException {
        if (isAscii(text)) {
            return;
        }
        // Under ASCII, text has been recovered and paths fail. Any other charset changes both silently.
        Charset charset = nativeCharset();
        boolean reliable = charset.equals(StandardCharsets.UTF_8) || charset.equals(StandardCharsets.US_ASCII);
        if (!reliable || text.indexOf(REPLACEMENT) >= 0) {
            throw new ConfigException("cannot read " + description + " as UTF-8" + localeAdvice());
        }
    }

    private static boolean isAscii(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) >= 0x80) {
                return false;
            }
        }
        return true;
    }

    private static boolean isGarbled(Collection<String> texts) {
        return String.join("", texts).indexOf(REPLACEMENT) >= 0;
    }

    /** Returns the NUL-terminated entries of a file in {@code /proc/self}, or none if the system lacks it. */
    private static List<String> readProcFile(String name) throws ConfigException {
        Path file = Path.of("/proc/self", name);
        try {
            String[] entries = new String(Files.readAllBytes(file), StandardCharsets.UTF_8).split("\0", -1);
            return List.of(entries).subList(0, entries.length - 1);
        } catch (NoSuchFileException e) {
            return List.of();
        } catch (IOException e) {
            throw new ConfigException("cannot read " + file + localeAdvice(), e);
        }
    }

    private static String localeAdvice() {
        Charset charset = nativeCharset();
        return charset.equals(StandardCharsets.UTF_8)
                ? ""
                : ": the JVM's locale uses " + charset + "; install the C.UTF-8 locale and set LC_ALL=C.UTF-8";
    }

    private static Charset nativeCharset() {
        return Charset.forName(System.getProperty("sun.jnu.encoding"), StandardCharsets.UTF_8);
    }
}
