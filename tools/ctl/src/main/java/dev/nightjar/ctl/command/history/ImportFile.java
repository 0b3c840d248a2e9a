/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.clientcore.export.ExportReader;
import dev.nightjar.clientcore.export.ExportReader.Entry;
import dev.nightjar.ctl.command.KeySource;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a file in any format of {@code import}, under their new prefix and in key order. The whole file is read and
 * checked first. A mistake throws {@link ExportFormatException}. Not thread-safe.
 */
final class ImportFile implements KeySource, Closeable {
    private static final int PEEKED_BYTES = 4096;

    /** UTF-16, which has a zero byte here, is left to {@link ExportReader}, whose error names it. */
    private static final Pattern JSON_START = Pattern.compile("(\\xef\\xbb\\xbf)?\\s*[\\[{](?!\\x00)");

    /**
     * @param fromPrefix the prefix of a JSON file, which names none
     * @param toPrefix replaces the prefix of the file
     * @param delete whether the file must describe all keys with its prefix
     */
    record Options(@Nullable String fromPrefix, @Nullable String toPrefix, boolean delete, int maxRequestBytes) {}

    private final Options options;
    private final String unit;
    private final SortedEntries entries;
    private ByteString source = ByteString.EMPTY;
    private ByteString target = ByteString.EMPTY;

    /** The longest prefix of all keys, if the file's prefix is not known. */
    private @Nullable ByteString common;

    private boolean isOneKey;
    private boolean hasPrefix = true;
    private long position;

    private ImportFile(Options options, String unit) {
        this.options = options;
        this.unit = unit;
        this.entries = new SortedEntries(SortedEntries.CHUNK_BYTES, unit);
    }

    /** @param notices receives lines about what the file has and the import leaves out */
    static ImportFile read(InputStream input, Options options, Consumer<String> notices) throws IOException {
        InputStream in = new BufferedInputStream(input);
        in.mark(PEEKED_BYTES);
        boolean json = JSON_START
                .matcher(new String(in.readNBytes(PEEKED_BYTES), ISO_8859_1))
                .lookingAt();
        in.reset();
        ImportFile file = new ImportFile(options, json ? JsonDump.UNIT : "line");
        try {
            if (json) {
                file.readJson(in, notices);
            } else {
                file.readExport(in);
            }
            file.finish();
            return file;
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    private void readExport(InputStream in) throws IOException {
        ExportReader reader = new ExportReader(in, options.maxRequestBytes());
        if (options.fromPrefix() != null && !reader.prefix().equals(RawText.bytes(options.fromPrefix()))) {
            throw CtlException.badArguments(
                    "--from-prefix is for JSON; this file has the prefix " + Quoted.of(reader.prefix()));
        }
        setPrefix(reader.prefix());
        for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
            add(entry);
        }
    }

    private void readJson(InputStream in, Consumer<String> notices) throws IOException {
        hasPrefix = options.fromPrefix() != null || options.toPrefix() != null;
        if (options.delete() && options.fromPrefix() == null) {
            throw CtlException.badArguments("--delete needs a file with a prefix, which --from-prefix names for JSON");
        }
        setPrefix(RawText.bytes(Objects.requireNonNullElse(options.fromPrefix(), "")));
        JsonDump.Summary summary = JsonDump.read(in, options.maxRequestBytes(), this::add);
        if (summary.partial() && options.delete()) {
            throw CtlException.badArguments("--delete needs all keys of a prefix, but the file has fewer than its"
                    + " \"count\", as after a filter; if the others are to be deleted, remove that field");
        }
        if (options.fromPrefix() == null && !target.isEmpty()) {
            notices.accept("JSON names no prefix, so " + Quoted.of(target)
                    + " is put before each key. To replace a prefix instead, pass --from-prefix.");
        }
        if (summary.leased() > 0) {
            notices.accept(
                    "Keys that are not imported, because they have a lease in the file: " + summary.leased() + ".");
        }
        if (summary.flagged() > 0) {
            notices.accept("Keys whose Consul flags are not imported: " + summary.flagged() + ".");
        }
    }

    private void setPrefix(ByteString prefix) {
        source = prefix;
        String to = options.toPrefix();
        target = to == null ? prefix : RawText.bytes(to);
        if (to != null
                && RawText.of(source).endsWith("/")
                && !to.isEmpty()
                && Character.isLetterOrDigit(to.codePointBefore(to.length()))) {
            throw CtlException.badArguments("the prefix " + Quoted.of(source) + " ends in /, so the new one needs a"
                    + " separator too, as in --to-prefix=" + to + "/");
        }
        if (options.delete() && target.isEmpty()) {
            throw CtlException.badArguments(
                    "--delete needs a file with a prefix; with an empty prefix, it would delete all other keys of the cluster");
        }
    }

    private void add(Entry entry) {
        position = entry.line();
        if (!entry.key().startsWith(source)) {
            throw error("the key does not start with --from-prefix");
        }
        ByteString key =
                source.equals(target) ? entry.key() : target.concat(entry.key().substring(source.size()));
        if (key.isEmpty()) {
            throw error("the key would be empty without its prefix");
        }
        if (!hasPrefix) {
            isOneKey = common == null;
            common = common == null ? key : common;
            int length = 0;
            while (length < Math.min(common.size(), key.size()) && common.byteAt(length) == key.byteAt(length)) {
                length++;
            }
            common = common.substring(0, length);
        }
        entries.add(new Entry(key, entry.value(), entry.line()));
    }

    private void finish() {
        entries.finish();
        if (options.delete() && entries.isEmpty()) {
            throw CtlException.badArguments(
                    "--delete needs a file with at least one key; to delete all keys with a prefix, use 'del --prefix'");
        }
    }

    /** Returns a prefix of all keys that {@link #next} returns. */
    ByteString prefix() {
        return common == null ? target : common;
    }

    /** Returns the arguments with which {@code revert} selects the keys. */
    String describe() {
        return isOneKey ? "--keys " + Quoted.of(prefix()) : KeyArguments.describe(prefix());
    }

    @Override
    public @Nullable KeyValue next() {
        Entry entry = entries.next();
        if (entry == null) {
            return null;
        }
        position = entry.line();
        return KeyValue.newBuilder().setKey(entry.key()).setValue(entry.value()).build();
    }

    /** Returns an exception for the latest entry. */
    ExportFormatException error(String reason) {
        return new ExportFormatException(unit, position, reason);
    }

    @Override
    public void close() throws IOException {
        entries.close();
    }
}
