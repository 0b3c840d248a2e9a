/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static dev.nightjar.integration.javaclient.ClientFixture.TIMEOUT;

import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.integration.support.driver.Await;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Writes transactions and records what the client reported. Each creates new keys, so the final entries are the whole
 * history: a version above 1 is a repeated write, and no later write hides a missed event. Thread-safe.
 */
final class WriteLog {
    /** In both ranges of a {@link StreamCopy}, in one of them, and between them. */
    private static final List<List<String>> PREFIXES =
            List.of(List.of("a/", "c/"), List.of("a/"), List.of("c/"), List.of("b/"));

    enum Outcome {
        ACKNOWLEDGED,
        NOT_APPLIED,
        UNKNOWN
    }

    /** @param revision 0 unless the write was acknowledged */
    record Write(List<String> keys, Outcome outcome, long revision) {}

    private final AtomicLong nextId = new AtomicLong();
    private final Queue<Write> writes = new ConcurrentLinkedQueue<>();

    Write writeRandom(Store store, RandomGenerator random) {
        return write(store, PREFIXES.get(random.nextInt(PREFIXES.size())));
    }

    /** Writes to both ranges until a write is acknowledged, and returns its revision. */
    long writeAcknowledged(Store store) {
        AtomicLong revision = new AtomicLong();
        Await.until("an acknowledged write", TIMEOUT, () -> {
            revision.set(write(store, PREFIXES.getFirst()).revision());
            return revision.get() > 0;
        });
        return revision.get();
    }

    private Write write(Store store, List<String> prefixes) {
        String id = Long.toString(nextId.incrementAndGet());
        List<String> keys = prefixes.stream().map(prefix -> prefix + id).toList();
        Op.Txn txn = Op.when().then(keys.stream().map(key -> Op.put(key, id)).toArray(Op[]::new));
        Write write;
        try {
            write = new Write(keys, Outcome.ACKNOWLEDGED, store.txn(txn).revision());
        } catch (OutcomeUnknownException e) {
            write = new Write(keys, Outcome.UNKNOWN, 0);
        } catch (UnavailableException e) {
            write = new Write(keys, Outcome.NOT_APPLIED, 0);
        }
        add(write);
        return write;
    }

    void add(Write write) {
        writes.add(write);
    }

    Map<Outcome, Long> counts() {
        return writes.stream().collect(Collectors.groupingBy(Write::outcome, Collectors.counting()));
    }

    /** Compares the outcomes with the final entries. */
    List<String> violations(List<KeyValue> stored) {
        Map<String, KeyValue> byKey = new HashMap<>();
        stored.forEach(entry -> byKey.put(entry.key().toString(), entry));
        List<String> found = new ArrayList<>();
        for (Write write : writes) {
            for (String key : write.keys()) {
                KeyValue entry = byKey.get(key);
                boolean correct = switch (write.outcome()) {
                    case ACKNOWLEDGED ->
                        entry != null && entry.version() == 1 && entry.modRevision() == write.revision();
                    case NOT_APPLIED -> entry == null;
                    case UNKNOWN -> entry == null || entry.version() == 1;
                };
                if (!correct) {
                    found.add(write + " left " + entry);
                }
            }
        }
        return found;
    }
}
