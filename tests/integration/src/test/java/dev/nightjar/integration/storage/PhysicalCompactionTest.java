/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A physical compaction responds only after superseded revisions have been removed. */
@OnEveryServer
class PhysicalCompactionTest {
    private static final int KEYS = 2000;
    private static final int VERSIONS = 5;
    private static final int VALUE_BYTES = 500;

    @RegisterExtension
    final FreshServer fresh;

    PhysicalCompactionTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void db_size_in_use_excludes_superseded_revisions_when_the_response_arrives() {
        ByteString value = ByteString.copyFrom(new byte[VALUE_BYTES]);
        long revision = 0;
        for (int version = 0; version < VERSIONS; version++) {
            revision = fresh.api().fill(KEYS, i -> ApiClient.putRequest("k" + i, value));
        }
        var _ = fresh.api()
                .kv()
                .compact(CompactionRequest.newBuilder()
                        .setRevision(revision)
                        .setPhysical(true)
                        .build());
        long inUse = fresh.api()
                .maintenance()
                .status(StatusRequest.getDefaultInstance())
                .getDbSizeInUse();
        assertThat(inUse).isBetween((long) KEYS * VALUE_BYTES, 2L * KEYS * VALUE_BYTES);
    }
}
