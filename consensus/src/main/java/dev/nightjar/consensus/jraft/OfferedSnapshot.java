/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.alipay.sofa.jraft.entity.LocalFileMetaOutter.LocalFileMeta;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A snapshot on the leader's disk. One thread reads; any may {@link #cancel}. */
final class OfferedSnapshot implements IncomingFiles.Source {
    /** Enough for a piece over a link of 250 kbit/s. */
    private static final Duration PIECE_LIMIT = Duration.ofSeconds(30);

    /** The leader, as {@link PeerIds} names it, and the number under which it keeps the snapshot open. */
    private static final Pattern ADDRESS = Pattern.compile("remote://(m[0-9a-f]{1,16}:1)/(\\d{1,19})");

    /** Requests in flight: 7 MiB, or 140 MB/s at a round trip of 50 ms. */
    private static final int MAX_REQUESTS = 8;

    /** One request is in flight per this much round-trip time. Nearby there is only one, which CopyPace relies on. */
    private static final long NANOS_PER_REQUEST = TimeUnit.MILLISECONDS.toNanos(5);

    private record Chunk(String name, long offset, CompletableFuture<ByteBuffer> response) {}

    private final Transport transport;
    private final String address;
    private final LongSupplier nanoClock;
    private final MemberId leader;
    private final long readerId;
    private final Map<String, Long> fileSizes = new HashMap<>();

    /** Requests for consecutive chunks of one file, oldest first. */
    private final Queue<Chunk> requested = new ArrayDeque<>();

    private long minLatencyNanos = Long.MAX_VALUE;
    private volatile CompletableFuture<ByteBuffer> underWay = new CompletableFuture<>();
    private volatile boolean canceled;

    /** The leader has not sent a piece: it is not reached, or it offers the snapshot no more. */
    static final class NotSentException extends IOException {
        private static final long serialVersionUID = 1;

        NotSentException(@Nullable String reason) {
            super(reason);
        }
    }

    /** @throws IllegalArgumentException if that is not how the engine says where a snapshot is */
    OfferedSnapshot(Transport transport, String address, LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        Matcher parts = ADDRESS.matcher(address);
        if (!parts.matches()) {
            throw new IllegalArgumentException("not the address of a snapshot");
        }
        this.transport = transport;
        this.address = address;
        this.leader = PeerIds.memberOf(PeerId.parsePeer(parts.group(1)));
        this.readerId = Long.parseLong(parts.group(2));
    }

    MemberId leader() {
        return leader;
    }

    /** Asks which files it has, and up to which entry. The engine sends that in one piece, however long. */
    LocalSnapshotMetaTable readTable() throws IOException {
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        if (!table.loadFromIoBufferAsRemote(read(Snapshot.JRAFT_SNAPSHOT_META_FILE, 0))
                || !table.hasMeta()
                || !SnapshotFiles.matchesChecksum(table)) {
            throw new IOException("it is damaged on the leader's disk, in the list of its files and members");
        }
        return table;
    }

    /** The files of its table. One that the leader has not tagged is known again within this offer only. */
    List<IncomingFiles.Wanted> files(LocalSnapshotMetaTable table) throws IOException {
        List<IncomingFiles.Wanted> files = new ArrayList<>();
        for (String name : new TreeSet<>(table.listFiles())) {
            LocalFileMeta meta = table.getFileMeta(name);
            long bytes = SnapshotFiles.sizeOf(meta);
            Path path = Path.of(name).normalize();
            if (bytes < 0 || path.isAbsolute() || path.startsWith("..")) {
                throw new IOException("not a file of a snapshot: " + name);
            }
            String identity =
                    leader + " " + name + " " + bytes + " " + (meta.hasChecksum() ? meta.getChecksum() : address);
            fileSizes.put(name, bytes);
            files.add(new IncomingFiles.Wanted(name, UUID.nameUUIDFromBytes(identity.getBytes(UTF_8)), bytes));
        }
        return files;
    }

    /** @throws CancellationException after {@link #cancel} */
    @Override
    public ByteBuffer read(String name, long offset) throws IOException {
        Chunk next = requested.peek();
        if (next != null && (next.offset != offset || !next.name.equals(name))) {
            requested.clear();
        }
        long startNanos = nanoClock.getAsLong();
        boolean isRoundTrip = requested.isEmpty();
        if (isRoundTrip) {
            request(name, offset);
        }
        readAhead(name, offset);
        underWay = requested.remove().response;
        if (canceled) {
            throw new CancellationException();
        }
        try {
            ByteBuffer response = underWay.join();
            if (isRoundTrip) {
                minLatencyNanos = Math.min(minLatencyNanos, nanoClock.getAsLong() - startNanos);
            }
            return switch (PeerMessages.decode(response)) {
                case GetFileResponse piece
                when !piece.hasErrorResponse() -> piece.getData().asReadOnlyByteBuffer();
                case GetFileResponse refusal ->
                    throw new NotSentException(refusal.getErrorResponse().getErrorMsg());
                case ErrorResponse refusal -> throw new NotSentException(refusal.getErrorMsg());
                default -> throw new IOException("the leader's answer is not a piece of a file");
            };
        } catch (CompletionException e) {
            throw new NotSentException(
                    Objects.requireNonNullElse(e.getCause(), e).getMessage());
        }
    }

    private void readAhead(String name, long offset) {
        int depth = Math.clamp(minLatencyNanos / NANOS_PER_REQUEST, 1, MAX_REQUESTS);
        long size = fileSizes.getOrDefault(name, 0L);
        for (int i = requested.size(); i < depth && offset + (long) i * RequestReceiver.MAX_CHUNK_BYTES < size; i++) {
            request(name, offset + (long) i * RequestReceiver.MAX_CHUNK_BYTES);
        }
    }

    private void request(String name, long offset) {
        GetFileRequest request = GetFileRequest.newBuilder()
                .setReaderId(readerId)
                .setFilename(name)
                .setOffset(offset)
                .setCount(RequestReceiver.MAX_CHUNK_BYTES)
                .build();
        long timeoutMillis = PIECE_LIMIT.toMillis() * (requested.size() + 1);
        requested.add(new Chunk(name, offset, PeerRpcClient.send(transport, leader, request, timeoutMillis)));
    }

    /** Ends the read that is under way, and all later ones. */
    void cancel() {
        canceled = true;
        underWay.cancel(false);
    }
}
