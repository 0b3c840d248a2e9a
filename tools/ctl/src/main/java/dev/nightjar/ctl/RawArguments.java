/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.Platform;
import dev.nightjar.cli.text.RawText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Recovers the bytes of command-line arguments. The JVM decodes them with the charset of the locale, which changes keys
 * and values that are not text in that charset.
 */
final class RawArguments {

    private static final Path COMMAND_LINE = Path.of("/proc/self/cmdline");

    private RawArguments() {}

    /** Returns the arguments of {@code main} as {@link RawText}, or unchanged on a Unix system without procfs. */
    static String[] recover(String[] decoded) {
        if (Platform.isWindows()) {
            return withoutCommandName(Platform.windowsArguments(Ctl.class, List.of(decoded)));
        }
        if (StandardCharsets.US_ASCII.newEncoder().canEncode(String.join("", decoded))
                || !Files.isReadable(COMMAND_LINE)) {
            return decoded;
        }
        String[] entries;
        try {
            entries = RawText.of(ByteString.copyFrom(Files.readAllBytes(COMMAND_LINE)))
                    .split("\0", -1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        int end = entries.length - 1; // the last entry is terminated too
        return end > decoded.length ? Arrays.copyOfRange(entries, end - decoded.length, end) : decoded;
    }

    /** Removes the word {@code ctl}, which {@code nightjar.cmd} cannot do without parsing the other arguments again. */
    private static String[] withoutCommandName(List<String> arguments) {
        List<String> rest = new ArrayList<>(arguments);
        int position = rest.indexOf("ctl");
        if (position == 0 || (position == 1 && rest.getFirst().equals("help"))) {
            rest.remove(position);
        }
        return rest.toArray(String[]::new);
    }
}
