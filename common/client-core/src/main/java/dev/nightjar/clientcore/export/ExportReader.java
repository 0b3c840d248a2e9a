/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.export.PairParser.Pair;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads a file in the format of {@link ExportWriter}, which may have been written by hand. It keeps one entry in memory,
 * so the caller must detect duplicate keys. A mistake throws {@link ExportFormatException}. Not thread-safe.
 */
public final class ExportReader {
    /** A key and its value, with the number of the line in which the key starts. */
    public record Entry(ByteString key, ByteString value, long line) {}

    private final PairParser parser;
    private final ByteString prefix;

    /** The indentation of the keys; 0 before the first. */
    private int indent;

    private boolean ended;

    /**
     * Reads the header.
     *
     * @param maxRequestBytes bounds the memory use: an entry that is much larger may be rejected
     */
    public ExportReader(InputStream in, int maxRequestBytes) throws IOException {
        parser = new PairParser(in, maxRequestBytes);
        Pair header = parser.next();
        if (header != null
                && isField(header, ExportWriter.HEADER, null)
                && !isField(header, ExportWriter.HEADER, ExportWriter.VERSION)) {
            throw error(
                    header, "this release reads only version 1 of the format; the file may be from a newer release");
        }
        requireField(header, ExportWriter.HEADER, ExportWriter.VERSION);
        prefix = requireField(parser.next(), "prefix", null);
        requireField(parser.next(), "keys", "");
    }

    /** Returns whether a YAML text is meant to be in this format. */
    public static boolean hasHeader(String text) {
        return text.lines().anyMatch(line -> line.replace("\ufeff", "").startsWith(ExportWriter.HEADER + ":"));
    }

    /** Returns the prefix of all keys, which may be empty. */
    public ByteString prefix() {
        return prefix;
    }

    /** Returns the next entry in the order of the file, or null if the file is complete and has no more. */
    public @Nullable Entry next() throws IOException {
        if (ended) {
            return null;
        }
        Pair pair = parser.next();
        if (pair == null) {
            throw parser.error("the file ends without the line 'end: true', so it may be truncated");
        }
        if (pair.indent() == 0) {
            readEnd(pair);
            return null;
        }
        indent = indent == 0 ? pair.indent() : indent;
        if (pair.indent() != indent) {
            throw error(pair, "the key is not indented like the first one; keys cannot be nested");
        }
        if (pair.key().isEmpty()) {
            throw error(pair, "the key is empty");
        }
        if (!pair.key().startsWith(prefix)) {
            throw error(pair, "the key does not start with the prefix of the file");
        }
        return new Entry(pair.key(), pair.value(), pair.line());
    }

    private void readEnd(Pair pair) throws IOException {
        if (!isField(pair, "end", "true")) {
            throw error(pair, "expected an indented key, or the line 'end: true'");
        }
        Pair extra = parser.next();
        if (extra != null) {
            throw error(extra, "the file continues after the line 'end: true'");
        }
        ended = true;
    }

    /** @param value null if any value is valid */
    private ByteString requireField(@Nullable Pair pair, String name, @Nullable String value) {
        if (pair != null && isField(pair, name, value)) {
            return pair.value();
        }
        String reason = "expected the line '" + (name + ": " + (value == null ? "PREFIX" : value)).strip() + "'";
        throw pair == null ? parser.error(reason + ", but the file ends") : error(pair, reason);
    }

    private static boolean isField(Pair pair, String name, @Nullable String value) {
        return pair.indent() == 0
                && pair.key().toStringUtf8().equals(name)
                && (value == null || pair.value().toStringUtf8().equals(value));
    }

    private static ExportFormatException error(Pair pair, String reason) {
        return new ExportFormatException(pair.line(), reason);
    }
}
