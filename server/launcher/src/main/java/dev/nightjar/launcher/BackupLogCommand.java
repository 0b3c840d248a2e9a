/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.google.protobuf.ByteString;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.ArchiveLog;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.history.KeyChange;
import dev.nightjar.cli.history.LogFilter;
import dev.nightjar.cli.history.LogOptions;
import dev.nightjar.cli.history.LogPrinter;
import dev.nightjar.cli.history.ValueDiff;
import dev.nightjar.proto.v1.Author;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code nightjar backup log}: {@code ctl log} for an archive. */
@Command(
        name = "log",
        description = {
            "Lists who changed the keys with a prefix, and when, newest first.",
            "A TIME is RFC 3339, a local date or time such as 14:05, or an age such as 10m or 2d.",
            "Pass the time of a change to 'backup restore --at' to restore the state before that change."
        })
final class BackupLogCommand extends BackupCommand.ArchiveCommand {
    private enum Format {
        SIMPLE,
        TABLE,
        JSON;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    @Parameters(index = "1", arity = "0..1", paramLabel = "[PREFIX]", description = "Default: all keys.")
    private String prefix = "";

    @Mixin
    private LogOptions selection = new LogOptions();

    @Option(names = "--history", paramLabel = "NAME", description = "The history to read, if there are several.")
    private @Nullable String history;

    @Option(
            names = {"-w", "--write-out"},
            paramLabel = "FORMAT",
            description = "Output format: simple, table or json. Default: simple.")
    private Format format = Format.SIMPLE;

    BackupLogCommand(PrintStream out, PrintStream err) {
        super(out, err);
    }

    @Override
    void run(Archive archive, Catalog catalog) throws IOException {
        selection.validate(this::usageError);
        Branch branch = catalog.select(history);
        long newest = branch.newest().revision();
        if (selection.since().revision() > newest + 1) {
            throw usageError(selection.since().describeFuture("--since", newest));
        }
        ByteString start = ByteString.copyFromUtf8(prefix);
        LogFilter filter = selection.filter(err::println);
        var query = new ArchiveLog.Query(
                target(selection.since(), RestoreTarget.ofRevision(1)),
                target(selection.until(), RestoreTarget.LATEST),
                change -> change.key().startsWith(start) && filter.accept(convert(change)),
                selection.limit(),
                selection.diff());
        if (query.until().isAfter(branch.newest())) {
            err.println("Note: the backup ends at " + branch.newest().describe() + ".");
        }
        try (Rows rows = new Rows()) {
            new ArchiveLog(archive, branch, rows).list(query);
        } catch (UncheckedIOException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private static RestoreTarget target(Moment moment, RestoreTarget unset) {
        if (moment.time() != null) {
            return RestoreTarget.ofTime(moment.time(), Instant.now());
        }
        return moment.revision() == 0 ? unset : RestoreTarget.ofRevision(moment.revision());
    }

    private static KeyChange convert(ArchiveLog.Change change) {
        Author author =
                change.stamp().author().isKnown() ? change.stamp().author().toMessage() : Author.getDefaultInstance();
        return new KeyChange(
                change.revision(),
                change.stamp().millis(),
                new KeyChange.Author(author.getKindValue(), author.getName()),
                change.key(),
                change.version());
    }

    private void flush() {
        if (out.checkError()) {
            throw new UncheckedIOException("cannot write to standard output", new IOException());
        }
    }

    private record Row(KeyChange change, @Nullable ValueDiff values) {}

    /**
     * Prints the changes of each revision in their original order, although the archive is read backwards. A very large
     * revision is printed in chunks.
     */
    private final class Rows implements ArchiveLog.Listener, AutoCloseable {
        private static final int MAX_CHUNK_BYTES = 16 << 20;
        private static final int ROW_OVERHEAD_BYTES = 200;

        private final List<Row> chunk = new ArrayList<>();
        private long chunkBytes;
        private final LogPrinter printer =
                new LogPrinter(out::println, BackupLogCommand.this::flush, format == Format.JSON);

        @Override
        public void onChange(ArchiveLog.Change change, @Nullable ByteString previous) {
            if (chunkBytes > MAX_CHUNK_BYTES
                    || (!chunk.isEmpty() && chunk.getLast().change.revision() != change.revision())) {
                printChunk();
            }
            chunk.add(new Row(convert(change), selection.diff() ? new ValueDiff(previous, change.value()) : null));
            chunkBytes += ROW_OVERHEAD_BYTES + change.key().size();
            if (selection.diff()) {
                chunkBytes += change.value().size() + (previous == null ? 0 : previous.size());
            }
        }

        private void printChunk() {
            while (!chunk.isEmpty()) {
                Row row = chunk.removeLast();
                printer.add(row.change, row.values);
            }
            chunkBytes = 0;
            printer.flush();
        }

        @Override
        public void close() {
            printChunk();
        }

        @Override
        public void onRevisionEnd() {
            printChunk();
            printer.endRow();
            printer.flush();
        }

        @Override
        public void onWarning(String message) {
            err.println("Warning: " + message);
        }
    }
}
