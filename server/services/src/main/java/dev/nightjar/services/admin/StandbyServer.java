/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.Message;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.replication.standby.StandbyRouter;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.standby.StandbyException;
import dev.nightjar.standby.policy.FailureKind;
import dev.nightjar.wire.memory.RequestReservation;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;

/** Serves {@code Admin.DescribeStandby}, {@code Admin.VerifyStandby} and {@code Admin.PromoteStandby}. */
public final class StandbyServer implements MethodRegistry.Service {

    private final StandbyRouter standby;

    public StandbyServer(StandbyRouter standby) {
        this.standby = standby;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unary(
                AdminGrpc.getDescribeStandbyMethod(),
                AccessPolicy.ROOT_MAINTENANCE,
                (call, _) -> respond(call, standby.describe()));
        registry.unary(
                AdminGrpc.getVerifyStandbyMethod(),
                AccessPolicy.ROOT_MAINTENANCE,
                (call, _) -> respond(call, standby.verify()));
        registry.unary(
                AdminGrpc.getPromoteStandbyMethod(),
                AccessPolicy.ROOT_PROPOSAL,
                (call, request) -> respond(call, standby.promote(request.getForce())));
    }

    private static void respond(UnaryCall call, CompletableFuture<? extends Message> result) {
        RequestReservation memory = call.raw().memory().request();
        memory.addTasks(1);
        var _ = result.whenCompleteAsync(
                (response, failure) -> call.runStep(() -> {
                    memory.addTasks(-1);
                    if (failure == null) {
                        call.respond(response);
                        return;
                    }
                    StandbyException error = StandbyException.of(failure);
                    Status code =
                            error.kind() == FailureKind.TRANSIENT ? Status.UNAVAILABLE : Status.FAILED_PRECONDITION;
                    call.finish(code.withDescription("nightjar: " + error.getMessage()));
                }),
                call.eventLoop());
    }
}
