/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.range.KeyRange;
import dev.nightjar.core.range.KeyRangeSet;
import dev.nightjar.core.watch.stats.ClientInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class WatcherMemoryTest {
    private final WatcherMemory memory = new WatcherMemory(1000, 100, 0);
    private final List<String> evicted = new ArrayList<>();

    private static KeyRangeSet key(int bytes) {
        return KeyRangeSet.of(Objects.requireNonNull(KeyRange.of(new byte[bytes], new byte[0])));
    }

    private WatcherMemory.Account open(String address, String user, WatcherQuota connection) {
        return memory.open(new ClientInfo(address, user, false, false), connection, () -> evicted.add(address));
    }

    private WatcherMemory.Account hold(String address, String user, int bytes) {
        return hold(open(address, user, new WatcherQuota(1)), bytes);
    }

    private WatcherMemory.Account hold(WatcherMemory.Account account, int bytes) {
        assertThat(memory.tryAdmit(account, key(bytes))).isTrue();
        memory.acquire(account, key(bytes));
        return account;
    }

    @Test
    void small_streams_of_a_connection_count_together() {
        hold("a:1", "", 300);
        var connection = new WatcherQuota(100);
        for (int i = 0; i < 70; i++) {
            hold(open("a:2", "", connection), 10);
        }
        hold("a:3", "", 20);
        assertThat(evicted).containsExactly("a:2", "a:2");
    }

    @Test
    void small_connections_of_a_host_count_together() {
        hold("a:1", "", 300);
        for (int i = 0; i < 70; i++) {
            hold("b:" + i, "", 10);
        }
        hold("a:2", "", 20);
        assertThat(evicted).containsExactly("b:0", "b:1");
    }

    @Test
    void hosts_of_a_user_count_together() {
        var root = hold("a:1", "root", 300);
        for (int i = 0; i < 70; i++) {
            hold(i + ":1", "reader", 10);
        }
        hold(root, 10);
        assertThat(evicted).containsExactly("0:1");
    }

    @Test
    void largest_stream_is_rejected_and_keeps_its_watchers() {
        hold("a:1", "", 400);
        assertThat(memory.tryAdmit(hold("b:1", "", 10), key(600))).isFalse();
        assertThat(evicted).isEmpty();
    }

    @Test
    void evicted_memory_counts_until_it_is_released() {
        var largest = hold("a:1", "", 1000);
        hold("b:1", "", 100);
        assertThat(memory.tryAdmit(open("c:1", "", new WatcherQuota(1)), key(1)))
                .isFalse();
        memory.release(largest, key(1000));
        assertThat(memory.tryAdmit(largest, key(1))).isFalse();
        hold("c:2", "", 900);
        assertThat(evicted).containsExactly("a:1", "c:1");
    }
}
