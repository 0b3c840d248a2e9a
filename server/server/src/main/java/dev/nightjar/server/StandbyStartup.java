/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.bootstrap.datadir.EtcdImport;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.StandbyConfig;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.replication.NodeThreads;
import dev.nightjar.replication.WritePath;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.StandbyRegistry;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies {@code --standby-of}. Used on the startup thread. */
final class StandbyStartup {

    private static final Logger LOG = LoggerFactory.getLogger(StandbyStartup.class);

    private static final long RETRY_MILLIS = 200;

    private StandbyStartup() {}

    /** Rejects etcd's data directory before it is imported. */
    static void requireNoEtcdData(Path dataDir) throws StartupException, UnusableFilesException {
        if (EtcdImport.hasEtcdData(dataDir)) {
            throw otherData(dataDir);
        }
    }

    private static StartupException otherData(Path dataDir) {
        return new StartupException("--standby-of needs an empty data directory, but " + dataDir
                + " holds the data of a cluster that is not a standby. Remove the flag, or use another --data-dir");
    }

    /** Makes the cluster a standby, unless it is or was one. Fails if it has data. */
    static CompletableFuture<Result> begin(StandbyConfig config, WritePath writes, NodeThreads threads) {
        byte[] body =
                StandbyCommand.newBuilder().setBegin(config.source()).build().toByteArray();
        CompletableFuture<Result> result = new CompletableFuture<>();
        threads.ticker.execute(() -> writes.submit(CommandType.STANDBY, body, result::complete));
        return result.thenCompose(outcome -> {
            ApiError error = outcome.errorOrNull();
            if (error == null || error == ApiError.STANDBY || error == ApiError.STOPPED) {
                return result;
            }
            LOG.atWarn().addKeyValue("error", error.text()).log("failed to become a standby; will retry");
            return CompletableFuture.runAsync(() -> {}, task -> threads.tasks.executeAfter(RETRY_MILLIS, task))
                    .thenCompose(_ -> begin(config, writes, threads));
        });
    }

    static void requireStandby(StandbyRegistry registry, Path dataDir) throws StartupException {
        if (!registry.exists()) {
            throw otherData(dataDir);
        }
        if (!registry.isReadOnly()) {
            LOG.info("ignoring --standby-of, because this cluster has been promoted and no longer follows its source");
        }
    }
}
