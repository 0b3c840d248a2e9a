/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import static java.util.stream.Collectors.joining;

import com.google.gson.stream.JsonWriter;
import com.google.protobuf.ByteString;
import dev.nightjar.api.v1.Author;
import dev.nightjar.api.v1.Event;
import dev.nightjar.api.v1.LogEntry;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.ExitCode;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Prints the changes of the {@code log} command in constant memory. The table has a row for each revision, or for each
 * key if values are given. JSON has a line for each key. Not thread-safe.
 */
public final class LogPrinter {
    /** Fits an IPv6 address with its port. A longer name shifts only its own row. */
    private static final int MAX_AUTHOR_WIDTH = 47;

    private static final Pattern NOT_ASCII = Pattern.compile("[^ -~]+");

    private final Output output;
    private final boolean json;
    private int authorWidth = "AUTHOR".length();
    private boolean hasHeader;

    /** The first change of the row that is not printed yet. */
    private @Nullable LogEntry first;

    private long puts;
    private long deletes;
    private int commonKeyBytes;

    /** @throws CtlException if the format is not supported */
    public LogPrinter(Output output, OutputFormat format) {
        if (format == OutputFormat.FIELDS || format == OutputFormat.PROTOBUF) {
            throw new CtlException(ExitCode.UNSUPPORTED, "log supports only the simple, table and json output formats");
        }
        this.output = output;
        this.json = format == OutputFormat.JSON;
    }

    /** Returns an author's name. A lease ID is signed, as in the {@code lease} commands. */
    public static String name(Author author) {
        return author.getKind() == Author.Kind.LEASE
                ? Formats.leaseId(Long.parseUnsignedLong(author.getName(), 16))
                : author.getName();
    }

    /** Widens the author column for a change that will be printed. */
    public void fit(LogEntry entry) {
        authorWidth = Math.clamp(author(entry).length(), authorWidth, MAX_AUTHOR_WIDTH);
    }

    /** Adds a change. Those of one revision must be consecutive. */
    public void add(LogEntry entry, @Nullable ValueDiff values) {
        if (json) {
            printJson(entry, values);
            return;
        }
        if (first != null && first.getRevision() != entry.getRevision()) {
            endRow();
        }
        if (first == null) {
            first = entry;
            commonKeyBytes = entry.getKey().size();
        }
        int common = 0;
        int max = Math.min(commonKeyBytes, entry.getKey().size());
        while (common < max && first.getKey().byteAt(common) == entry.getKey().byteAt(common)) {
            common++;
        }
        commonKeyBytes = common;
        if (entry.getType() == Event.Type.DELETE) {
            deletes++;
        } else {
            puts++;
        }
        if (values != null) {
            endRow();
            values.lines().forEach(line -> output.line(" ".repeat(10) + line));
            output.flush();
        }
    }

    /** Prints the last row. Call this only when its revision is complete. */
    public void endRow() {
        if (first == null) {
            return;
        }
        fit(first);
        if (!hasHeader) {
            hasHeader = true;
            printRow("REVISION", "TIME", "AUTHOR", "CHANGE");
        }
        String time = first.getTimeMs() == 0 ? "-" : Times.local(first.getTimeMs());
        printRow(Long.toString(first.getRevision()), time, author(first), summary(first.getKey()));
        first = null;
        puts = 0;
        deletes = 0;
    }

    /** @throws CtlException if standard output is closed */
    public void flush() {
        output.flush();
    }

    private void printRow(String revision, String time, String author, String change) {
        String padding = " ".repeat(Math.max(0, authorWidth - author.length()));
        output.line("%8s  %-19s  %s%s  %s".formatted(revision, time, author, padding, change));
    }

    private String summary(ByteString key) {
        if (puts + deletes == 1) {
            return (puts == 1 ? "put " : "deleted ") + WatcherRows.text(key);
        }
        int end = commonKeyBytes;
        while (end > 0 && key.byteAt(end - 1) != '/') {
            end--;
        }
        return count("put", puts)
                + (puts > 0 && deletes > 0 ? " and " : "")
                + count("deleted", deletes)
                + (end == 0 ? "" : " under " + WatcherRows.text(key.substring(0, end)));
    }

    private static String count(String verb, long keys) {
        return keys == 0 ? "" : verb + " " + keys + (keys == 1 ? " key" : " keys");
    }

    /** No name can pass for a lease, because one with a space is quoted. */
    private static String author(LogEntry entry) {
        Author author = entry.getAuthor();
        if (author.getKind() == Author.Kind.LEASE) {
            return "lease " + name(author);
        }
        return entry.hasAuthor() ? WatcherRows.text(author.getNameBytes()) : "-";
    }

    private void printJson(LogEntry entry, @Nullable ValueDiff values) {
        LogEntry.Builder named = entry.toBuilder();
        if (entry.hasAuthor()) {
            named.getAuthorBuilder().setName(name(entry.getAuthor()));
        }
        StringWriter text = new StringWriter();
        try (JsonWriter writer = new JsonWriter(text)) {
            JsonEncoder encoder = new JsonEncoder(writer.beginObject(), Set.of());
            encoder.fields(named.build());
            if (values != null) {
                writeValue(encoder, "prev_value", values.before());
                writeValue(encoder, "value", values.after());
            }
            writer.endObject();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        // JSON allows C1 control characters in a name, which a terminal would interpret.
        output.line(NOT_ASCII
                .matcher(text.toString())
                .replaceAll(run -> Matcher.quoteReplacement(
                        run.group().chars().mapToObj("\\u%04x"::formatted).collect(joining()))));
    }

    private static void writeValue(JsonEncoder encoder, String name, @Nullable ByteString value) throws IOException {
        if (value == null) {
            encoder.writer().name(name).nullValue();
        } else if (!value.isEmpty()) {
            encoder.writer().name(name);
            encoder.bytes(value);
        }
    }
}
