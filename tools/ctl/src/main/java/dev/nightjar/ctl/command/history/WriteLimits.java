/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.connection.CtlException;
import picocli.CommandLine.Option;

/** The server's limits for a transaction. A client cannot query them, so they come from flags. */
record WriteLimits(int maxOperations, int maxRequestBytes) {
    /** The default of the server. */
    private static final int DEFAULT_MAX_REQUEST_BYTES = 1_572_864;

    /** The server counts its own header, which holds the user's name, against the request limit. */
    private static final int HEADER_BYTES = 512;

    /** The header of a request without a user is at least this large. */
    private static final int MIN_HEADER_BYTES = 13;

    /** Returns false if the server certainly rejects a request of this size. */
    boolean mayAllow(long bytes) {
        return bytes + MIN_HEADER_BYTES <= maxRequestBytes;
    }

    /** Returns true if the server certainly accepts a transaction of this size. */
    boolean allows(int operations, long bytes) {
        return operations <= maxOperations && bytes + HEADER_BYTES <= maxRequestBytes;
    }

    /** A picocli mixin. The other limit is the global option {@code --max-request-bytes}. */
    static final class Flags {
        @Option(
                names = "--max-txn-ops",
                paramLabel = "N",
                defaultValue = "128",
                description = "The server's limit on operations in a transaction. Default: ${DEFAULT-VALUE}.")
        private int maxTxnOps;

        WriteLimits limits(CommandContext context) {
            if (maxTxnOps < 1) {
                throw CtlException.badArguments("--max-txn-ops must be positive");
            }
            int maxRequestBytes = context.maxRequestBytes();
            return new WriteLimits(maxTxnOps, maxRequestBytes == 0 ? DEFAULT_MAX_REQUEST_BYTES : maxRequestBytes);
        }
    }
}
