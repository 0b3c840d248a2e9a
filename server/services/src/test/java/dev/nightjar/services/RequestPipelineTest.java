/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import static dev.nightjar.services.subscribe.TestMember.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.replication.Node;
import dev.nightjar.services.subscribe.TestMember;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.inprocess.InProcessResponses;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.testing.Polling;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Puts that wait in the last stage, because the key index is full until a compaction has finished. */
@Tag("full")
final class RequestPipelineTest {
    private final TestMember member;
    private final Node node;
    private final CompletableFuture<Boolean> compactionResumed = new CompletableFuture<>();

    RequestPipelineTest(@TempDir Path directory) throws Exception {
        member = new TestMember(directory);
        node = member.node;
        while (node.state.store.indexBytes() < 4 << 20) {
            String prefix = "old/" + node.state.store.publishedRevision() + "/";
            member.put(
                    "",
                    IntStream.range(0, 500)
                            .mapToObj(i -> prefix + i + "k".repeat(500))
                            .toList());
        }
        member.deletePrefix("old/");
        long revision = member.put("", List.of("last"));
        double share = (double) node.pool.stateLimit(Resource.OFF_HEAP) / node.pool.limit(Resource.OFF_HEAP);
        node.pool.setLimit(Resource.OFF_HEAP, (long) (node.state.store.indexBytes() * 0.99 / share));
        Polling.await().until(node.replication.stateLimit::isIndexFull);
        node.threads.maintenance.execute(compactionResumed::join);
        member.compact(revision, false);
    }

    @AfterEach
    void stop() {
        compactionResumed.complete(true);
        member.close();
    }

    @Test
    void waiting_put_is_proposed_unless_its_call_was_canceled() throws Exception {
        InProcessResponses canceled = put("canceled");
        InProcessResponses waiting = put("waiting");
        assertThat(count("waiting")).isZero();
        canceled.cancel();
        assertThat(count("canceled")).isZero();

        compactionResumed.complete(true);

        assertThat(awaitStatus(waiting)).isEqualTo(Status.OK);
        assertThat(count("waiting")).isOne();
        assertThat(count("canceled")).isZero();
    }

    @Test
    void waiting_put_fails_when_its_caller_is_no_longer_accepted() throws Exception {
        InProcessResponses anonymous = put("anonymous");
        assertThat(count("anonymous")).isZero();

        member.call(
                AuthGrpc.getUserAddMethod(),
                AuthUserAddRequest.newBuilder().setName("root").setPassword("root"));
        member.call(
                AuthGrpc.getUserGrantRoleMethod(),
                AuthUserGrantRoleRequest.newBuilder().setUser("root").setRole("root"));
        member.call(AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.newBuilder());

        assertThat(awaitStatus(anonymous).getDescription()).isEqualTo(ApiError.USER_EMPTY.text());
    }

    private InProcessResponses put(String key) {
        return member.start(KVGrpc.getPutMethod(), PutRequest.newBuilder().setKey(bytes(key)));
    }

    private long count(String key) throws Exception {
        return member.call(KVGrpc.getRangeMethod(), RangeRequest.newBuilder().setKey(bytes(key)))
                .getCount();
    }

    private static Status awaitStatus(InProcessResponses call) {
        Polling.await().until(() -> call.status() != null);
        return Objects.requireNonNull(call.status());
    }
}
