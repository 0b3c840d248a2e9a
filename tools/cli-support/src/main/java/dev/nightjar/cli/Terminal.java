/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Standard error of a process that runs on a terminal. Adds a status line, which is redrawn in place. Thread-safe.
 *
 * <p>The status line is the line of the cursor, so clear it before printing anything else to the terminal.
 */
public final class Terminal extends PrintStream {

    private static final String ERASE_TO_END_OF_LINE = "\033[K";
    private static final String DISABLE_WRAP = "\033[?7l";
    private static final String ENABLE_WRAP = "\033[?7h";

    /** Creates a terminal that writes UTF-8 to {@code out}. */
    Terminal(OutputStream out) {
        super(out, true, StandardCharsets.UTF_8);
    }

    /** Returns the process's standard error: a {@code Terminal} if it can show a status line, else a plain stream. */
    public static PrintStream standardError() {
        OutputStream err = new FileOutputStream(FileDescriptor.err);
        // Unlike Windows Terminal, the older console prints escape sequences as text.
        boolean dumb =
                "dumb".equals(System.getenv("TERM")) || (Platform.isWindows() && System.getenv("WT_SESSION") == null);
        return isTerminal() && !dumb ? new Terminal(err) : new PrintStream(err, true, StandardCharsets.UTF_8);
    }

    private static boolean isTerminal() {
        try {
            String device = Files.readSymbolicLink(Path.of("/proc/self/fd/2")).toString();
            return device.startsWith("/dev/pts/") || device.startsWith("/dev/tty") || device.equals("/dev/console");
        } catch (IOException e) {
            // No procfs. The JDK reports only whether standard input and output are terminals.
            return Optional.ofNullable(System.console())
                    .filter(java.io.Console::isTerminal)
                    .isPresent();
        }
    }

    /** Replaces the status line. Text beyond the width of the terminal is cut off. */
    void showStatus(String text) {
        print("\r" + ERASE_TO_END_OF_LINE + DISABLE_WRAP + text + ENABLE_WRAP);
    }

    /** Erases the status line. */
    void clearStatus() {
        print("\r" + ERASE_TO_END_OF_LINE);
    }
}
