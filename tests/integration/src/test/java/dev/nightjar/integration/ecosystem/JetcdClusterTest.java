/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * jetcd, configured with all endpoints, keeps working across leader changes. It reports each broken stream as an error
 * and then reconnects.
 */
@OnEveryServer(ClusterSize.ONE)
@Timeout(300)
@Tag("ecosystem")
class JetcdClusterTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int LEASES = 5;
    private static final int TTL_SECONDS = 12;
    private static final int WRITES = 30;
    private static final ByteSequence PREFIX = bytes("key/");

    private final Path directory;
    private final Cluster cluster;
    private final Client client;

    JetcdClusterTest(ServerKind kind) throws IOException {
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
        client = Client.builder()
                .endpoints(IntStream.range(0, cluster.size())
                        .mapToObj(member -> "http://" + cluster.server(member).endpoint())
                        .toArray(String[]::new))
                .build();
    }

    @AfterEach
    void stop() {
        client.close();
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    @Test
    void writes_watch_and_leases_survive_leader_changes() throws Exception {
        List<Long> leases = new ArrayList<>();
        Set<Long> renewed = ConcurrentHashMap.newKeySet();
        for (int i = 0; i < LEASES; i++) {
            long lease = client.getLeaseClient().grant(TTL_SECONDS).get().getID();
            var _ = client.getLeaseClient().keepAlive(lease, Observers.observer(response -> {
                if (response.getTTL() > 0) {
                    renewed.add(lease);
                }
            }));
            leases.add(lease);
        }
        Queue<String> observed = new ConcurrentLinkedQueue<>();
        try (Watch.Watcher _ = watch(observed)) {
            LeaderChanges.run(cluster, event -> {
                for (int i = 0; i < WRITES; i++) {
                    put(PREFIX.concat(bytes(Integer.toString(i % 7))), event + i, leases.get(i % LEASES));
                }
                renewed.clear();
                Await.until("all leases renewed after " + event, TIMEOUT, () -> renewed.containsAll(leases));
            });
            Queue<String> reference = new ConcurrentLinkedQueue<>();
            try (Watch.Watcher _ = watch(reference)) { // reference history, read from a single member
                put(PREFIX, "last", leases.getFirst());
                Await.until("the last write", TIMEOUT, () -> endsWithLast(observed) && endsWithLast(reference));
            }
            assertThat(observed).containsExactlyElementsOf(reference).hasSizeGreaterThan(5 * WRITES);
        }
    }

    private static boolean endsWithLast(Queue<String> events) {
        return events.stream().anyMatch(event -> event.endsWith("=last"));
    }

    private Watch.Watcher watch(Queue<String> events) {
        WatchOption option =
                WatchOption.builder().isPrefix(true).withRevision(1).build();
        return client.getWatchClient()
                .watch(
                        PREFIX,
                        option,
                        Watch.listener(response -> response.getEvents().forEach(event -> {
                            var kv = event.getKeyValue();
                            events.add(kv.getModRevision() + " " + event.getEventType() + " "
                                    + kv.getKey().toString(UTF_8) + "="
                                    + kv.getValue().toString(UTF_8));
                        })));
    }

    /** Retries until the put is acknowledged, because jetcd does not retry a write that may have been applied. */
    private void put(ByteSequence key, String value, long lease) {
        PutOption option = PutOption.builder().withLeaseId(lease).build();
        Await.until("an acknowledged write", TIMEOUT, () -> {
            try {
                var _ = client.getKVClient().put(key, bytes(value), option).get();
                return true;
            } catch (ExecutionException e) {
                return false;
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        });
    }

    private static ByteSequence bytes(String text) {
        return ByteSequence.from(text, UTF_8);
    }
}
