/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Simulates a newer leader by raising the format number of an entry on its way to one follower. */
@Timeout(120)
class NewerEntryTest {
    private static final String KEY = "from the future";

    @TempDir
    Path directory;

    private static Result put(Node node, String key) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        byte[] request = PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .build()
                .toByteArray();
        node.replication.writes.submit(CommandType.PUT, request, result::complete);
        return result.join();
    }

    /** A JRaft peer message starts with its checksum and contains the entry unchanged. */
    private static ByteBuffer raiseFormat(ByteBuffer message) {
        byte[] bytes = new byte[message.remaining()];
        message.duplicate().get(bytes);
        // The key is preceded by its protobuf tag and length, the command header and the entry header.
        int entry = new String(bytes, StandardCharsets.ISO_8859_1).indexOf(KEY)
                - 2
                - CommandCodec.COMMAND_HEADER_BYTES
                - CommandCodec.ENTRY_HEADER_BYTES;
        if (entry < 0) {
            return message;
        }
        bytes[entry]++;
        CRC32C crc = new CRC32C();
        crc.update(bytes, Integer.BYTES, bytes.length - Integer.BYTES);
        return ByteBuffer.wrap(bytes).putInt(0, (int) crc.getValue());
    }

    @Test
    void unknown_entry_format_stops_only_the_member_that_receives_it() throws Exception {
        try (ThreeNodeCluster cluster = ThreeNodeCluster.withStableLeader(directory)) {
            MemberId leader = cluster.awaitLeader(null);
            MemberId old = ThreeNodeCluster.ALL.stream()
                    .filter(member -> !member.equals(leader))
                    .findFirst()
                    .orElseThrow();
            cluster.network.rewrite(old, NewerEntryTest::raiseFormat);
            assertThat(put(cluster.node(leader), KEY)).isInstanceOf(Result.Put.class);
            assertThat(cluster.node(old).stopped().join())
                    .hasStackTraceContaining("the log holds an entry of format 5, which this version does not know");
            assertThat(put(cluster.node(leader), "another")).isInstanceOf(Result.Put.class);
        }
    }
}
