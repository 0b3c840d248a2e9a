/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.cli.Moment;
import dev.nightjar.cli.history.KeyChange;
import dev.nightjar.cli.history.LogFilter;
import dev.nightjar.cli.history.ValueDiff;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.v1.FindRevisionResponse;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Reads the selected changes of a period with {@code History.Log}, newest first and a page at a time. Not thread-safe. */
final class LogReader {
    private final Connection connection;
    private final LogFilter filter;
    private final Console console;
    private final LogRequest.Builder request = LogRequest.newBuilder();
    private final LogValues values;
    private boolean seenChanges;
    private long sinceMillis;
    private long untilMillis = Long.MAX_VALUE;
    private long periodStart;
    private long compactRevision;

    /** The current revision at the first page, and whether the user may see authors. */
    record Start(long revision, boolean authors) {}

    LogReader(Connection connection, KeyRange range, LogFilter filter, Console console) {
        this.connection = connection;
        this.filter = filter;
        this.console = console;
        request.setRange(message(range));
        values = new LogValues(connection, () -> head().getCompactRevision());
        // A page takes time in proportion to the store, so only this wait for a member has a deadline.
        var _ = connection.findRevision(0);
    }

    private static dev.nightjar.proto.v1.KeyRange message(KeyRange range) {
        return dev.nightjar.proto.v1.KeyRange.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .build();
    }

    /** Returns a page without entries, for its revisions. */
    private LogResponse head() {
        return connection
                .historyWithoutDeadline()
                .log(LogRequest.newBuilder()
                        .setRange(request.getRange())
                        .setMinRevision(Long.MAX_VALUE)
                        .build());
    }

    /** Rejects revisions that do not exist. A period may start at the next one, as for a script that polls. */
    void rejectFuture(Moment since, Moment until) {
        if (since.revision() == 0 && until.revision() == 0) {
            return;
        }
        long current = head().getRevision();
        if (since.revision() > current + 1) {
            throw CtlException.badArguments(since.describeFuture("--since", current));
        }
        if (until.revision() > current) {
            throw CtlException.badArguments(until.describeFuture("--until", current));
        }
    }

    /** Returns whether the server has listed any change, before the filters. */
    boolean hasSeenChanges() {
        return seenChanges;
    }

    /** Returns whether any change of a range is known. It is false if the user may not read the range. */
    boolean hasHistory(KeyRange range) {
        try {
            LogRequest newest =
                    LogRequest.newBuilder().setRange(message(range)).setLimit(1).build();
            LogResponse page = connection.historyWithoutDeadline().log(newest);
            return page.getEntriesCount() > 0 || page.getMore();
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.PERMISSION_DENIED) {
                throw e;
            }
            return false;
        }
    }

    /** Limits the period. The server narrows it where it can; older changes are compared with the times here. */
    void select(Moment since, Moment until) {
        request.setMinRevision(since.revision()).setMaxRevision(until.revision());
        if (since.time() != null) {
            sinceMillis = since.time().toEpochMilli();
            request.setMinRevision(Moments.findBefore(connection, since.time()).getRevision() + 1);
        }
        if (until.time() != null) {
            untilMillis = until.time().toEpochMilli();
            FindRevisionResponse found = Moments.findBefore(connection, until.time());
            request.setMaxRevision(Math.max(found.getRevision(), found.getOldestRevision()));
        }
    }

    /** Passes on the changes of at most {@code limit} revisions. A revision may span several pages. Call this once. */
    Start read(long limit, Consumer<List<LogEntry>> pages) {
        LogResponse page = connection.historyWithoutDeadline().log(request.build());
        long revision = page.getRevision();
        boolean authors = true;
        if (request.getMaxRevision() == 0 || request.getMaxRevision() > revision) {
            request.setMaxRevision(revision);
        }
        long remaining = limit;
        long lastSelected = 0;
        while (true) {
            if (authors && page.getAuthorsHidden()) { // the permission may be revoked between pages
                authors = false;
                onAuthorsHidden();
            }
            compactRevision = page.getCompactRevision();
            seenChanges |= page.getEntriesCount() > 0;
            boolean more = page.getMore();
            List<LogEntry> selected = new ArrayList<>();
            for (LogEntry entry : page.getEntriesList()) {
                boolean complete = remaining == 0 && entry.getRevision() != lastSelected;
                boolean accepted = !complete && filter.accept(toChange(entry)) && entry.getTimeMs() < untilMillis;
                if (complete || entry.getTimeMs() < sinceMillis) {
                    more = false;
                    break;
                }
                if (accepted) {
                    remaining -= entry.getRevision() == lastSelected ? 0 : 1;
                    lastSelected = entry.getRevision();
                    selected.add(entry);
                }
                request.setMaxRevision(entry.getRevision()).setAfterKey(entry.getKey());
            }
            pages.accept(selected);
            if (!more) {
                break;
            }
            page = connection.historyWithoutDeadline().log(request.build());
        }
        periodStart = remaining == 0 ? lastSelected : request.getMinRevision();
        return new Start(revision, authors);
    }

    private void onAuthorsHidden() {
        String reason = "authors are shown only to users with write permission for the whole prefix";
        if (filter.needsAuthors()) {
            throw new CtlException(ExitCode.ERROR, "cannot use --author: " + reason);
        }
        console.notice("Note: " + reason + ".");
    }

    static KeyChange toChange(LogEntry entry) {
        var author = new KeyChange.Author(
                entry.getAuthor().getKindValue(), entry.getAuthor().getName());
        return new KeyChange(entry.getRevision(), entry.getTimeMs(), author, entry.getKey(), entry.getVersion());
    }

    /** Prints a note if the period that was read reaches into compacted history. */
    void reportCompaction() {
        if (periodStart < compactRevision) {
            console.notice("Note: the history before revision " + compactRevision
                    + " has been compacted. Only the last put of each key that existed then remains.\n"
                    + Moments.COMPACTION_HINT);
        }
    }

    /** Passes on each change with its values, and runs {@code afterBatch} before it waits for more of them. */
    void withValues(List<LogEntry> entries, BiConsumer<LogEntry, ValueDiff> action, Runnable afterBatch) {
        values.noteCompaction(compactRevision);
        for (int index = 0; index < entries.size(); ) {
            for (ValueDiff diff : values.readFirst(entries.subList(index, entries.size()))) {
                action.accept(entries.get(index++), diff);
            }
            afterBatch.run();
        }
    }
}
