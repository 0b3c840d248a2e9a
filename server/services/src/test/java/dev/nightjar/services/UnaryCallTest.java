/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.state.ApiError;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class UnaryCallTest {
    private final FakeCall fake = new FakeCall();
    private final List<Integer> handled = new ArrayList<>();
    private final UnaryCall call =
            fake.newUnaryCall((_, request) -> Request.of(() -> handled.add(request.readableBytes())));

    private static ByteBuf bytes(int count) {
        return Unpooled.wrappedBuffer(new byte[count]);
    }

    private ByteBuf response() {
        return ProtoEncoding.frame(fake, PutResponse.getDefaultInstance());
    }

    @Test
    void request_is_handled_before_half_close() {
        call.onMessage(bytes(3));
        assertThat(handled).containsExactly(3);
        assertThat(fake.finalStatus).isNull();
        call.onHalfClose();
        assertThat(fake.finalStatus).isNull();
    }

    @Test
    void malformed_request_fails_as_in_etcd() {
        UnaryCall parsing = fake.newUnaryCall((_, message) -> {
            var _ = CompactionRequest.parseFrom(message.nioBuffer());
            return Request.of(() -> {});
        });

        parsing.onMessage(Unpooled.wrappedBuffer(new byte[] {0x08}));

        assertThat(fake.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(fake.status().getDescription()).startsWith("grpc: error unmarshalling request: ");
    }

    @Test
    void response_is_one_message_with_status_ok() {
        call.onMessage(bytes(0));
        call.respond(response());
        assertThat(fake.messages).containsExactly(new byte[0]);
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
    }

    @Test
    void second_request_fails_the_call_and_the_late_response_is_dropped() {
        call.onMessage(bytes(1));
        call.onMessage(bytes(2));
        call.respond(response());
        assertThat(handled).containsExactly(1);
        assertThat(fake.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(fake.messages).isEmpty();
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
    }

    @Test
    void abort_handler_runs_on_cancellation_even_if_set_afterwards() {
        List<String> events = new ArrayList<>();
        call.onAbort(() -> events.add("gone"));
        assertThat(events).isEmpty();
        call.onCancel(Status.CANCELLED);
        assertThat(events).containsExactly("gone");
        call.onAbort(() -> events.add("long gone"));
        assertThat(events).containsExactly("gone", "long gone");
    }

    @Test
    void abort_handler_runs_on_failure_but_not_after_a_response() {
        List<String> events = new ArrayList<>();
        call.onAbort(() -> events.add("failed"));
        call.fail(ApiError.TOO_MANY_REQUESTS);
        assertThat(events).containsExactly("failed");
        call.onCancel(Status.CANCELLED);
        assertThat(events).hasSize(1);
        UnaryCall completed = fake.newUnaryCall();
        completed.onAbort(() -> events.add("answered"));
        completed.respond(response());
        completed.onCancel(Status.CANCELLED);
        assertThat(events).hasSize(1);
    }

    @Test
    void call_without_a_request_is_an_error() {
        call.onHalfClose();
        assertThat(fake.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(handled).isEmpty();
    }

    @Test
    void errors_have_their_code_and_text() {
        call.fail(ApiError.COMPACTED);
        assertThat(fake.status().getCode()).isEqualTo(Status.Code.OUT_OF_RANGE);
        assertThat(fake.status().getDescription()).isEqualTo("etcdserver: mvcc: required revision has been compacted");
    }

    @Test
    void exception_in_a_step_fails_the_call() {
        fake.failOnSend = true;
        call.runStep(() -> call.respond(response()));
        assertThat(fake.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
    }

    @Test
    void failed_allocation_in_a_later_step_fails_only_the_call() {
        fake.canAllocate = false;
        call.runStep(() -> call.respond(PutResponse.getDefaultInstance()));
        assertThat(fake.status().isOk()).isFalse();
    }
}
