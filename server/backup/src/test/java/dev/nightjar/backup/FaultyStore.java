/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.objectstore.ObjectStore;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ObjLongConsumer;

/** Counts the requests to a store, and fails or blocks those that match. A request is {@code OPERATION NAME}. */
final class FaultyStore implements ObjectStore {
    private final ObjectStore store;
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final AtomicInteger faults = new AtomicInteger();
    private volatile String failing = "";
    private volatile String blocking = "";
    private volatile CompletableFuture<Boolean> healed = new CompletableFuture<>();

    FaultyStore(ObjectStore store) {
        this.store = store;
    }

    void fail(String regex) {
        failing = regex;
    }

    /** Delays requests until {@link #heal}. */
    void block(String regex) {
        healed = new CompletableFuture<>();
        blocking = regex;
    }

    void heal() {
        failing = "";
        blocking = "";
        healed.complete(true);
    }

    List<String> requests() {
        return List.copyOf(requests);
    }

    /** Returns how many requests have been failed or blocked. */
    int faults() {
        return faults.get();
    }

    private void intercept(String request) throws IOException {
        requests.add(request);
        if (request.matches(blocking)) {
            faults.incrementAndGet();
            var _ = healed.join();
        }
        if (request.matches(failing)) {
            faults.incrementAndGet();
            throw new IOException("injected failure");
        }
    }

    @Override
    public void put(String name, byte[] content) throws IOException {
        intercept("put " + name);
        store.put(name, content);
    }

    @Override
    public InputStream open(String name) throws IOException {
        intercept("open " + name);
        return store.open(name);
    }

    @Override
    public void list(ObjLongConsumer<String> visitor) throws IOException {
        intercept("list");
        store.list(visitor);
    }

    @Override
    public List<String> children(String directory, String startAfter) throws IOException {
        intercept("children " + directory);
        return store.children(directory, startAfter);
    }

    @Override
    public void delete(String name) throws IOException {
        intercept("delete " + name);
        store.delete(name);
    }

    @Override
    public void close() {
        store.close();
    }
}
