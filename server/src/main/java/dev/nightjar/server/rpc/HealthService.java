/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.api.health.HealthCheckRequest;
import dev.nightjar.api.health.HealthCheckResponse;
import dev.nightjar.api.health.HealthGrpc;
import dev.nightjar.core.ApiError;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.function.BooleanSupplier;

/**
 * The standard health service: serving, for as long as the port is open. Knows the server as a whole (the empty name);
 * whether this member can reach a quorum is told by {@code /health} and {@code /readyz}.
 */
public final class HealthService extends HealthGrpc.HealthImplBase {
    private static final HealthCheckResponse SERVING = HealthCheckResponse.newBuilder()
            .setStatus(HealthCheckResponse.ServingStatus.SERVING)
            .build();
    private static final HealthCheckResponse UNKNOWN = HealthCheckResponse.newBuilder()
            .setStatus(HealthCheckResponse.ServingStatus.SERVICE_UNKNOWN)
            .build();

    private final BooleanSupplier learner;

    /** @param learner whether this member has no vote yet: it is not healthy enough for clients */
    public HealthService(BooleanSupplier learner) {
        this.learner = learner;
    }

    /** The service as it is to be registered. */
    public ServerServiceDefinition definition() {
        return BoundedMarshaller.install(bindService());
    }

    private boolean refuses(StreamObserver<HealthCheckResponse> observer) {
        boolean refused = learner.getAsBoolean();
        if (refused) {
            observer.onError(Errors.status(ApiError.NOT_FOR_LEARNERS).asRuntimeException());
        }
        return refused;
    }

    @Override
    public void check(HealthCheckRequest request, StreamObserver<HealthCheckResponse> observer) {
        if (refuses(observer)) {
            return;
        }
        if (!request.getService().isEmpty()) {
            observer.onError(Status.NOT_FOUND.withDescription("unknown service").asRuntimeException());
            return;
        }
        observer.onNext(SERVING);
        observer.onCompleted();
    }

    /** Tells the state once; it does not change while the port is open, so the stream stays quiet after that. */
    @Override
    public void watch(HealthCheckRequest request, StreamObserver<HealthCheckResponse> observer) {
        if (!refuses(observer)) {
            observer.onNext(request.getService().isEmpty() ? SERVING : UNKNOWN);
        }
    }
}
