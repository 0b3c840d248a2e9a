/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.formats.snapshot.StoreRestore;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.ServerEnvironment;
import dev.nightjar.server.StartupException;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.EventLoops;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member of a {@link LocalCluster}, which is running, paused or down. Thread-safe, except that it must not be stopped
 * or killed while {@link #start} is in progress.
 *
 * <p>After a fatal error, such as a disk failure, the member goes down as a process would, and can be started again.
 */
public final class LocalMember {
    /** An auth token that all members accept as that of {@code root}, whatever a test has done to that user. */
    public static final String ROOT_TOKEN = UUID.randomUUID().toString();

    private static final Logger LOG = LoggerFactory.getLogger(LocalMember.class);

    private final int index;
    private final Firewall firewall;
    private final LocalDisk disk;
    private volatile ServerConfig config;
    private volatile @Nullable Running running;
    private volatile boolean removed;
    private volatile Duration clockOffset = Duration.ZERO;
    private volatile CompletableFuture<Throwable> stopped = new CompletableFuture<>();

    /** Blocks the event loops while the member is paused; null otherwise. Writes are guarded by this. */
    private volatile @Nullable CountDownLatch pauseLatch;

    private record Running(NightjarServer server, EventLoops loops, NetworkInterceptor network, WatchStreams watches) {}

    /** @param persistent whether the data must outlive this process */
    LocalMember(int index, ServerConfig config, Firewall firewall, boolean persistent) {
        this.index = index;
        this.config = config;
        this.firewall = firewall;
        this.disk = new LocalDisk(config.member().dataDir(), persistent);
    }

    /** Returns the index of this member in its cluster. */
    public int index() {
        return index;
    }

    /** Returns the advertised client URL. */
    public String endpoint() {
        return config.client().advertiseUrls().getFirst().toString();
    }

    public String peerUrl() {
        return config.peer().advertiseUrls().getFirst().toString();
    }

    /** Returns the simulated disk, for fault injection. */
    public LocalDisk disk() {
        return disk;
    }

    /** Sets how far ahead the wall clock is that this member uses for the times of revisions. Survives restarts. */
    public void setClockOffset(Duration offset) {
        clockOffset = offset;
    }

    /** Returns whether the member has started and has not stopped since. A paused member is running. */
    public boolean isRunning() {
        Running current = running;
        return current != null && !current.server.stopped().isDone();
    }

    /** Returns a future that completes with the cause when the most recently started server fails. */
    CompletableFuture<Throwable> stopped() {
        return stopped;
    }

    /** Returns whether the member has stopped because it was removed from the cluster. */
    public boolean isRemoved() {
        Running current = running;
        return removed
                || (current != null
                        && current.server.stopped().isDone()
                        && isRemoval(current.server.stopped().join()));
    }

    private static boolean isRemoval(Throwable reason) {
        return reason instanceof MemberRemovedException;
    }

    /** Returns the running server, or null if the member is down. */
    public @Nullable NightjarServer server() {
        Running current = running;
        return current == null ? null : current.server;
    }

    /** Returns the watch streams of the running server, or null if the member is down. */
    public @Nullable WatchStreams watchStreams() {
        Running current = running;
        return current == null ? null : current.watches;
    }

    /** Returns whether the member is {@linkplain #pause paused}. */
    public boolean isPaused() {
        return pauseLatch != null;
    }

    /** Returns the term in which this member acts as leader, or 0. A deposed leader may still report its old term. */
    public long leaderTerm() {
        Running current = running;
        return current == null ? 0 : current.server.leaderTerm();
    }

    /**
     * Starts the member and waits until it is ready, which requires a quorum. Use {@link LocalCluster#startAll} to
     * start several members.
     *
     * @throws StartupException if the member fails to start
     */
    public void start() throws StartupException {
        synchronized (this) {
            if (isRunning()) {
                throw new IllegalStateException(this + " is already running");
            }
            kill(); // cleans up after a server that has failed
        }
        CompletableFuture<EventLoops> loops = new CompletableFuture<>(); // created and closed by the server
        IntFunction<EventLoops> loopFactory = count -> {
            loops.complete(EventLoops.create(count));
            return loops.join();
        };
        NetworkInterceptor network = new NetworkInterceptor(firewall, index);
        WatchStreams watches = new WatchStreams();
        ServerEnvironment environment = new ServerEnvironment(
                loopFactory,
                network::wrap,
                disk.asMemberDisk(),
                watches::intercept,
                ROOT_TOKEN,
                () -> Instant.now().plus(clockOffset),
                List.of());
        NightjarServer server = NightjarServer.start(config, new Metrics(), environment);
        running = new Running(server, loops.join(), network, watches);
        stopped = server.stopped();
        var _ = server.stopped()
                .thenAcceptAsync(
                        reason -> onFailure(server, reason),
                        task -> Thread.ofPlatform()
                                .daemon()
                                .name("nightjar-member-end")
                                .start(task));
    }

    private synchronized void onFailure(NightjarServer server, Throwable reason) {
        Running current = running;
        removed |= isRemoval(reason);
        if (current == null || current.server != server) {
            return;
        }
        if (isRemoval(reason)) {
            stop();
        } else {
            LOG.warn("{} stopped unexpectedly: {}", this, reason.toString());
            kill();
        }
    }

    /**
     * Blocks the event loops until {@link #resume}, as a long GC pause would. The member neither receives nor sends,
     * but its clocks keep running. Returns once all event loops are blocked.
     */
    public void pause() {
        pause(EventLoops::withDedicated);
    }

    synchronized void pause(Function<EventLoops, List<EventLoop>> selector) {
        Running current = running;
        if (current == null || pauseLatch != null) {
            return;
        }
        List<EventLoop> loops = selector.apply(current.loops);
        CountDownLatch resumed = new CountDownLatch(1);
        CountDownLatch blocked = new CountDownLatch(loops.size());
        for (EventLoop loop : loops) {
            loop.execute(() -> {
                blocked.countDown();
                await(resumed);
            });
        }
        pauseLatch = resumed;
        await(blocked);
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Ends a {@link #pause}. The member then processes the input that has accumulated. */
    public synchronized void resume() {
        CountDownLatch latch = pauseLatch;
        if (latch != null) {
            latch.countDown();
            pauseLatch = null;
        }
    }

    /**
     * Simulates a power loss: stops the member without notifying its peers, and discards unsynced writes. Returns once
     * the member can be started again.
     */
    public synchronized void kill() {
        Running current = running;
        if (current != null) {
            current.network.disconnect();
            disk.cutPower();
            resume();
            current.server.abort();
            disk.restorePower();
            running = null;
        }
    }

    /** Stops the member gracefully: in-flight calls complete, and a leader transfers its leadership. */
    public synchronized void stop() {
        Running current = running;
        if (current != null) {
            resume();
            current.server.close();
            running = null;
        }
    }

    /** Returns the data directory. Tests may modify the files while the member is down. */
    public Path dataDirectory() {
        return config.member().dataDir();
    }

    /** Kills the member and deletes its data directory, as when its disk is replaced. */
    public synchronized void wipe() {
        kill();
        TemporaryFiles.delete(dataDirectory());
    }

    /**
     * Replaces the data with that of an initial member of a new, empty cluster. All members must be down.
     *
     * @param afterRevision the store starts at the next revision, with all earlier ones compacted
     */
    public synchronized void recreate(long afterRevision) throws StartupException {
        wipe();
        removed = false;
        try {
            Bootstrap bootstrap = Bootstrapper.resolve(config);
            // With a time of 0, all members get the same term, so that none of them causes a second election.
            var _ = new MemberInitializer(dataDirectory(), null, bootstrap.identity(), bootstrap.members())
                    .restore(StoreRestore.empty(), StartingPoint.ofRestore(afterRevision, 0));
        } catch (BootstrapException | IOException | UnusableFilesException e) {
            throw new StartupException("cannot recreate " + this + ": " + e.getMessage(), e);
        }
    }

    /**
     * Sets the flags for later starts.
     *
     * @param config has the same addresses and data directory as the current configuration
     */
    void reconfigure(ServerConfig config) {
        this.config = config;
        removed = false;
    }

    @Override
    public String toString() {
        return "member " + index + " at " + endpoint();
    }
}
