/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.history;

import dev.nightjar.cli.history.KeyChange.Author;
import java.net.InetAddress;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Selects changes by author and kind, and reports once that there are some without a time. Not thread-safe. */
public final class LogFilter {
    private final @Nullable String author;
    private final @Nullable InetAddress host;
    private final @Nullable String kind;
    private final Consumer<String> notices;
    private boolean reportedMissingTime;

    LogFilter(@Nullable String author, @Nullable String kind, Consumer<String> notices) {
        this.author = author;
        this.host = author == null ? null : address(author);
        this.kind = kind;
        this.notices = notices;
    }

    public boolean needsAuthors() {
        return author != null;
    }

    public boolean accept(KeyChange entry) {
        if (entry.millis() == 0 && !reportedMissingTime) {
            reportedMissingTime = true;
            notices.accept("Note: revision " + entry.revision() + " and earlier ones have no time or author,"
                    + " because they were written by etcd.");
        }
        return (kind == null || kind.equals("delete") == entry.isDelete())
                && (author == null || matches(entry.author()));
    }

    private boolean matches(Author candidate) {
        String name = candidate.displayName();
        return name.equals(author)
                || switch (candidate.kind()) {
                    case Author.LEASE -> ("lease " + name).equals(author);
                    case Author.ADDRESS ->
                        host != null && host.equals(address(name.substring(0, Math.max(0, name.lastIndexOf(':')))));
                    default -> false;
                };
    }

    private static @Nullable InetAddress address(String literal) {
        try {
            return InetAddress.ofLiteral(literal);
        } catch (IllegalArgumentException _) {
            return null;
        }
    }
}
