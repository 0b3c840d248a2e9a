/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.slf4j.LoggerFactory;

/**
 * Makes log lines of what libraries print, which would else be lines of another kind between ours. Any thread; a lock
 * is held for one line.
 */
final class PrintedLines extends OutputStream {
    /** Nobody prints longer lines; what is longer becomes several. */
    private static final int MOST_BYTES = 8192;

    private final PrintStream before;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();

    /** @param before where it goes as long as there is no log */
    private PrintedLines(PrintStream before) {
        this.before = before;
    }

    static PrintStream instead(PrintStream stream) {
        return new PrintStream(new PrintedLines(stream), true, StandardCharsets.UTF_8);
    }

    @Override
    public synchronized void write(int value) {
        if (value == '\n' || line.size() == MOST_BYTES) {
            end();
        }
        if (value != '\n' && value != '\r') {
            line.write(value);
        }
    }

    private void end() {
        String text = line.toString(StandardCharsets.UTF_8);
        line.reset();
        if (!Logging.isStarted()) {
            before.println(text);
        } else if (!text.isBlank()) {
            LoggerFactory.getLogger(PrintedLines.class).warn(text);
        }
    }
}
