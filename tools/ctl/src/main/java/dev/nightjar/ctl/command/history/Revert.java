/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.errorprone.annotations.FormatMethod;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Writes an earlier state of a prefix, or of single keys, as new revisions. Not thread-safe.
 *
 * <p>The plan is the difference between a fixed base revision and the target. Each write is conditional on its key
 * being as in the base revision, and a key that cannot be written is skipped without blocking the others. A second run
 * has a new base, and so plans only what the first has left. The transactions are kept in a temporary file, because
 * they can exceed the heap, and the target may be compacted before they are sent.
 */
final class Revert implements Closeable {
    private static final int MAX_LISTED_KEYS = 20;

    /** The server counts its own header, which holds the user's name, against the request limit. */
    private static final int HEADER_BYTES = 512;

    /**
     * @param maxOperations the server's limit for a transaction
     * @param maxBytes the server's limit for a request
     * @param excluded prefixes that are left as they are
     * @param overwrite whether to write keys that have changed since the plan
     */
    record Options(int maxOperations, int maxBytes, List<ByteString> excluded, boolean overwrite) {}

    private final Connection connection;
    private final @Nullable String prefix;
    private final long maxListedKeys;
    private final Options options;
    private final PrintStream out;
    private final SeekableByteChannel plan;
    private final Map<Long, Boolean> leaseExists = new HashMap<>();
    private final TxnRequest.Builder batch = TxnRequest.newBuilder();

    private long batchBytes;
    private long base;
    private String undoTarget = "";
    private long puts;
    private long deletes;
    private long leased;
    private long skipped;
    private long transactions;
    private long written;
    private long revision;
    private boolean denied;

    /**
     * {@code prefix} is null for single keys. In that case the plan lists all keys, because the {@code diff} command
     * cannot show them.
     */
    Revert(Connection connection, @Nullable String prefix, Options options, PrintStream out) throws IOException {
        this.connection = connection;
        this.prefix = prefix;
        this.maxListedKeys = prefix == null ? Long.MAX_VALUE : MAX_LISTED_KEYS;
        this.options = options;
        this.out = out;
        this.plan = Files.newByteChannel(Files.createTempFile("nightjar-revert", null), READ, WRITE, DELETE_ON_CLOSE);
    }

    /** Makes and prints the plan, and returns whether it changes anything. Call this once, before {@link #apply}. */
    boolean plan(RangeHistory history, OldState target) {
        base = history.currentRevision();
        boolean fromCopy = target.copy() != null;
        undoTarget = "revision " + base + (fromCopy ? " without the --from-* flags" : "");
        RangeHistory.diff(history.keysAt(base), target.keys(), this::add);
        endBatch();
        if (prefix != null && Math.max(puts + deletes, skipped) > maxListedKeys) {
            String diff = "diff " + Quoted.of(RawText.bytes(prefix));
            if (fromCopy) {
                print(
                        "... to list all keys, run %s with the same --from-* flags and --from %d (it shows + and - swapped)",
                        diff, target.revision());
            } else {
                print("... to list all keys, run: %s --from %d --to %d", diff, base, target.revision());
            }
        }
        if (skipped > 0) {
            print("Keys that are not reverted, because their lease has ended: %d.", skipped);
        }
        if (transactions == 0) {
            print("Nothing to write.");
            requireComplete();
            return false;
        }
        String old = fromCopy ? "revision " + target.revision() + " of the copy" : Long.toString(target.revision());
        print("From revision %d back to %s: %d to put, %d to delete.", base, old, puts, deletes);
        if (leased > 0) {
            print(
                    "Warning: keys with a lease: %d. Reverting a key of a lock or an election breaks"
                            + " that lock or election.",
                    leased);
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
        if (options.excluded().stream().anyMatch(difference.key()::startsWith)) {
            return;
        }
        if (hasEndedLease(difference)) {
            if (++skipped <= maxListedKeys) {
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
        if (puts + deletes <= maxListedKeys) {
            print("%s", difference.summary());
        }
        TxnRequest write = guardedWrite(difference);
        if (batch.getSuccessCount() == options.maxOperations()
                || batchBytes + write.getSerializedSize() + HEADER_BYTES > options.maxBytes()) {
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
     * Applies the plan, and lists the keys that it leaves.
     *
     * @throws CtlException if a key was left, or at the first failure that is not specific to a key
     */
    void apply() throws IOException {
        InputStream in = Channels.newInputStream(plan.position(0));
        for (long i = 0; i < transactions; i++) {
            TxnRequest request = TxnRequest.parseDelimitedFrom(in);
            try {
                commit(IntStream.range(0, request.getSuccessCount())
                        .mapToObj(index -> new Write(request.getCompare(index), request.getSuccess(index)))
                        .toList());
            } catch (StatusRuntimeException e) {
                String hint = RpcErrors.isTooLarge(e.getStatus())
                        ? "; set --max-txn-ops and --max-request-bytes to the server's limits, or raise the"
                                + " limits on the server"
                        : "";
                String key = Quoted.of(request.getCompare(0).getKey());
                String reason = RpcErrors.message(e) + hint + "\nStopped at " + key;
                throw new CtlException(ExitCode.ERROR, incomplete(reason, "for a new plan", true), e);
            }
        }
        requireComplete();
        print("Reverted at revision %d. To undo this run, revert to %s.", revision, undoTarget);
    }

    private void requireComplete() {
        if (written < puts + deletes) {
            String flags = prefix == null ? "--overwrite" : "--overwrite and --exclude";
            String reason = denied ? "permission denied" : "some keys were not reverted; see " + flags;
            String retry = denied ? "as a user with write permission for the denied keys" : "for a new plan";
            throw new CtlException(ExitCode.ERROR, incomplete(reason, retry, written > 0));
        }
        if (skipped > 0) {
            String reason = "keys whose lease has ended cannot be reverted";
            String retry = prefix == null ? "without those keys" : "with --exclude for those keys";
            throw new CtlException(ExitCode.ERROR, incomplete(reason, retry, written > 0));
        }
    }

    private String incomplete(String reason, String retry, boolean mayHaveWritten) {
        out.flush(); // so that the list of keys precedes the error
        String undo = mayHaveWritten ? ", or undo this run by reverting to " + undoTarget : "";
        return "%s; %d of %d keys are known to be reverted.\nRun the command again %s%s."
                .formatted(reason, written, puts + deletes + skipped, retry, undo);
    }

    private record Write(Compare guard, RequestOp operation) {}

    /** Commits the writes in one transaction if possible, without those whose key has changed. */
    private void commit(List<Write> writes) {
        List<Write> remaining = new ArrayList<>(writes);
        try {
            while (!remaining.isEmpty() && !tryCommit(remaining)) {
                for (Write write : List.copyOf(remaining)) {
                    if (!connection
                            .kv()
                            .txn(TxnRequest.newBuilder()
                                    .addCompare(write.guard())
                                    .build())
                            .getSucceeded()) {
                        remaining.remove(write);
                        leave(write, "it has changed since revision " + base);
                    }
                }
            }
        } catch (StatusRuntimeException e) {
            Status.Code code = e.getStatus().getCode();
            boolean isKeyRejected = code == Status.Code.PERMISSION_DENIED || code == Status.Code.NOT_FOUND; // its lease
            if (remaining.size() == 1 && RpcErrors.isTooLarge(e.getStatus())) {
                leave(
                        remaining.getFirst(),
                        options.overwrite()
                                ? "its value exceeds the server's request limit"
                                : "its value is too large for a conditional write, and needs --overwrite");
            } else if (!isKeyRejected) {
                throw e;
            } else if (remaining.size() == 1) {
                denied |= code == Status.Code.PERMISSION_DENIED;
                leave(remaining.getFirst(), "the server has rejected it: " + RpcErrors.message(e));
            } else {
                commit(remaining.subList(0, remaining.size() / 2));
                commit(remaining.subList(remaining.size() / 2, remaining.size()));
            }
        }
    }

    /** Returns false if a key has changed. */
    private boolean tryCommit(List<Write> writes) {
        RequestOp first = writes.getFirst().operation();
        if (options.overwrite() && writes.size() == 1 && first.hasRequestPut()) {
            // The largest values fit only into a plain put.
            revision = connection.kv().put(first.getRequestPut()).getHeader().getRevision();
        } else {
            TxnRequest.Builder request = TxnRequest.newBuilder();
            for (Write write : writes) {
                request.addSuccess(write.operation());
                if (!options.overwrite()) {
                    request.addCompare(write.guard());
                }
            }
            TxnResponse response = connection.kv().txn(request.build());
            if (!response.getSucceeded()) {
                return false;
            }
            revision = response.getHeader().getRevision();
        }
        written += writes.size();
        return true;
    }

    private void leave(Write write, String reason) {
        print("! %s is not reverted, because %s", Quoted.of(write.guard().getKey()), reason);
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
