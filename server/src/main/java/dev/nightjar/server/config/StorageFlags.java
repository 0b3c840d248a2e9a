/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import static dev.nightjar.server.config.Flag.Section.STORAGE;

import java.time.Duration;
import java.util.List;

/** The flags about the store: their rows of the table, and what is made of them. Stateless. */
final class StorageFlags {
    static final Flag<Long> QUOTA_BACKEND_BYTES = new Flag<>(
            STORAGE,
            "quota-backend-bytes",
            FlagType.INT64,
            "0",
            "Size of the store at which writes that add data are refused. 0 means 2 GiB, a negative"
                    + " number no limit.");
    static final Flag<Boolean> UNSAFE_NO_FSYNC = new Flag<>(
            STORAGE,
            "unsafe-no-fsync",
            FlagType.BOOL,
            "false",
            "Acknowledge writes before they are on disk. A crash of the machine may lose acknowledged" + " data.");
    static final Flag<Long> BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES = new Flag<>(
            STORAGE,
            "bootstrap-defrag-threshold-megabytes",
            FlagType.UINT,
            "0",
            "Defragment after the start, while the server serves, if that frees at least so many"
                    + " megabytes. 0 means never.");
    static final Flag<Duration> SCRUB_INTERVAL = new Flag<>(
            STORAGE,
            "scrub-interval",
            FlagType.DURATION,
            "1h0m0s",
            "Time between the starts of background passes that verify the whole store. The first begins a"
                    + " second after the start. 0 means none; reads verify checksums in any case.");
    static final Flag<Duration> BACKEND_BATCH_INTERVAL = new Flag<>(
            STORAGE,
            "backend-batch-interval",
            FlagType.DURATION,
            "0s",
            "No effect: what was written is in the file at once.");
    static final Flag<Long> BACKEND_BATCH_LIMIT =
            new Flag<>(STORAGE, "backend-batch-limit", FlagType.INT64, "0", "No effect, likewise.");
    static final Flag<String> BACKEND_BBOLT_FREELIST_TYPE = new Flag<>(
            STORAGE, "backend-bbolt-freelist-type", FlagType.STRING, "", "No effect: the store has no such list.");
    static final Flag<Boolean> MEMORY_MLOCK = new Flag<>(
            STORAGE,
            "memory-mlock",
            FlagType.BOOL,
            "false",
            "No effect but a warning: the store is read through the cache of the system.");

    static final List<Flag<?>> ALL = List.of(
            QUOTA_BACKEND_BYTES,
            UNSAFE_NO_FSYNC,
            BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES,
            SCRUB_INTERVAL,
            BACKEND_BATCH_INTERVAL,
            BACKEND_BATCH_LIMIT,
            BACKEND_BBOLT_FREELIST_TYPE,
            MEMORY_MLOCK);

    private StorageFlags() {}

    static ServerConfig.Storage read(FlagValues flags) throws ConfigException {
        return new ServerConfig.Storage(
                flags.get(QUOTA_BACKEND_BYTES),
                !flags.get(UNSAFE_NO_FSYNC),
                CompactionFlags.read(flags),
                flags.get(BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES),
                flags.get(RaftFlags.MAX_SNAPSHOTS),
                flags.get(RaftFlags.MAX_WALS),
                flags.get(SCRUB_INTERVAL));
    }
}
