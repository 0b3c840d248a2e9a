/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.history;

import static java.util.stream.Collectors.joining;

import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.history.KeyChange.Author;
import dev.nightjar.cli.text.Quoted;
import java.util.Base64;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Prints the changes of a {@code log} command in constant memory. The table has a row for each revision, or for each
 * key if values are given. JSON has a line for each key. Not thread-safe.
 */
public final class LogPrinter {
    /** Fits an IPv6 address with its port. A longer name shifts only its own row. */
    private static final int MAX_AUTHOR_WIDTH = 47;

    private static final Pattern NOT_ASCII = Pattern.compile("[^ -~]+");

    private final Consumer<String> lines;
    private final Runnable flush;
    private final boolean json;
    private int revisionWidth = "REVISION".length();
    private int timeWidth = "TIME".length();
    private int authorWidth = "AUTHOR".length();
    private boolean hasHeader;

    /** The first change of the row that is not printed yet. */
    private @Nullable KeyChange first;

    private long puts;
    private long deletes;
    private int commonKeyBytes;

    /** @param flush throws if the output is closed */
    public LogPrinter(Consumer<String> lines, Runnable flush, boolean json) {
        this.lines = lines;
        this.flush = flush;
        this.json = json;
    }

    /** Widens the columns for a change that will be printed. */
    public void fit(KeyChange entry) {
        revisionWidth = Math.max(revisionWidth, Long.toString(entry.revision()).length());
        timeWidth = Math.max(timeWidth, time(entry).length());
        authorWidth = Math.clamp(author(entry).length(), authorWidth, MAX_AUTHOR_WIDTH);
    }

    /** Adds a change. Those of one revision must be consecutive. */
    public void add(KeyChange entry, @Nullable ValueDiff values) {
        if (json) {
            printJson(entry, values);
            return;
        }
        if (first != null && first.revision() != entry.revision()) {
            endRow();
        }
        if (first == null) {
            first = entry;
            commonKeyBytes = entry.key().size();
        }
        int common = 0;
        int max = Math.min(commonKeyBytes, entry.key().size());
        while (common < max && first.key().byteAt(common) == entry.key().byteAt(common)) {
            common++;
        }
        commonKeyBytes = common;
        if (entry.isDelete()) {
            deletes++;
        } else {
            puts++;
        }
        if (values != null) {
            endRow();
            values.lines().forEach(line -> lines.accept(" ".repeat(10) + line));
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
        printRow(Long.toString(first.revision()), time(first), author(first), summary(first.key()));
        first = null;
        puts = 0;
        deletes = 0;
    }

    /** Throws if the output is closed. */
    public void flush() {
        flush.run();
    }

    private void printRow(String revision, String time, String author, String change) {
        String layout = "%" + revisionWidth + "s  %-" + timeWidth + "s  %-" + authorWidth + "s  %s";
        lines.accept(layout.formatted(revision, time, author, change));
    }

    private static String time(KeyChange entry) {
        return entry.millis() == 0 ? "-" : Moment.format(entry.millis());
    }

    private String summary(ByteString key) {
        if (puts + deletes == 1) {
            return (puts == 1 ? "put " : "deleted ") + Quoted.ifNeeded(key);
        }
        int end = commonKeyBytes;
        while (end > 0 && key.byteAt(end - 1) != '/') {
            end--;
        }
        return count("put", puts)
                + (puts > 0 && deletes > 0 ? " and " : "")
                + count("deleted", deletes)
                + (end == 0 ? "" : " under " + Quoted.ifNeeded(key.substring(0, end)));
    }

    private static String count(String verb, long keys) {
        return keys == 0 ? "" : verb + " " + keys + (keys == 1 ? " key" : " keys");
    }

    /**
     * A user name cannot be mistaken for the label of a lease or a standby, because names that contain a space are
     * quoted.
     */
    private static String author(KeyChange entry) {
        Author author = entry.author();
        return switch (author.kind()) {
            case Author.UNKNOWN -> "-";
            case Author.LEASE -> "lease " + author.displayName();
            case Author.STANDBY -> "etcd (arrival time)";
            default -> Quoted.ifNeeded(ByteString.copyFromUtf8(author.name()));
        };
    }

    private void printJson(KeyChange entry, @Nullable ValueDiff values) {
        JsonObject object = new JsonObject();
        object.addProperty("revision", entry.revision());
        if (entry.millis() != 0) {
            object.addProperty("time_ms", entry.millis());
        }
        if (entry.author().kind() != Author.UNKNOWN) {
            JsonObject author = new JsonObject();
            author.addProperty("kind", entry.author().kind());
            author.addProperty("name", entry.author().displayName());
            object.add("author", author);
        }
        if (entry.isDelete()) {
            object.addProperty("type", 1);
        }
        addBytes(object, "key", entry.key());
        if (!entry.isDelete()) {
            object.addProperty("version", entry.version());
        }
        if (values != null) {
            addBytes(object, "prev_value", values.before());
            addBytes(object, "value", values.after());
        }
        // JSON allows C1 control characters in a name, which a terminal would interpret.
        lines.accept(NOT_ASCII
                .matcher(object.toString())
                .replaceAll(run -> Matcher.quoteReplacement(
                        run.group().chars().mapToObj("\\u%04x"::formatted).collect(joining()))));
    }

    private static void addBytes(JsonObject object, String name, @Nullable ByteString value) {
        if (value == null) {
            object.add(name, JsonNull.INSTANCE);
        } else if (!value.isEmpty()) {
            object.addProperty(name, Base64.getEncoder().encodeToString(value.toByteArray()));
        }
    }
}
