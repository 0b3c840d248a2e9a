/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.ANONYMOUS;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.CANCELLING;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.HOG;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.PROMPT;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.SILENT;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.SLOW_READER;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.STALLED_READER;
import static dev.nightjar.wire.memory.SimulatedConnection.Behavior.STALLED_SENDER;

import dev.nightjar.wire.memory.SimulatedConnection.Behavior;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Runs random workloads against the pool. In each, every waiter is served or refused, only clients that stall or hog are
 * evicted, and all charges return to zero. Use {@code -Dnightjar.seeds=1000} for more simulations, which start at {@code
 * nightjar.seed}.
 */
class PoolSimulationTest {
    private static final int DEFAULT_SEEDS = 10;
    private static final int KIB = 1 << 10;
    private static final int SMALL = CallAccount.SMALL_BYTES;

    /** Replaced for each seed. */
    private SimulatedServer server = new SimulatedServer(0);

    private void simulate(Runnable workload) {
        long first = Long.getLong("nightjar.seed", 1);
        int seeds = Integer.getInteger("nightjar.seeds", DEFAULT_SEEDS);
        for (int i = 0; i < seeds; i++) {
            server = new SimulatedServer(first + i);
            try {
                workload.run();
                server.run();
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("-Dnightjar.seed=" + (first + i) + ": " + e.getMessage(), e);
            }
        }
    }

    private SimulatedConnection client(String user, Behavior behavior) {
        return new SimulatedConnection(server, user, behavior);
    }

    private void repeat(int min, int max, IntConsumer action) {
        IntStream.range(0, server.between(min, max)).forEach(action);
    }

    /** Returns a size between 128 bytes and 2 MiB, in which every order of magnitude is equally likely. */
    private int anySize() {
        return server.between(128, 256) << server.between(0, 13);
    }

    private void fillWithState(Resource resource, int percent) {
        server.pool.setServerUse(resource, Use.STATE, server.pool.longLivedLimit(resource) * percent / 100);
    }

    @Test
    void any_mix_of_clients_makes_progress() {
        List<Behavior> behaviors = List.of(PROMPT, PROMPT, CANCELLING, STALLED_SENDER, STALLED_READER, ANONYMOUS);
        simulate(() -> {
            fillWithState(Resource.HEAP, server.between(0, 90));
            fillWithState(Resource.OFF_HEAP, server.between(0, 90));
            repeat(4, 16, i -> {
                Behavior behavior = behaviors.get(server.between(0, behaviors.size() - 1));
                SimulatedConnection connection = client("user" + i / 4, behavior);
                connection.connect(server.between(0, 5000), this::makeRandomCalls);
                if (behavior == ANONYMOUS) {
                    // It may not evict an authenticated client, even a stalled one, so it needs a deadline.
                    server.at(30_000, connection::close);
                }
            });
        });
    }

    private void makeRandomCalls(SimulatedConnection connection) {
        Runnable call = () -> {
            switch (server.between(0, 3)) {
                case 0 -> connection.range(anySize(), anySize());
                case 1 -> connection.write(anySize());
                default -> connection.call(anySize(), anySize());
            }
        };
        repeat(1, 30, _ -> server.after(server.between(0, 3000), call));
    }

    @Test
    void large_request_is_served_although_its_client_reads_nothing_on_another_connection() {
        simulate(() -> {
            client("a", STALLED_READER).connect(0, c -> repeat(50, 150, _ -> c.call(SMALL, 4 * KIB)));
            client("a", PROMPT).servedWithin(30_000).connect(2000, c -> c.call(1024 * KIB, 0));
        });
    }

    @Test
    void large_response_is_served_although_the_limit_shrinks_while_it_waits() {
        simulate(() -> {
            client("a", PROMPT).servedWithin(30_000).connect(0, c -> {
                server.at(1000, () -> repeat(6, 10, _ -> c.call(0, server.limitBytes)));
                server.at(1400, () -> fillWithState(Resource.OFF_HEAP, server.between(70, 95)));
            });
        });
    }

    @Test
    void small_request_between_two_large_ones_does_not_prevent_an_eviction() {
        simulate(() -> {
            int percent = server.limitBytes / 100;
            client("a", STALLED_SENDER).connect(0, c -> c.call(20 * percent, 0));
            client("a", PROMPT).servedWithin(30_000).connect(2000, c -> {
                c.call(30 * percent, 0);
                c.call(2 * SMALL, 0);
                c.call(30 * percent, 0);
            });
        });
    }

    @Test
    void burst_of_connections_to_a_full_server_completes_its_handshakes() {
        simulate(() -> {
            fillWithState(Resource.HEAP, server.between(95, 100));
            repeat(
                    400,
                    600,
                    i -> client("user" + i, PROMPT).decidedWithin(30_000).connect(0, _ -> {}));
        });
    }

    @Test
    void burst_of_sockets_leaves_memory_for_the_requests_of_a_connected_client() {
        simulate(() -> {
            SimulatedConnection connected = client("a", PROMPT).servedWithin(0);
            connected.connect(0, c -> server.at(1010, () -> repeat(2, 4, _ -> c.call(16 * KIB, 0))));
            server.at(500, () -> fillWithState(Resource.HEAP, 100));
            repeat(600, 700, _ -> client("silent", SILENT).connect(1000, _ -> {}));
        });
    }

    @Test
    void connections_that_never_log_in_give_way_to_a_handshake() {
        simulate(() -> {
            fillWithState(Resource.HEAP, 100);
            repeat(70, 80, _ -> client("idle", ANONYMOUS).connect(0, _ -> {}));
            client("a", PROMPT).decidedWithin(7000).connect(500, _ -> {});
        });
    }

    @Test
    void slow_handshakes_do_not_evict_each_other_while_their_queue_advances() {
        simulate(() -> {
            fillWithState(Resource.HEAP, 95);
            repeat(
                    100,
                    120,
                    i -> client("user" + i, PROMPT)
                            .withHandshake(i < 10 ? 1500 : server.between(300, 800))
                            .connect(i, SimulatedConnection::close));
        });
    }

    @Test
    void backlog_of_silent_sockets_is_cleared_quickly() {
        simulate(() -> {
            server.pool.setLimit(Resource.DESCRIPTORS, server.between(50, 80));
            repeat(400, 500, _ -> client("silent", SILENT).connect(0, _ -> {}));
            client("a", PROMPT).servedWithin(4000).connect(100, c -> c.call(KIB, KIB));
        });
    }

    @Test
    void equal_watchers_are_refused_instead_of_evicting_each_other() {
        simulate(() -> {
            int bytes = server.limitBytes / server.between(8, 40);
            repeat(
                    40,
                    60,
                    i -> client("user" + i, PROMPT)
                            .watching(server.between(bytes, 3 * bytes))
                            .decidedWithin(500)
                            .connect(server.between(0, 5000), c -> c.range(0, anySize())));
        });
    }

    @Test
    void hog_gives_way_to_a_small_watcher() {
        simulate(() -> {
            repeat(100, 120, i -> client("hog", HOG).watching(100 * KIB).connect(10 * i, _ -> {}));
            client("a", PROMPT).watching(200 * KIB).servedWithin(500).connect(3000, _ -> {});
        });
    }

    @Test
    void slow_readers_do_not_evict_each_other_for_large_messages() {
        simulate(() -> repeat(15, 25, i -> client("user" + i % 2, SLOW_READER).connect(0, c -> c.call(0, 512 * KIB))));
    }

    @Test
    void slow_readers_do_not_evict_each_other_for_chunks() {
        simulate(() -> {
            repeat(25, 30, _ -> client("a", SLOW_READER).connect(0, c -> c.range(0, 512 * KIB)));
            server.at(1000, () -> fillWithState(Resource.OFF_HEAP, 90));
        });
    }

    @Test
    void read_ahead_leaves_memory_for_a_large_message() {
        simulate(() -> {
            client("a", SLOW_READER).connect(0, c -> repeat(2, 5, _ -> c.range(0, 2048 * KIB)));
            client("a", PROMPT).servedWithin(0).connect(1000, c -> c.call(0, 512 * KIB));
        });
    }

    @Test
    void chunks_pass_the_large_messages_of_their_client() {
        simulate(() -> {
            client("a", SLOW_READER).connect(0, c -> repeat(50, 70, _ -> c.call(0, SMALL + KIB)));
            client("a", PROMPT).servedWithin(0).connect(1000, c -> c.range(0, 512 * KIB));
        });
    }

    @Test
    void flood_of_unread_responses_delays_a_read_briefly_and_fails_no_write() {
        simulate(() -> {
            client("a", STALLED_READER).connect(0, c -> repeat(100, 150, _ -> c.call(0, SMALL)));
            client("a", PROMPT).servedWithin(2000).connect(500, c -> {
                c.write(SMALL);
                c.call(0, SMALL);
            });
        });
    }

    @Test
    void flood_of_anonymous_calls_leaves_memory_for_an_authenticated_one() {
        simulate(() -> {
            server.at(500, () -> fillWithState(Resource.HEAP, 90));
            repeat(40, 45, _ -> client("flood", ANONYMOUS).connect(0, c -> callAtOnce(c, 32)));
            client("a", PROMPT).servedWithin(0).connect(100, c -> callAtOnce(c, 4));
        });
    }

    @Test
    void flood_of_authenticated_calls_leaves_memory_for_a_login() {
        simulate(() -> {
            server.at(500, () -> fillWithState(Resource.HEAP, 100));
            repeat(3, 4, i -> client("user" + i, HOG).connect(0, c -> callAtOnce(c, 800)));
            client("login", ANONYMOUS).servedWithin(0).connect(100, c -> callAtOnce(c, 4));
        });
    }

    /** Makes calls at the same instant as other connections, so that no eviction comes in between. */
    private void callAtOnce(SimulatedConnection connection, int calls) {
        server.at(1000, () -> repeat(calls, calls, _ -> connection.call(0, 0)));
    }
}
