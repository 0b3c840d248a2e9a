/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.lease;

import static dev.nightjar.state.lease.LeaseTable.encodeBody;
import static dev.nightjar.state.lease.LeaseTable.encodeId;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.rows.Row;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class LeaseTableTest {
    private final LeaseTable table = new LeaseTable();

    private Lease find(long id) {
        return Objects.requireNonNull(table.find(id));
    }

    @Test
    void rows_are_exposed_as_leases() {
        assertThat(table.get(encodeId(-7))).isNull();
        assertThat(table.put(encodeId(-7), encodeBody(9_000_000_000L, 1234))).isNull();
        assertThat(table.get(encodeId(-7))).isEqualTo(encodeBody(9_000_000_000L, 1234));
        assertThat(find(-7).ttlSeconds()).isEqualTo(9_000_000_000L);
        assertThat(find(-7).recordedMillis()).isEqualTo(1234);
        assertThat(table.remove(encodeId(-7))).isEqualTo(encodeBody(9_000_000_000L, 1234));
        assertThat(table.remove(encodeId(-7))).isNull();
        assertThat(table.all()).isEmpty();
    }

    @Test
    void renewal_updates_the_lease_and_a_different_ttl_replaces_it() {
        var _ = table.put(encodeId(1), encodeBody(10, 0));
        Lease lease = find(1);
        assertThat(table.put(encodeId(1), encodeBody(10, 500))).isEqualTo(encodeBody(10, 0));
        assertThat(find(1)).isSameAs(lease);
        assertThat(lease.recordedMillis()).isEqualTo(500);
        assertThat(table.put(encodeId(1), encodeBody(20, 600))).isEqualTo(encodeBody(10, 500));
        assertThat(find(1).ttlSeconds()).isEqualTo(20);
    }

    @Test
    void iterator_returns_each_surviving_lease_once_under_concurrent_changes() {
        for (int id = 0; id < 1000; id++) {
            var _ = table.put(encodeId(id), encodeBody(10, 0));
        }
        List<byte[]> seen = new ArrayList<>();
        Iterator<Row> iterator = table.rows();
        for (int i = 1; iterator.hasNext(); i += 2) {
            Row row = iterator.next();
            assertThat(row.type()).isEqualTo(table.type());
            seen.add(row.id());
            var _ = table.remove(encodeId(i));
            var _ = table.put(encodeId(10_000 + i), encodeBody(10, 0));
            var _ = table.put(encodeId(0), encodeBody(10, i));
        }
        List<Long> ids = seen.stream().map(LeaseTable::decodeId).toList();
        assertThat(ids).doesNotHaveDuplicates();
        for (long id = 0; id < 1000; id += 2) {
            assertThat(ids).contains(id);
        }
    }
}
