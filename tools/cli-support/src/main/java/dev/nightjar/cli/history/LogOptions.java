/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.history;

import dev.nightjar.cli.Moment;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select changes. */
public final class LogOptions {
    @Option(names = "--since", paramLabel = "REV|TIME", description = "List the changes from this revision or time on.")
    private Moment since = Moment.UNSET;

    @Option(
            names = "--until",
            paramLabel = "REV|TIME",
            description = "List the changes up to this revision, or before this time.")
    private Moment until = Moment.UNSET;

    @Option(
            names = "--author",
            paramLabel = "NAME",
            description = "List only the changes of this user, certificate name, IP address or expired lease.")
    private @Nullable String author;

    @Option(names = "--kind", paramLabel = "put|delete", description = "List only changes of this kind.")
    private @Nullable String kind;

    @Option(names = "--limit", paramLabel = "COUNT", description = "List only the newest COUNT matching revisions.")
    private long limit;

    @Option(names = "--diff", description = "List each changed key, with a diff of its old and new value.")
    private boolean diff;

    /** @param usageError creates the exception for a message */
    public void validate(Function<String, RuntimeException> usageError) {
        if (kind != null && !kind.equals("put") && !kind.equals("delete")) {
            throw usageError.apply("--kind must be put or delete");
        }
        if (limit < 0 || since.revision() < 0 || until.revision() < 0) {
            throw usageError.apply("--limit, --since and --until must not be negative");
        }
        if (until.revision() != 0 && since.revision() > until.revision()) {
            throw usageError.apply("--since is after --until");
        }
        if (since.time() != null && until.time() != null && !since.time().isBefore(until.time())) {
            throw usageError.apply("--since (%s) is not before --until (%s)"
                    .formatted(
                            Moment.format(since.time().toEpochMilli()),
                            Moment.format(until.time().toEpochMilli())));
        }
    }

    public Moment since() {
        return since;
    }

    public Moment until() {
        return until;
    }

    /** Returns the maximum number of revisions, which is {@link Long#MAX_VALUE} by default. */
    public long limit() {
        return limit == 0 ? Long.MAX_VALUE : limit;
    }

    public boolean diff() {
        return diff;
    }

    /** @param notices receives lines for standard error */
    public LogFilter filter(Consumer<String> notices) {
        return new LogFilter(author, kind, notices);
    }
}
