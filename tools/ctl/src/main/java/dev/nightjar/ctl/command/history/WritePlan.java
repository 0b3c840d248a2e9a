/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.errorprone.annotations.FormatMethod;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.TemporaryFiles;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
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
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The writes of {@code revert} or {@code import}: prints them, asks for confirmation, and applies them. Not thread-safe.
 *
 * <p>The plan is the difference between a fixed base revision and a target. Each write is conditional on its key being
 * as in the base revision, and a key that cannot be written is skipped without blocking the others. A second run has a new
 * base, and so plans only what the first has left. The transactions are kept in a temporary file, because they can exceed
 * the heap, and the target may be compacted before they are sent.
 *
 * <p>No planned key has a lease, and a key that gets one meanwhile is left even with {@code overwrite}.
 *
 * <p>The largest keys and values fit only into a request without a condition. Their condition is checked just before the
 * write, and afterwards against the revision that preceded it, so that a lost update is reported.
 */
final class WritePlan implements Closeable {
    /**
     * @param maxListedKeys how many of the planned keys, and how many of the skipped keys, are printed
     * @param overwrite whether to write keys that have changed since the plan
     */
    record Options(WriteLimits limits, long maxListedKeys, boolean overwrite) {}

    /**
     * The parts of the messages that differ between the commands.
     *
     * @param done what happens to a key, such as "reverted"
     * @param undoTarget completes "revert ...", such as "to revision 7"
     * @param leftError the error if keys were left while the plan was applied
     * @param skippedError the error if keys were {@linkplain #skip skipped}
     * @param skippedRetry how or when to run the command again in that case
     */
    record Wording(String done, String undoTarget, String leftError, String skippedError, String skippedRetry) {}

    private final Connection connection;
    private final long base;
    private final Options options;
    private final Wording wording;
    private final PrintStream out;
    private final SeekableByteChannel plan;
    private final TxnRequest.Builder batch = TxnRequest.newBuilder();

    private long batchBytes;
    private long puts;
    private long deletes;
    private long skipped;
    private long nearLimit;
    private long transactions;
    private long written;
    private long revision;
    private boolean denied;

    WritePlan(Connection connection, long base, Options options, Wording wording, PrintStream out) throws IOException {
        this.connection = connection;
        this.base = base;
        this.options = options;
        this.wording = wording;
        this.out = out;
        this.plan = TemporaryFiles.open();
    }

    /** Notes a key that differs from the target, but cannot be written. The command will fail after its other writes. */
    void skip(ByteString key, String reason) {
        if (++skipped <= options.maxListedKeys()) {
            leave(key, reason);
        }
    }

    /** Returns whether some keys have not been printed. */
    boolean isAbridged() {
        return Math.max(puts + deletes, skipped) > options.maxListedKeys();
    }

    /** Adds a write. Keys must be added in key order, and have no lease on either side. */
    void add(Difference difference) {
        if (difference.to() == null) {
            deletes++;
        } else {
            puts++;
        }
        if (puts + deletes <= options.maxListedKeys()) {
            print("%s", difference.summary());
        }
        TxnRequest write = guardedWrite(difference);
        if (!options.limits().allows(batch.getSuccessCount() + 1, batchBytes + write.getSerializedSize())) {
            endBatch();
        }
        if (!options.limits().allows(1, write.getSerializedSize())) {
            nearLimit++;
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
     * Prints the totals, applies the plan, and lists the keys that it leaves. Call this once, after the last key.
     *
     * @param direction names the base and the target
     * @param confirmation throws if the user does not agree; it is not run if there is nothing to write
     * @throws CtlException if a key was left, or at the first failure that is not specific to a key
     */
    void execute(String direction, Runnable confirmation) throws IOException {
        endBatch();
        if (transactions == 0) {
            print("Nothing to write.");
            requireComplete();
            return;
        }
        if (nearLimit > 0) {
            print(
                    "Keys near the request limit, for which a simultaneous change may be detected only after the write: %d.",
                    nearLimit);
        }
        print("%s: %d to put, %d to delete.", direction, puts, deletes);
        if (transactions == 1) {
            print("This is one transaction.");
        } else {
            print(
                    "This is not atomic: it takes %d transactions. If it is interrupted, run the command again.",
                    transactions);
        }
        confirmation.run();
        apply();
        requireComplete();
        String done =
                Character.toUpperCase(wording.done().charAt(0)) + wording.done().substring(1);
        print(
                "%s at revision %d. To undo this run and any later changes, revert %s.",
                done, revision, wording.undoTarget());
    }

    private void apply() throws IOException {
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
                String reason = RpcErrors.message(e) + hint + "\n" + describeStop(request, i);
                throw new CtlException(ExitCode.ERROR, incomplete(reason, "for a new plan", true), e);
            }
        }
    }

    /** Even an error does not prove that nothing was written: etcd applies the write that exceeds its quota. */
    private String describeStop(TxnRequest failed, long index) {
        String first = Quoted.of(failed.getCompareList().getFirst().getKey());
        String last = Quoted.of(failed.getCompareList().getLast().getKey());
        String text = "The write of %s failed, but it may have been applied"
                .formatted(failed.getCompareCount() == 1 ? first : "the keys from " + first + " to " + last);
        if (index > 0) {
            text += ". Earlier keys are " + wording.done() + " unless they are marked with !";
        }
        return index + 1 < transactions ? text + ". Later keys are unchanged" : text;
    }

    private void requireComplete() {
        if (written < puts + deletes) {
            String reason = denied ? "permission denied" : wording.leftError();
            String retry = denied ? "as a user with write permission for the denied keys" : "for a new plan";
            throw new CtlException(ExitCode.ERROR, incomplete(reason, retry, written > 0));
        }
        if (skipped > 0) {
            throw new CtlException(
                    ExitCode.ERROR, incomplete(wording.skippedError(), wording.skippedRetry(), written > 0));
        }
    }

    private String incomplete(String reason, String retry, boolean mayHaveWritten) {
        out.flush(); // so that the list of keys precedes the error
        String undo =
                mayHaveWritten ? ", or undo this run and any later changes by reverting " + wording.undoTarget() : "";
        return "%s; %d of %d keys are known to be %s.\nRun the command again %s%s."
                .formatted(reason, written, puts + deletes + skipped, wording.done(), retry, undo);
    }

    private record Write(Compare guard, RequestOp operation) {
        ByteString key() {
            return guard.getKey();
        }
    }

    /** Commits the writes in one transaction if possible, without those whose key has changed. */
    private void commit(List<Write> writes) {
        List<Write> remaining = new ArrayList<>(writes);
        try {
            while (!remaining.isEmpty() && !tryCommit(remaining)) {
                for (Write write : List.copyOf(remaining)) {
                    if (!holds(write.guard())) {
                        remaining.remove(write);
                        leave(
                                write.key(),
                                options.overwrite() ? "it has a lease" : "it has changed since revision " + base);
                    }
                }
            }
        } catch (StatusRuntimeException e) {
            if (remaining.size() == 1 && RpcErrors.isTooLarge(e.getStatus())) {
                leave(remaining.getFirst().key(), "it exceeds the server's request limit");
            } else if (e.getStatus().getCode() != Status.Code.PERMISSION_DENIED) {
                throw e;
            } else if (remaining.size() == 1) {
                denied = true;
                leave(remaining.getFirst().key(), "the server has rejected it: " + RpcErrors.message(e));
            } else {
                commit(remaining.subList(0, remaining.size() / 2));
                commit(remaining.subList(remaining.size() / 2, remaining.size()));
            }
        }
    }

    /** Returns false if a guard does not hold. */
    private boolean tryCommit(List<Write> writes) {
        TxnRequest.Builder request = TxnRequest.newBuilder();
        writes.forEach(write -> request.addCompare(write.guard()).addSuccess(write.operation()));
        try {
            TxnResponse response = connection.kv().txn(request.build());
            if (!response.getSucceeded()) {
                return false;
            }
            revision = response.getHeader().getRevision();
        } catch (StatusRuntimeException e) {
            if (writes.size() > 1 || !RpcErrors.isTooLarge(e.getStatus())) {
                throw e;
            }
            if (!holds(writes.getFirst().guard())) {
                return false;
            }
            commitUnguarded(writes.getFirst());
        }
        written += writes.size();
        return true;
    }

    /** @throws CtlException if the guard did not hold when the write was applied, or if that cannot be found out */
    private void commitUnguarded(Write write) {
        if (write.operation().hasRequestPut()) {
            revision = connection
                    .kv()
                    .put(write.operation().getRequestPut())
                    .getHeader()
                    .getRevision();
        } else {
            DeleteRangeResponse response =
                    connection.kv().deleteRange(write.operation().getRequestDeleteRange());
            revision = response.getHeader().getRevision();
            if (response.getDeleted() == 0) {
                return;
            }
        }
        String subject = "the write of " + Quoted.of(write.key()) + " at revision " + revision;
        String reason;
        try {
            KeyValue replaced = connection
                    .kv()
                    .range(RangeRequest.newBuilder()
                            .setKey(write.key())
                            .setRevision(revision - 1)
                            .build())
                    .getKvsList()
                    .stream()
                    .findFirst()
                    .orElse(KeyValue.getDefaultInstance());
            if (options.overwrite()
                    ? replaced.getLease() == 0
                    : replaced.getModRevision() == write.guard().getModRevision()) {
                return;
            }
            reason = " has overwritten a concurrent change; to get that back, revert the key to revision "
                    + (revision - 1);
        } catch (StatusRuntimeException e) {
            reason = " may have overwritten a concurrent change, which could not be checked: " + RpcErrors.message(e);
        }
        written++;
        throw new CtlException(ExitCode.ERROR, incomplete(subject + reason, "for a new plan", true));
    }

    private boolean holds(Compare guard) {
        return connection
                .kv()
                .txn(TxnRequest.newBuilder().addCompare(guard).build())
                .getSucceeded();
    }

    private void leave(ByteString key, String reason) {
        print("! %s is not %s, because %s", Quoted.of(key), wording.done(), reason);
    }

    private TxnRequest guardedWrite(Difference difference) {
        KeyValue current = difference.from();
        KeyValue target = difference.to();
        RequestOp.Builder write = RequestOp.newBuilder();
        if (target == null) {
            write.setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(difference.key()));
        } else {
            write.setRequestPut(PutRequest.newBuilder().setKey(difference.key()).setValue(target.getValue()));
        }
        Compare.Builder guard = Compare.newBuilder().setKey(difference.key()).setResult(Compare.CompareResult.EQUAL);
        if (options.overwrite()) {
            guard.setTarget(Compare.CompareTarget.LEASE).setLease(0);
        } else {
            guard.setTarget(Compare.CompareTarget.MOD).setModRevision(current == null ? 0 : current.getModRevision());
        }
        return TxnRequest.newBuilder().addCompare(guard).addSuccess(write).build();
    }

    @FormatMethod
    void print(String format, Object... arguments) {
        out.print(String.format(format, arguments) + "\n");
    }

    @Override
    public void close() throws IOException {
        plan.close();
    }
}
