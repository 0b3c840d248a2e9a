/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.api.v1.Author;
import dev.nightjar.api.v1.Event;
import dev.nightjar.api.v1.LogEntry;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.print.LogPrinter;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/** Selects changes by author and kind, and reports once that there are some without a time. Not thread-safe. */
final class LogFilter {
    private final @Nullable String author;
    private final @Nullable InetAddress host;
    private final Event.@Nullable Type kind;
    private final Console console;
    private boolean reportedMissingTime;

    LogFilter(@Nullable String author, @Nullable String kind, Console console) {
        this.author = author;
        this.host = author == null ? null : address(author);
        this.kind = switch (kind) {
            case null -> null;
            case "put" -> Event.Type.PUT;
            case "delete" -> Event.Type.DELETE;
            default -> throw CtlException.badArguments("--kind must be put or delete");
        };
        this.console = console;
    }

    void onAuthorsHidden() {
        String reason = "authors are hidden without write permission for the whole prefix";
        if (author != null) {
            throw new CtlException(ExitCode.ERROR, "cannot use --author: " + reason);
        }
        console.notice("Note: " + reason + ".");
    }

    boolean accept(LogEntry entry) {
        if (entry.getTimeMs() == 0 && !reportedMissingTime) {
            reportedMissingTime = true;
            console.notice("Note: revision " + entry.getRevision() + " and earlier ones have no time or author,"
                    + " because they were written by etcd.");
        }
        return (kind == null || kind == entry.getType()) && (author == null || matches(entry.getAuthor()));
    }

    private boolean matches(Author candidate) {
        String name = LogPrinter.name(candidate);
        return name.equals(author)
                || switch (candidate.getKind()) {
                    case LEASE -> ("lease " + name).equals(author);
                    case ADDRESS ->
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
