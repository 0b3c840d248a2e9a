/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Keeps changes readable after the scans that showed them have returned, without copying their values. One thread at a
 * time.
 */
public final class RetainedChanges implements AutoCloseable {
    /** Small values are on pages that the scan has already faulted in. */
    private static final int PAGE_BYTES = 4096;

    private final List<ReadScope> scopes = new ArrayList<>();
    private @Nullable ReadScope lastScan;

    /**
     * Keeps the change that is being visited readable until {@link #close}. A large value is read now, so that the
     * event loop that encodes it does not wait for the disk.
     */
    public void add(Change change) {
        ReadScope scan = change.scope();
        if (change.keyValueBytes() > PAGE_BYTES) {
            change.load();
        } else if (scan != null && scan != lastScan) {
            scopes.add(Objects.requireNonNull(scan.tryShare(), "the scan has ended"));
            lastScan = scan;
        }
    }

    /** Idempotent. */
    @Override
    public void close() {
        scopes.forEach(ReadScope::close);
        scopes.clear();
        lastScan = null;
    }
}
