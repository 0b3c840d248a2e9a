/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowResponse;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.consensus.Transport.Channel;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

class PeerMessagesTest {
    private static final AppendEntriesRequest APPEND = AppendEntriesRequest.newBuilder()
            .setGroupId("g")
            .setServerId("m1:1")
            .setPeerId("m2:1")
            .setTerm(3)
            .setPrevLogIndex(10)
            .setPrevLogTerm(2)
            .setCommittedIndex(9)
            .build();

    @Test
    void messages_round_trip_and_map_to_channels() throws Exception {
        assertThat(PeerMessages.decode(PeerMessages.encode(APPEND))).isEqualTo(APPEND);
        ErrorResponse error = ErrorResponse.newBuilder().setErrorCode(7).build();
        assertThat(PeerMessages.decode(PeerMessages.encode(error))).isEqualTo(error);
        assertThat(PeerMessages.channelOf(APPEND)).as("a heartbeat").isEqualTo(Channel.CONTROL);
        assertThat(PeerMessages.channelOf(
                        APPEND.toBuilder().setData(ByteString.EMPTY).build()))
                .as("a probe")
                .isEqualTo(Channel.LOG);
        RequestVoteRequest vote = RequestVoteRequest.newBuilder()
                .setGroupId("g")
                .setServerId("m1:1")
                .setPeerId("m2:1")
                .setTerm(1)
                .setLastLogIndex(1)
                .setLastLogTerm(1)
                .setPreVote(true)
                .build();
        assertThat(PeerMessages.channelOf(vote)).isEqualTo(Channel.CONTROL);
    }

    @Test
    void every_single_bit_flip_is_detected() {
        ByteBuffer encoded = PeerMessages.encode(APPEND);
        byte[] good = new byte[encoded.remaining()];
        encoded.get(good);
        for (int bit = 0; bit < 8 * good.length; bit++) {
            byte[] bad = good.clone();
            bad[bit / 8] ^= (byte) (1 << (bit % 8));
            assertThatThrownBy(() -> PeerMessages.decode(ByteBuffer.wrap(bad)))
                    .isInstanceOf(InvalidProtocolBufferException.class);
        }
    }

    @Test
    void unknown_fields_are_discarded() throws Exception {
        byte[] groups = "{{{|||".repeat(1000).getBytes(StandardCharsets.US_ASCII);

        assertThat(PeerMessages.decode(withSuffix(APPEND, groups))).isEqualTo(APPEND);
    }

    @Test
    void full_batch_is_accepted_and_an_oversized_one_is_rejected() throws Exception {
        EntryMeta entry = EntryMeta.newBuilder()
                .setTerm(1)
                .setType(EntryType.ENTRY_TYPE_DATA)
                .setDataLen(0)
                .setChecksum(1)
                .build();
        AppendEntriesRequest full = APPEND.toBuilder()
                .addAllEntries(Collections.nCopies(new RaftOptions().getMaxEntriesSize(), entry))
                .build();
        AppendEntriesRequest excessive = APPEND.toBuilder()
                .addAllEntries(Collections.nCopies(PeerMessages.MAX_FIELDS, entry))
                .build();

        assertThat(PeerMessages.decode(PeerMessages.encode(full))).isEqualTo(full);
        assertThatThrownBy(() -> PeerMessages.decode(PeerMessages.encode(excessive)))
                .isInstanceOf(InvalidProtocolBufferException.class)
                .hasMessageContaining("fields");
    }

    @Test
    void repeated_singular_field_is_rejected() {
        InstallSnapshotRequest request = InstallSnapshotRequest.newBuilder()
                .setGroupId("g")
                .setServerId("m1:1")
                .setPeerId("m2:1")
                .setTerm(1)
                .setUri("u")
                .setMeta(SnapshotMeta.newBuilder()
                        .setLastIncludedIndex(1)
                        .setLastIncludedTerm(1)
                        .addPeers("m1:1"))
                .build();
        byte[] copies = ByteString.copyFrom(Collections.nCopies(1000, request.toByteString()))
                .toByteArray();

        assertThatThrownBy(() -> PeerMessages.decode(withSuffix(request, copies)))
                .isInstanceOf(InvalidProtocolBufferException.class)
                .hasMessageContaining("repeats");
    }

    @Test
    void term_near_overflow_is_rejected_in_every_message() throws Exception {
        for (Message prototype : List.of(
                AppendEntriesRequest.getDefaultInstance(),
                AppendEntriesResponse.getDefaultInstance(),
                RequestVoteRequest.getDefaultInstance(),
                RequestVoteResponse.getDefaultInstance(),
                TimeoutNowRequest.getDefaultInstance(),
                TimeoutNowResponse.getDefaultInstance(),
                InstallSnapshotRequest.getDefaultInstance(),
                InstallSnapshotResponse.getDefaultInstance())) {
            Message valid = withTerm(prototype, PeerMessages.MAX_TERM);
            assertThat(PeerMessages.decode(PeerMessages.encode(valid))).isEqualTo(valid);
            ByteBuffer invalid = PeerMessages.encode(withTerm(prototype, PeerMessages.MAX_TERM + 1));
            assertThatThrownBy(() -> PeerMessages.decode(invalid))
                    .isInstanceOf(InvalidProtocolBufferException.class)
                    .hasMessageContaining("out of range");
        }
    }

    /** Builds a message with the term, and with defaults in its other required fields. */
    private static Message withTerm(Message prototype, long term) {
        Message.Builder message = prototype.toBuilder();
        for (FieldDescriptor field : prototype.getDescriptorForType().getFields()) {
            if (field.isRequired()) {
                Object value = field.getName().equals("term") ? term : prototype.getField(field);
                message.setField(field, value instanceof Message nested ? withTerm(nested, term) : value);
            }
        }
        return message.build();
    }

    /** Encodes a message with extra trailing bytes and a valid checksum. */
    private static ByteBuffer withSuffix(Message message, byte[] suffix) {
        ByteBuffer encoded = PeerMessages.encode(message);
        ByteBuffer longer = ByteBuffer.allocate(encoded.remaining() + suffix.length)
                .put(encoded)
                .put(suffix)
                .flip();
        CRC32C crc = new CRC32C();
        crc.update(longer.slice(4, longer.remaining() - 4));
        return longer.putInt(0, (int) crc.getValue());
    }

    @Test
    void entries_may_not_declare_more_data_than_the_message_has() throws Exception {
        assertThat(PeerMessages.decode(withEntryLengths(4, 0, 6))).isInstanceOf(AppendEntriesRequest.class);
        long[][] invalid = {{11}, {4, 7}, {Integer.MAX_VALUE}, {1L << 32}, {-1 << 30, 1 << 30}, {1, Long.MAX_VALUE}};
        for (long[] lengths : invalid) {
            assertThatThrownBy(() -> PeerMessages.decode(withEntryLengths(lengths)))
                    .isInstanceOf(InvalidProtocolBufferException.class);
        }
    }

    /** Encodes a request with 10 bytes of data and the given declared entry lengths. */
    private static ByteBuffer withEntryLengths(long... lengths) {
        var request = APPEND.toBuilder().setData(ByteString.copyFrom(new byte[10]));
        for (long length : lengths) {
            request.addEntriesBuilder()
                    .setTerm(3)
                    .setType(EntryType.ENTRY_TYPE_DATA)
                    .setDataLen(length);
        }
        return PeerMessages.encode(request.build());
    }

    @Test
    void truncated_and_unknown_messages_are_rejected() {
        assertThatThrownBy(() -> PeerMessages.decode(ByteBuffer.allocate(3)))
                .isInstanceOf(InvalidProtocolBufferException.class);
        assertThatThrownBy(() -> PeerMessages.encode(
                        PingRequest.newBuilder().setSendTimestamp(1).build()))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
