/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeHealthResponse;
import dev.nightjar.replication.Diagnosis;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.MethodRegistry;

/**
 * Serves {@code Admin.DescribeHealth}. It needs no login, because a login needs a quorum, and it reveals no more than
 * {@code /health} and {@code /metrics}.
 */
public final class DiagnosisServer implements MethodRegistry.Service {

    private final long memberId;
    private final Diagnosis diagnosis;

    public DiagnosisServer(long memberId, Diagnosis diagnosis) {
        this.memberId = memberId;
        this.diagnosis = diagnosis;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unary(
                AdminGrpc.getDescribeHealthMethod(),
                AccessPolicy.ANYONE,
                (call, _) -> call.respond(DescribeHealthResponse.newBuilder()
                        .setMemberId(memberId)
                        .addAllProblems(diagnosis.problems())
                        .build()));
    }
}
