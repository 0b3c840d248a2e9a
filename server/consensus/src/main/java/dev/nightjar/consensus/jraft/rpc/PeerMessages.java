/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowResponse;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.Transport.Channel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;

/**
 * Encodes JRaft's RPC messages: a CRC32C of the remainder (4 bytes), the message type (1 byte) and the protobuf. The
 * checksum protects log entries from corruption that TCP's weak checksum misses.
 */
public final class PeerMessages {
    /** The size of a snapshot chunk: large, to need few round trips, but below G1's threshold for humongous objects. */
    public static final int MAX_CHUNK_BYTES = 896 << 10;

    /** The highest term that is accepted. JRaft can neither step down nor shut down once its term has overflowed. */
    public static final long MAX_TERM = 1L << 62;

    /** The limit on known fields at all depths. JRaft sends up to 1,024 entries of about five fields in a message. */
    static final int MAX_FIELDS = 65_536;

    static final int HEADER_BYTES = 5;

    /** A message up to this size is cheap to parse, regardless of its content. */
    private static final int MAX_UNCHECKED_BYTES = 512;

    private PeerMessages() {}

    /** The message types. The numbers are part of the wire format; {@link BarrierRpc} has the next two. */
    private enum Type {
        ERROR_RESPONSE(0, ErrorResponse.getDefaultInstance(), Channel.CONTROL),
        APPEND_ENTRIES(1, AppendEntriesRequest.getDefaultInstance(), Channel.LOG),
        APPEND_ENTRIES_RESPONSE(2, AppendEntriesResponse.getDefaultInstance(), Channel.LOG),
        REQUEST_VOTE(3, RequestVoteRequest.getDefaultInstance(), Channel.CONTROL),
        REQUEST_VOTE_RESPONSE(4, RequestVoteResponse.getDefaultInstance(), Channel.CONTROL),
        TIMEOUT_NOW(5, TimeoutNowRequest.getDefaultInstance(), Channel.CONTROL),
        TIMEOUT_NOW_RESPONSE(6, TimeoutNowResponse.getDefaultInstance(), Channel.CONTROL),
        INSTALL_SNAPSHOT(9, InstallSnapshotRequest.getDefaultInstance(), Channel.FILES),
        INSTALL_SNAPSHOT_RESPONSE(10, InstallSnapshotResponse.getDefaultInstance(), Channel.FILES),
        GET_FILE(11, GetFileRequest.getDefaultInstance(), Channel.FILES),
        GET_FILE_RESPONSE(12, GetFileResponse.getDefaultInstance(), Channel.FILES);

        private static final Map<Class<?>, Type> BY_CLASS = new HashMap<>();
        private static final Map<Byte, Type> BY_NUMBER = new HashMap<>();

        static {
            for (Type type : values()) {
                BY_NUMBER.put(type.number, type);
                BY_CLASS.put(type.prototype.getClass(), type);
            }
        }

        private final byte number;
        private final Message prototype;
        private final Channel channel;

        Type(int number, Message prototype, Channel channel) {
            this.number = (byte) number;
            this.prototype = prototype;
            this.channel = channel;
        }

        static Type of(Message message) {
            Type type = BY_CLASS.get(message.getClass());
            if (type == null) {
                throw new IllegalArgumentException("unsupported message type " + message.getClass());
            }
            return type;
        }
    }

    /**
     * Returns the channel for a request. Heartbeats refer only to acknowledged entries, so they may overtake those in
     * flight.
     */
    static Channel channelOf(Message request) {
        return isHeartbeat(request) ? Channel.CONTROL : Type.of(request).channel;
    }

    static boolean isHeartbeat(Message request) {
        return request instanceof AppendEntriesRequest append && append.getEntriesCount() == 0 && !append.hasData();
    }

    /** Returns whether an encoded message has the AppendEntries type, without validating it. */
    static boolean isAppend(ByteBuffer bytes) {
        return bytes.remaining() >= HEADER_BYTES && bytes.get(bytes.position() + 4) == Type.APPEND_ENTRIES.number;
    }

    /**
     * Returns whether a request is a probe for the follower's match index, which JRaft marks with an empty data field.
     */
    static boolean isProbe(Message request) {
        return request instanceof AppendEntriesRequest append && append.getEntriesCount() == 0 && append.hasData();
    }

    public static ByteBuffer encode(Message message) {
        int size = message.getSerializedSize();
        if (size + HEADER_BYTES > Transport.MAX_MESSAGE_BYTES) {
            throw new IllegalArgumentException("message of " + size + " bytes");
        }
        byte[] bytes = new byte[HEADER_BYTES + size];
        bytes[4] = Type.of(message).number;
        try {
            message.writeTo(CodedOutputStream.newInstance(bytes, HEADER_BYTES, size));
        } catch (IOException e) {
            throw new IllegalStateException("failed to serialize to a byte array", e);
        }
        return ByteBuffer.wrap(bytes).putInt(0, checksum(ByteBuffer.wrap(bytes)));
    }

    /** Encodes and sends a request. Errors are reported only through the future. */
    public static CompletableFuture<ByteBuffer> send(
            Transport transport, MemberId target, Channel channel, Message request, Duration timeout) {
        try {
            return transport.send(target, channel, encode(request), timeout);
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Reports the outcome of a snapshot transfer from its InstallSnapshot response, which is sent after installation.
     */
    static void observeSnapshotResponse(CompletableFuture<ByteBuffer> response, LogObserver.Transfer transfer) {
        Supervisor.observe(response.whenComplete((bytes, _) -> {
            boolean installed = bytes != null && isInstalled(bytes);
            transfer.onComplete(installed);
            if (bytes != null && !installed) {
                transfer.onRejected();
            }
        }));
    }

    private static boolean isInstalled(ByteBuffer response) {
        try {
            return decode(response) instanceof InstallSnapshotResponse install && install.getSuccess();
        } catch (InvalidProtocolBufferException e) {
            return false; // logged by the response's consumer
        }
    }

    /**
     * Decodes a message, discarding unknown fields.
     *
     * @throws InvalidProtocolBufferException if the message is malformed, fails its checksum or exceeds a parsing limit
     */
    public static Message decode(ByteBuffer bytes) throws InvalidProtocolBufferException {
        ByteBuffer message = bytes.slice();
        if (message.remaining() < HEADER_BYTES || message.getInt(0) != checksum(message)) {
            throw new InvalidProtocolBufferException(
                    "message of " + message.remaining() + " bytes with a wrong checksum");
        }
        byte number = message.get(4);
        Type type = Type.BY_NUMBER.get(number);
        if (type == null) {
            throw new InvalidProtocolBufferException("unknown message type " + number);
        }
        Message prototype = type.prototype;
        message.position(HEADER_BYTES);
        if (message.remaining() > MAX_UNCHECKED_BYTES) {
            checkParsingCost(prototype.getDescriptorForType(), toInput(message));
        }
        Message decoded =
                DiscardUnknownFieldsParser.wrap(prototype.getParserForType()).parseFrom(toInput(message));
        if (decoded instanceof AppendEntriesRequest request) {
            checkEntryLengths(request);
        }
        long term = termOf(decoded);
        if (term > MAX_TERM) {
            throw new InvalidProtocolBufferException("term " + term + " is out of range");
        }
        return decoded;
    }

    /** Returns the term that the receiver of a message may adopt, or 0 if it has none. */
    private static long termOf(Message message) {
        return switch (message) {
            case AppendEntriesRequest request -> request.getTerm();
            case AppendEntriesResponse response -> response.getTerm();
            case RequestVoteRequest request -> request.getTerm();
            case RequestVoteResponse response -> response.getTerm();
            case TimeoutNowRequest request -> request.getTerm();
            case TimeoutNowResponse response -> response.getTerm();
            case InstallSnapshotRequest request -> request.getTerm();
            case InstallSnapshotResponse response -> response.getTerm();
            default -> 0;
        };
    }

    /**
     * Rejects a message that would be expensive to parse, in one pass over the wire format.
     *
     * <p>This is stricter than the check for clients, because members never repeat a singular field. JRaft's generated
     * code copies a singular message each time it recurs, which is quadratic. Its messages are not recursive and have
     * no packed fields.
     */
    private static void checkParsingCost(Descriptor type, CodedInputStream in) throws InvalidProtocolBufferException {
        try {
            var _ = countFields(type, in, 0);
        } catch (InvalidProtocolBufferException e) {
            throw e;
        } catch (IOException e) {
            throw new InvalidProtocolBufferException(e);
        }
    }

    /** Checks one message, and returns {@code initialCount} plus the number of known fields in it. */
    private static int countFields(Descriptor type, CodedInputStream in, int initialCount) throws IOException {
        int count = initialCount;
        long seenFields = 0;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            if (field == null
                    || WireFormat.getTagWireType(tag) != field.getLiteType().getWireType()) {
                skipField(in, tag);
                continue;
            }
            long bit = 1L << field.getIndex();
            if (!field.isRepeated() && (seenFields & bit) != 0) {
                throw new InvalidProtocolBufferException("message repeats the field " + field.getFullName());
            }
            seenFields |= bit;
            if (++count > MAX_FIELDS) {
                throw new InvalidProtocolBufferException("message has more than " + MAX_FIELDS + " fields");
            }
            if (field.getType() == FieldDescriptor.Type.MESSAGE) {
                int outerLimit = in.pushLimit(in.readRawVarint32());
                count = countFields(field.getMessageType(), in, count);
                in.popLimit(outerLimit);
            } else {
                skipField(in, tag);
            }
        }
        return count;
    }

    private static void skipField(CodedInputStream in, int tag) throws IOException {
        if (!in.skipField(tag)) {
            throw new InvalidProtocolBufferException("end-group tag without a start-group tag");
        }
    }

    /** JRaft allocates the length that an entry declares before it looks at the data. */
    private static void checkEntryLengths(AppendEntriesRequest request) throws InvalidProtocolBufferException {
        long remaining = request.getData().size();
        for (EntryMeta entry : request.getEntriesList()) {
            if (entry.getDataLen() < 0 || entry.getDataLen() > remaining) {
                throw new InvalidProtocolBufferException(
                        "an entry declares " + entry.getDataLen() + " bytes, but " + remaining + " remain");
            }
            remaining -= entry.getDataLen();
        }
    }

    /** Entry and file data alias the buffer, which must not be modified afterwards. */
    private static CodedInputStream toInput(ByteBuffer message) {
        CodedInputStream input = UnsafeByteOperations.unsafeWrap(message).newCodedInput();
        input.enableAliasing(true);
        return input;
    }

    static int checksum(ByteBuffer message) {
        CRC32C crc = new CRC32C();
        crc.update(message.slice(4, message.remaining() - 4));
        return (int) crc.getValue();
    }
}
