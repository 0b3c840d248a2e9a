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
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A snapshot on the leader's disk. One thread reads; any may {@link #cancel}. */
final class OfferedSnapshot implements IncomingFiles.Source {
    /** Enough for a piece over a link of 250 kbit/s. */
    private static final Duration PIECE_LIMIT = Duration.ofSeconds(30);

    /** The leader, as {@link PeerIds} names it, and the number under which it keeps the snapshot open. */
    private static final Pattern ADDRESS = Pattern.compile("remote://(m[0-9a-f]{1,16}:1)/(\\d{1,19})");

    private final Transport transport;
    private final String address;
    private final MemberId leader;
    private final long readerId;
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
    OfferedSnapshot(Transport transport, String address) {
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
            files.add(new IncomingFiles.Wanted(name, UUID.nameUUIDFromBytes(identity.getBytes(UTF_8)), bytes));
        }
        return files;
    }

    /** @throws CancellationException after {@link #cancel} */
    @Override
    public ByteBuffer read(String name, long offset) throws IOException {
        GetFileRequest request = GetFileRequest.newBuilder()
                .setReaderId(readerId)
                .setFilename(name)
                .setOffset(offset)
                .setCount(RequestReceiver.MAX_CHUNK_BYTES)
                .build();
        underWay = PeerRpcClient.send(transport, leader, request, PIECE_LIMIT.toMillis());
        if (canceled) {
            throw new CancellationException();
        }
        try {
            return switch (PeerMessages.decode(underWay.join())) {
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

    /** Ends the read that is under way, and all later ones. */
    void cancel() {
        canceled = true;
        underWay.cancel(false);
    }
}
