/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.proto.health.HealthCheckRequest;
import dev.nightjar.proto.health.HealthCheckResponse;
import dev.nightjar.proto.health.HealthGrpc;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnauthenticatedCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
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
public final class HealthService implements MethodRegistry.Service {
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
    private final Map<RawCall, HealthCheckResponse> watches = new ConcurrentHashMap<>();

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
        watches.forEach((call, last) -> {
            if (!last.equals(current) && watches.replace(call, last, current)) {
                call.eventLoop().execute(() -> call.send(ProtoEncoding.frame(call, current)));
            }
        });
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unauthenticated(HealthGrpc.getCheckMethod().getFullMethodName(), call -> new HealthCall(call, false));
        registry.unauthenticated(HealthGrpc.getWatchMethod().getFullMethodName(), call -> new HealthCall(call, true));
    }

    /** Responds after the client's half-close, so that only a cancellation ends a watch. */
    private final class HealthCall extends UnauthenticatedCall<HealthCheckRequest> {
        private final boolean watch;
        private @Nullable String service;

        HealthCall(RawCall call, boolean watch) {
            super(call, HealthCheckRequest.parser());
            this.watch = watch;
        }

        @Override
        protected void onRequest(HealthCheckRequest request) {
            if (service != null) {
                call.finish(Status.INTERNAL.withDescription("Too many requests"));
            }
            service = request.getService();
        }

        @Override
        public void onHalfClose() {
            if (service == null) {
                call.finish(Status.INTERNAL.withDescription("Half-closed without a request"));
            } else if (learner.getAsBoolean()) {
                call.finish(Statuses.status(ApiError.NOT_FOR_LEARNERS));
            } else if (!service.isEmpty() && watch) {
                call.send(ProtoEncoding.frame(call, UNKNOWN));
            } else if (!service.isEmpty()) {
                call.finish(Status.NOT_FOUND.withDescription("unknown service"));
            } else if (watch) {
                HealthCheckResponse current = status();
                watches.put(call, current);
                call.send(ProtoEncoding.frame(call, current));
            } else {
                call.sendAndFinish(ProtoEncoding.frame(call, status()));
            }
            service = null; // the name is not charged to the call
        }

        @Override
        public void onCancel(Status status) {
            watches.remove(call);
        }
    }
}
