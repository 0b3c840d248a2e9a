/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.mvcc.hash.KvHash;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

final class HashCoalescerTest {
    private int scans;
    private final HashCoalescer hashes = new HashCoalescer((revision, canceled) -> {
        if (canceled.getAsBoolean()) {
            throw new CancellationException();
        }
        return new KvHash(++scans, -1, revision);
    });

    @Test
    void queued_requests_for_one_revision_share_a_scan() {
        var requests = List.of(hashes.request(0), hashes.request(0), hashes.request(5), hashes.request(5));

        assertThat(requests).map(request -> request.apply(() -> false).hash()).containsExactly(1, 1, 2, 2);
    }

    @Test
    void request_that_arrives_during_a_scan_gets_a_new_one() {
        List<Function<BooleanSupplier, KvHash>> late = new ArrayList<>();
        KvHash first = hashes.request(0).apply(() -> {
            late.add(hashes.request(0));
            return false;
        });

        assertThat(late.getFirst().apply(() -> false)).isNotEqualTo(first);
    }

    @Test
    void canceled_scan_does_not_fail_the_others() {
        var canceled = hashes.request(0);
        var other = hashes.request(0);

        assertThatThrownBy(() -> canceled.apply(() -> true)).isInstanceOf(CancellationException.class);
        assertThat(other.apply(() -> false).hash()).isEqualTo(1);
    }
}
