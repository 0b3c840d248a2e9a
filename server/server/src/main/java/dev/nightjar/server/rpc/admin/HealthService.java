/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.admin;

import dev.nightjar.api.health.HealthCheckRequest;
import dev.nightjar.api.health.HealthCheckResponse;
import dev.nightjar.api.health.HealthGrpc;
import dev.nightjar.core.ApiError;
import dev.nightjar.server.rpc.Errors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The standard gRPC health service, for the server as a whole (the empty service name). It reports SERVING unless this
 * member cannot write to its disk; {@code /health} and {@code /readyz} report whether it can reach a quorum.
 * Thread-safe.
 */
public final class HealthService extends HealthGrpc.HealthImplBase {
    private static final Logger LOG = LoggerFactory.getLogger(HealthService.class);
    private static final HealthCheckResponse SERVING = HealthCheckResponse.newBuilder()
            .setStatus(HealthCheckResponse.ServingStatus.SERVING)
            .build();
    private static final HealthCheckResponse NOT_SERVING = HealthCheckResponse.newBuilder()
            .setStatus(HealthCheckResponse.ServingStatus.NOT_SERVING)
            .build();
    private static final HealthCheckResponse UNKNOWN = HealthCheckResponse.newBuilder()
            .setStatus(HealthCheckResponse.ServingStatus.SERVICE_UNKNOWN)
            .build();

    private final BooleanSupplier learner;
    private final BooleanSupplier writable;

    /** Open watches and the last response of each. */
    private final Map<StreamObserver<HealthCheckResponse>, HealthCheckResponse> watches = new ConcurrentHashMap<>();

    /** Null until the client ports are open. */
    private volatile @Nullable HealthCheckResponse logged;

    /** @param learner whether this member is a learner, which rejects health checks */
    public HealthService(BooleanSupplier learner, BooleanSupplier writable) {
        this.learner = learner;
        this.writable = writable;
    }

    private HealthCheckResponse status() {
        return writable.getAsBoolean() ? SERVING : NOT_SERVING;
    }

    /** Logs the first status. Testcontainers for Node connects as soon as it reads SERVING in the log. */
    public void onListening() {
        log(status());
    }

    private void log(HealthCheckResponse current) {
        LOG.atInfo()
                .addKeyValue("service", "")
                .addKeyValue("status", current.getStatus().name())
                .log("grpc service status changed");
        logged = current;
    }

    /** Logs a changed status and sends it to the open watches. Call periodically, from one thread at a time. */
    public void refresh() {
        HealthCheckResponse current = status();
        if (logged != null && !current.equals(logged)) {
            log(current);
        }
        watches.forEach((observer, last) -> {
            if (!last.equals(current) && watches.replace(observer, last, current)) {
                observer.onNext(current);
            }
        });
    }

    /** Returns the service definition, with bounded request parsing. */
    public ServerServiceDefinition definition() {
        return BoundedMarshaller.install(bindService());
    }

    private boolean rejectIfLearner(StreamObserver<HealthCheckResponse> observer) {
        boolean rejected = learner.getAsBoolean();
        if (rejected) {
            observer.onError(Errors.status(ApiError.NOT_FOR_LEARNERS).asRuntimeException());
        }
        return rejected;
    }

    @Override
    public void check(HealthCheckRequest request, StreamObserver<HealthCheckResponse> observer) {
        if (rejectIfLearner(observer)) {
            return;
        }
        if (!request.getService().isEmpty()) {
            observer.onError(Status.NOT_FOUND.withDescription("unknown service").asRuntimeException());
            return;
        }
        observer.onNext(status());
        observer.onCompleted();
    }

    @Override
    public void watch(HealthCheckRequest request, StreamObserver<HealthCheckResponse> observer) {
        if (rejectIfLearner(observer)) {
            return;
        }
        if (!request.getService().isEmpty()) {
            observer.onNext(UNKNOWN);
            return;
        }
        ((ServerCallStreamObserver<HealthCheckResponse>) observer).setOnCancelHandler(() -> watches.remove(observer));
        HealthCheckResponse current = status();
        observer.onNext(current);
        watches.put(observer, current);
    }
}
