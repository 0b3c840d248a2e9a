/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.errorprone.annotations.FormatMethod;
import dev.nightjar.api.etcdserverpb.Compare;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.client.RawText;
import dev.nightjar.ctl.client.RpcErrors;
import dev.nightjar.ctl.print.Quoted;
import io.grpc.StatusRuntimeException;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Writes an earlier state of a prefix as new revisions. Not thread-safe.
 *
 * <p>The plan is the difference between a fixed base revision and the target. Each write is conditional on its key being
 * as in the base revision. A second run has a new base, and so plans only what the first has left. The transactions are
 * kept in a temporary file, because they can exceed the heap, and the target may be compacted before they are sent.
 */
final class Revert implements Closeable {
    private static final int MAX_LISTED_KEYS = 20;

    /** The server counts its own header, which holds the user's name, against the request limit. */
    private static final int HEADER_BYTES = 512;

    /** The server's limits for a transaction. */
    record Limits(int maxOperations, int maxBytes) {}

    private final Connection connection;
    private final String prefix;
    private final Limits limits;
    private final PrintStream out;
    private final SeekableByteChannel plan;
    private final Map<Long, Boolean> leaseExists = new HashMap<>();
    private final TxnRequest.Builder batch = TxnRequest.newBuilder();

    private long batchBytes;
    private long base;
    private long puts;
    private long deletes;
    private long leased;
    private long skipped;
    private long transactions;

    Revert(Connection connection, String prefix, Limits limits, PrintStream out) throws IOException {
        this.connection = connection;
        this.prefix = prefix;
        this.limits = limits;
        this.out = out;
        this.plan = Files.newByteChannel(Files.createTempFile("nightjar-revert", null), READ, WRITE, DELETE_ON_CLOSE);
    }

    /** Makes and prints the plan, and returns whether it changes anything. Call this once, before {@link #apply}. */
    boolean plan(long target) {
        PrefixHistory history = new PrefixHistory(connection, prefix);
        base = history.currentRevision();
        history.diff(base, target, this::add);
        endBatch();
        if (puts + deletes > MAX_LISTED_KEYS || skipped > MAX_LISTED_KEYS) {
            print("... for all keys, run: diff %s --from %d --to %d", Quoted.of(RawText.bytes(prefix)), base, target);
        }
        if (skipped > 0) {
            print("Keys that are not reverted, because their lease has ended: %d.", skipped);
        }
        if (transactions == 0) {
            print("Nothing to write.");
            return false;
        }
        print("From revision %d back to %d: %d to put, %d to delete.", base, target, puts, deletes);
        if (leased > 0) {
            print("Warning: keys with a lease: %d. Reverting those of a lock or an election breaks it.", leased);
        }
        if (transactions == 1) {
            print("This is one transaction.");
        } else {
            print(
                    "This is not atomic: it takes %d transactions. If it is interrupted, run the command again.",
                    transactions);
        }
        return true;
    }

    private void add(Difference difference) {
        if (hasEndedLease(difference)) {
            if (++skipped <= MAX_LISTED_KEYS) {
                print("! %s is not reverted, because its lease has ended", Quoted.of(difference.key()));
            }
            return;
        }
        if (difference.to() == null) {
            deletes++;
        } else {
            puts++;
        }
        if (lease(difference.from()) != 0 || lease(difference.to()) != 0) {
            leased++;
        }
        if (puts + deletes <= MAX_LISTED_KEYS) {
            print("%s", difference.summary());
        }
        TxnRequest write = guardedWrite(difference);
        if (batch.getSuccessCount() == limits.maxOperations()
                || batchBytes + write.getSerializedSize() + HEADER_BYTES > limits.maxBytes()) {
            endBatch();
        }
        batch.mergeFrom(write);
        batchBytes += write.getSerializedSize();
    }

    private void endBatch() {
        if (batchBytes == 0) {
            return;
        }
        try {
            batch.build().writeDelimitedTo(Channels.newOutputStream(plan));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        transactions++;
        batch.clear();
        batchBytes = 0;
    }

    /**
     * Applies the plan.
     *
     * @throws CtlException with the progress so far, at the first failure
     */
    void apply() throws IOException {
        InputStream in = Channels.newInputStream(plan.position(0));
        long written = 0;
        long revision = base;
        for (long i = 0; i < transactions; i++) {
            TxnRequest request = TxnRequest.parseDelimitedFrom(in);
            try {
                revision = commit(request);
            } catch (CtlException | StatusRuntimeException e) {
                throw new CtlException(
                        ExitCode.ERROR,
                        """
                        %s
                        Stopped at %s; %d of %d keys are known to be reverted.
                        Run the command again for a new plan, or undo this run by reverting to revision %d.""".formatted(
                                        RpcErrors.message(e),
                                        Quoted.of(request.getCompare(0).getKey()),
                                        written,
                                        puts + deletes,
                                        base),
                        e);
            }
            written += request.getSuccessCount();
        }
        print("Reverted at revision %d. To undo this run, revert to revision %d.", revision, base);
    }

    /** Returns the new revision. */
    private long commit(TxnRequest request) {
        TxnResponse response;
        try {
            response = connection.kv().txn(request);
        } catch (StatusRuntimeException e) {
            if (!RpcErrors.isTooLarge(e.getStatus())) {
                throw e;
            }
            throw new CtlException(
                    ExitCode.ERROR,
                    RpcErrors.message(e) + "; pass the server's --max-txn-ops and --max-request-bytes, or raise them",
                    e);
        }
        if (!response.getSucceeded()) {
            String key = request.getCompareList().stream()
                    .filter(compare -> !connection
                            .kv()
                            .txn(TxnRequest.newBuilder().addCompare(compare).build())
                            .getSucceeded())
                    .map(compare -> Quoted.of(compare.getKey()))
                    .findFirst()
                    .orElse("a key");
            throw new CtlException(ExitCode.ERROR, key + " has changed since revision " + base);
        }
        return response.getHeader().getRevision();
    }

    private static long lease(@Nullable KeyValue key) {
        return key == null ? 0 : key.getLease();
    }

    private boolean hasEndedLease(Difference difference) {
        long lease = lease(difference.to());
        return lease != 0
                && !leaseExists.computeIfAbsent(
                        lease,
                        id -> connection
                                        .leases()
                                        .leaseTimeToLive(LeaseTimeToLiveRequest.newBuilder()
                                                .setID(id)
                                                .build())
                                        .getTTL()
                                >= 0);
    }

    private static TxnRequest guardedWrite(Difference difference) {
        KeyValue current = difference.from();
        KeyValue old = difference.to();
        RequestOp.Builder write = RequestOp.newBuilder();
        if (old == null) {
            write.setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(difference.key()));
        } else {
            write.setRequestPut(PutRequest.newBuilder()
                    .setKey(difference.key())
                    .setValue(old.getValue())
                    .setLease(old.getLease()));
        }
        return TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setKey(difference.key())
                        .setTarget(Compare.CompareTarget.MOD)
                        .setResult(Compare.CompareResult.EQUAL)
                        .setModRevision(current == null ? 0 : current.getModRevision()))
                .addSuccess(write)
                .build();
    }

    @FormatMethod
    private void print(String format, Object... arguments) {
        out.print(String.format(format, arguments) + "\n");
    }

    @Override
    public void close() throws IOException {
        plan.close();
    }
}
