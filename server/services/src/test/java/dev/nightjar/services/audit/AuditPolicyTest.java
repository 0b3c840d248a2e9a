/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.audit.AuditEvent.Outcome;
import dev.nightjar.state.ApiError;
import org.junit.jupiter.api.Test;

final class AuditPolicyTest {

    @Test
    void credentials_in_peer_urls_are_omitted() {
        assertThat(AuditPolicy.target(MemberAddRequest.newBuilder()
                        .addPeerURLs("http://a:secret@host:2380")
                        .build()))
                .containsEntry("peer-urls", "host:2380");
    }

    @Test
    void target_does_not_retain_a_large_request() {
        assertThat(AuditPolicy.target(AuthenticateRequest.newBuilder()
                        .setName("x".repeat(100_000))
                        .build()))
                .containsEntry("user", "x".repeat(256) + "...");
    }

    @Test
    void timeout_has_an_unknown_outcome() {
        assertThat(AuditPolicy.outcome(Statuses.status(ApiError.TIMEOUT))).isEqualTo(Outcome.UNKNOWN);
        assertThat(AuditPolicy.outcome(Statuses.status(ApiError.TRANSFER_TIMEOUT)))
                .isEqualTo(Outcome.UNKNOWN);
        assertThat(AuditPolicy.outcome(Statuses.status(ApiError.NO_LEADER))).isEqualTo(Outcome.FAILED);
    }
}
