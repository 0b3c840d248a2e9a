/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.StatusRuntimeException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Writes keys under a prefix from concurrent clients, one virtual thread each, and deletes them afterwards. Not
 * thread-safe.
 */
final class LoadGenerator implements AutoCloseable {

    /** Long enough for one call to delete millions of keys. */
    private static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(5);

    /** Scatters sequence numbers over the key range. Odd, so the multiplication is a bijection. */
    private static final long KEY_MULTIPLIER = 0x9E37_79B9_7F4A_7C15L;

    private final Console console;
    private final ConnectionOptions options;
    private final KeyRange range;
    private final List<Connection> connections = new ArrayList<>();
    private final AtomicLong sequence = new AtomicLong();
    private volatile boolean interrupted;

    /**
     * Opens one connection per endpoint.
     *
     * @throws CtlException if the prefix is empty or already has keys
     */
    LoadGenerator(Console console, ConnectionOptions baseOptions, String prefix) {
        if (prefix.isEmpty()) {
            throw CtlException.badArguments(
                    "the prefix must not be empty, because its keys are deleted after the check");
        }
        this.console = console;
        this.options = baseOptions.withCommandTimeout(COMMAND_TIMEOUT);
        this.range = KeyRange.prefix(prefix);
        List<Endpoint> endpoints = new ArrayList<>(options.endpoints());
        for (int i = 0; i < endpoints.size(); i++) { // each connection prefers another endpoint
            connections.add(Connection.open(options.withEndpoints(List.copyOf(endpoints))));
            Collections.rotate(endpoints, -1);
        }
        requireNoKeys(prefix);
        console.onInterrupt().accept(() -> interrupted = true);
    }

    private void requireNoKeys(String prefix) {
        RangeRequest any = RangeRequest.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .setLimit(1)
                .build();
        if (connections.getFirst().kv().range(any).getKvsCount() > 0) {
            close();
            throw new CtlException(
                    ExitCode.INVALID_INPUT,
                    "prefix " + Quoted.of(prefix) + " has keys. Delete with 'nightjar ctl del --prefix " + prefix
                            + "' first");
        }
    }

    /**
     * Runs the clients until {@code next} returns false or the user interrupts. Each client has one put in flight.
     *
     * @param keyBytes key length, excluding the prefix
     * @param next blocks until the next put may start; returns false to stop
     */
    LoadStats put(int clients, int keyBytes, int valueBytes, BooleanSupplier next) {
        ByteString value = ByteString.copyFrom(new byte[valueBytes]);
        LoadStats stats = new LoadStats();
        long startNanos = console.nanoTime().getAsLong();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Callable<Void>> tasks = new ArrayList<>();
            for (int i = 0; i < clients; i++) {
                Connection connection = connections.get(i % connections.size());
                tasks.add(() -> {
                    while (!interrupted && next.getAsBoolean()) {
                        put(connection, key(keyBytes), value, stats);
                    }
                    return null;
                });
            }
            for (Future<Void> task : threads.invokeAll(tasks)) {
                var _ = task.get();
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
        stats.recordElapsed(console.nanoTime().getAsLong() - startNanos);
        return stats;
    }

    private ByteString key(int bytes) {
        byte[] key = new byte[bytes];
        ByteBuffer.wrap(key).putLong(sequence.incrementAndGet() * KEY_MULTIPLIER);
        return range.key().concat(ByteString.copyFrom(key));
    }

    private void put(Connection connection, ByteString key, ByteString value, LoadStats stats) {
        long startNanos = console.nanoTime().getAsLong();
        try {
            var _ = connection
                    .kv()
                    .put(PutRequest.newBuilder().setKey(key).setValue(value).build());
            stats.recordSuccess(console.nanoTime().getAsLong() - startNanos);
        } catch (StatusRuntimeException e) {
            stats.recordFailure(RpcErrors.format(e.getStatus()));
        }
    }

    /** Deletes the keys, then optionally compacts and defragments. */
    void delete(boolean compact, boolean defragment) {
        Connection connection = connections.getFirst();
        DeleteRangeRequest all = DeleteRangeRequest.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .build();
        long revision = connection.kv().deleteRange(all).getHeader().getRevision();
        if (compact) {
            console.out().print("Compacting with revision " + revision + "\n");
            var _ = connection
                    .kv()
                    .compact(CompactionRequest.newBuilder()
                            .setRevision(revision)
                            .setPhysical(true)
                            .build());
            console.out().print("Compacted with revision " + revision + "\n");
        }
        if (defragment) {
            options.endpoints().forEach(this::defragment);
        }
    }

    private void defragment(Endpoint endpoint) {
        console.out().print("Defragmenting " + Quoted.of(endpoint.text()) + "\n");
        try (Connection connection = Connection.open(options.withEndpoint(endpoint))) {
            var _ = connection.maintenance().defragment(DefragmentRequest.getDefaultInstance());
        }
        console.out().print("Defragmented " + Quoted.of(endpoint.text()) + "\n");
    }

    @Override
    public void close() {
        connections.forEach(Connection::close);
    }

    /** Latency and error statistics of one run. Thread-safe. */
    static final class LoadStats {

        private static final double NANOS_PER_SECOND = 1e9;

        private final Map<String, Integer> errors = new TreeMap<>(); // guarded by this
        private long count;
        private double sum;
        private double sumOfSquares;
        private double slowest;
        private double elapsedSeconds;

        synchronized void recordSuccess(long nanos) {
            double seconds = nanos / NANOS_PER_SECOND;
            count++;
            sum += seconds;
            sumOfSquares += seconds * seconds;
            slowest = Math.max(slowest, seconds);
        }

        synchronized void recordFailure(String reason) {
            errors.merge(reason, 1, Integer::sum);
        }

        /** Records the wall-clock duration of the run. */
        synchronized void recordElapsed(long nanos) {
            elapsedSeconds = nanos / NANOS_PER_SECOND;
        }

        synchronized double perSecond() {
            return elapsedSeconds == 0 ? 0 : count / elapsedSeconds;
        }

        synchronized double slowestSeconds() {
            return slowest;
        }

        /** Returns the standard deviation of the latency. */
        synchronized double stddevSeconds() {
            double mean = count == 0 ? 0 : sum / count;
            return count == 0 ? 0 : Math.sqrt(Math.max(0, sumOfSquares / count - mean * mean));
        }

        /** Prints the count of each error and returns true if there were none. */
        synchronized boolean printErrors(PrintStream out) {
            if (!errors.isEmpty()) {
                out.print("FAIL: too many errors\n");
                errors.forEach(
                        (reason, occurrences) -> out.print("FAIL: ERROR(" + reason + ") -> " + occurrences + "\n"));
            }
            return errors.isEmpty();
        }
    }
}
