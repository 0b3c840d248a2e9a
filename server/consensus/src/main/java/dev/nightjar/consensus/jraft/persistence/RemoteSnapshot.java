/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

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
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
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

/**
 * Reads a snapshot from the leader in chunks, with read-ahead on high-latency links. Not thread-safe, except for
 * {@link #cancel}.
 */
final class RemoteSnapshot implements IncomingFiles.Source {
    /** JRaft's snapshot URI: the leader's {@linkplain PeerIds peer ID} and the ID of its open snapshot reader. */
    private static final Pattern URI_PATTERN = Pattern.compile("remote://(m[0-9a-f]{1,16}:1)/(\\d{1,19})");

    /** Requests in flight: 7 MiB, or 140 MB/s at a round trip of 50 ms. */
    private static final int MAX_REQUESTS = 8;

    /**
     * One request is in flight per this much round-trip time. A nearby leader thus sees only one at a time, which its
     * throttle relies on.
     */
    private static final long NANOS_PER_REQUEST = TimeUnit.MILLISECONDS.toNanos(5);

    private record Chunk(String name, long offset, CompletableFuture<ByteBuffer> response) {}

    private final Transport transport;
    private final String uri;
    private final LongSupplier nanoClock;
    private final MemberId leader;
    private final long readerId;
    private final Map<String, Long> fileSizes = new HashMap<>();

    /** Requests for consecutive chunks of one file, oldest first. */
    private final Queue<Chunk> requested = new ArrayDeque<>();

    private long minLatencyNanos = Long.MAX_VALUE;
    private volatile CompletableFuture<ByteBuffer> currentResponse = new CompletableFuture<>();
    private volatile boolean canceled;

    /** The leader is unreachable or no longer offers the snapshot. */
    static final class UnavailableException extends IOException {
        private static final long serialVersionUID = 1;

        UnavailableException(@Nullable String reason) {
            super(reason);
        }
    }

    /** @throws IllegalArgumentException if the URI is malformed */
    RemoteSnapshot(Transport transport, String uri, LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        Matcher parts = URI_PATTERN.matcher(uri);
        if (!parts.matches()) {
            throw new IllegalArgumentException("malformed snapshot URI");
        }
        this.transport = transport;
        this.uri = uri;
        this.leader = PeerIds.memberOf(PeerId.parsePeer(parts.group(1)));
        this.readerId = Long.parseLong(parts.group(2));
    }

    MemberId leader() {
        return leader;
    }

    /** Fetches the snapshot's metadata and file list. JRaft sends these in one response, regardless of their size. */
    LocalSnapshotMetaTable readMetadata() throws IOException {
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        if (!table.loadFromIoBufferAsRemote(read(Snapshot.JRAFT_SNAPSHOT_META_FILE, 0))
                || !table.hasMeta()
                || !SnapshotFiles.matchesChecksum(table)) {
            throw new IOException("cannot use the snapshot's metadata: it is damaged on the leader's disk");
        }
        return table;
    }

    /** Returns the files that the metadata lists. The ID of a file without a content tag is valid only for this URI. */
    List<IncomingFiles.RemoteFile> files(LocalSnapshotMetaTable table) throws IOException {
        List<IncomingFiles.RemoteFile> files = new ArrayList<>();
        for (String name : new TreeSet<>(table.listFiles())) {
            LocalFileMeta meta = table.getFileMeta(name);
            long bytes = SnapshotFiles.sizeOf(meta);
            Path path = Path.of(name).normalize();
            if (bytes < 0 || path.isAbsolute() || path.startsWith("..")) {
                throw new IOException("invalid snapshot file: " + name);
            }
            String identity = leader + " " + name + " " + bytes + " " + (meta.hasChecksum() ? meta.getChecksum() : uri);
            fileSizes.put(name, bytes);
            files.add(new IncomingFiles.RemoteFile(name, UUID.nameUUIDFromBytes(identity.getBytes(UTF_8)), bytes));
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
        currentResponse = requested.remove().response;
        if (canceled) {
            throw new CancellationException();
        }
        try {
            ByteBuffer response = currentResponse.join();
            if (isRoundTrip) {
                minLatencyNanos = Math.min(minLatencyNanos, nanoClock.getAsLong() - startNanos);
            }
            readAhead(name, offset + PeerMessages.MAX_CHUNK_BYTES); // arrives while the caller writes this chunk
            return switch (PeerMessages.decode(response)) {
                case GetFileResponse chunk
                when !chunk.hasErrorResponse() -> chunk.getData().asReadOnlyByteBuffer();
                case GetFileResponse error ->
                    throw new UnavailableException(error.getErrorResponse().getErrorMsg());
                case ErrorResponse error -> throw new UnavailableException(error.getErrorMsg());
                default -> throw new IOException("unexpected response to a file request");
            };
        } catch (CompletionException e) {
            throw new UnavailableException(
                    Objects.requireNonNullElse(e.getCause(), e).getMessage());
        }
    }

    private void readAhead(String name, long offset) {
        int depth = Math.clamp(minLatencyNanos / NANOS_PER_REQUEST, 1, MAX_REQUESTS);
        long size = fileSizes.getOrDefault(name, 0L);
        for (int i = requested.size(); i < depth && offset + (long) i * PeerMessages.MAX_CHUNK_BYTES < size; i++) {
            request(name, offset + (long) i * PeerMessages.MAX_CHUNK_BYTES);
        }
    }

    private void request(String name, long offset) {
        GetFileRequest request = GetFileRequest.newBuilder()
                .setReaderId(readerId)
                .setFilename(name)
                .setOffset(offset)
                .setCount(PeerMessages.MAX_CHUNK_BYTES)
                .build();
        requested.add(new Chunk(
                name,
                offset,
                PeerMessages.send(transport, leader, Transport.Channel.FILES, request, Transport.STALL_TIMEOUT)));
    }

    /** Cancels the read in progress and all later ones. */
    void cancel() {
        canceled = true;
        currentResponse.cancel(false);
    }
}
