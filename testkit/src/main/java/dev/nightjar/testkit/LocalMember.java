/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.ServerEnvironment;
import dev.nightjar.server.StartupException;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.node.datadir.MemberRemovedException;
import dev.nightjar.wire.EventLoops;
import io.netty.channel.EventLoop;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One member of a {@link LocalCluster}: runs, stands still, or is down. Any thread; nothing may end it while
 * {@link #start} is under way.
 *
 * <p>A member that fails by itself, as one does whose disk has an error, goes down as a process would: {@link #start}
 * it again.
 */
public final class LocalMember {
    private static final Logger LOG = LoggerFactory.getLogger(LocalMember.class);

    private final int number;
    private final Firewall firewall;
    private final LocalDisk disk;
    private volatile ServerConfig config;
    private volatile @Nullable Running running;
    private volatile boolean removed;
    private volatile CompletableFuture<Throwable> stopped = new CompletableFuture<>();

    /** Opened to let a member go on that stands still; null if it does not. Written under this. */
    private volatile @Nullable CountDownLatch gate;

    private record Running(NightjarServer server, EventLoops loops, Plug plug, WatchStreams watches) {}

    /** @param lasting whether its files are for another process, too */
    LocalMember(int number, ServerConfig config, Firewall firewall, boolean lasting) {
        this.number = number;
        this.config = config;
        this.firewall = firewall;
        this.disk = new LocalDisk(config.member().dataDir(), lasting);
    }

    /** Its number in the cluster, from 0. */
    public int number() {
        return number;
    }

    /** Where clients reach it, as a URL. */
    public String endpoint() {
        return config.client().advertiseUrls().getFirst().toString();
    }

    /** Where other members reach it. */
    public String peerUrl() {
        return config.peer().advertiseUrls().getFirst().toString();
    }

    /** What its files are on. */
    public LocalDisk disk() {
        return disk;
    }

    /** Whether it has been started and is not down. */
    public boolean isRunning() {
        Running now = running;
        return now != null && !now.server.stopped().isDone();
    }

    /** Completes with the reason when the most recently started server stops by itself. */
    CompletableFuture<Throwable> stopped() {
        return stopped;
    }

    /** Whether it has stopped because it was removed from the cluster. */
    public boolean isRemoved() {
        Running now = running;
        return removed
                || (now != null
                        && now.server.stopped().isDone()
                        && isRemoval(now.server.stopped().join()));
    }

    private static boolean isRemoval(Throwable reason) {
        return reason instanceof MemberRemovedException;
    }

    /** Returns the running server, or null if the member is down. */
    public @Nullable NightjarServer server() {
        Running now = running;
        return now == null ? null : now.server;
    }

    /** Returns the watch streams of the running server, or null if the member is down. */
    public @Nullable WatchStreams watchStreams() {
        Running now = running;
        return now == null ? null : now.watches;
    }

    /** Returns whether the member is {@linkplain #pause paused}. */
    public boolean isPaused() {
        return gate != null;
    }

    /** The term in which it leads, as far as it knows; 0 if it does not. */
    public long leadingTerm() {
        Running now = running;
        return now == null ? 0 : now.server.leaderTerm();
    }

    /**
     * Starts it and waits until it serves, which needs a majority that runs: {@link LocalCluster#startAll} starts
     * several.
     *
     * @throws StartupException if it cannot; it is down then
     */
    public void start() throws StartupException {
        synchronized (this) {
            if (isRunning()) {
                throw new IllegalStateException(this + " runs already");
            }
            kill(); // unless it has ended already
        }
        CompletableFuture<EventLoops> loops = new CompletableFuture<>(); // made by the server, which closes them
        Supplier<EventLoops> maker = () -> {
            loops.complete(EventLoops.create(1));
            return loops.join();
        };
        Plug plug = new Plug(firewall, number);
        WatchStreams watches = new WatchStreams();
        ServerEnvironment surroundings =
                new ServerEnvironment(maker, plug::connect, disk.asMemberDisk(), watches::intercept);
        NightjarServer server = NightjarServer.start(config, new Metrics(), surroundings);
        running = new Running(server, loops.join(), plug, watches);
        stopped = server.stopped();
        var _ = server.stopped()
                .thenAcceptAsync(
                        reason -> failed(server, reason),
                        task -> Thread.ofPlatform()
                                .daemon()
                                .name("nightjar-member-end")
                                .start(task));
    }

    private synchronized void failed(NightjarServer server, Throwable reason) {
        Running now = running;
        removed |= isRemoval(reason);
        if (now != null && now.server == server) {
            LOG.warn("{} has ended by itself: {}", this, reason.toString());
            kill();
        }
    }

    /**
     * Lets it stand still, as a machine does that is busy with something else: it hears nothing and says nothing until
     * {@link #resume}, while its clocks go on. Returns when that is so.
     */
    public synchronized void pause() {
        Running now = running;
        if (now == null || gate != null) {
            return;
        }
        CountDownLatch opened = new CountDownLatch(1);
        CountDownLatch halted = new CountDownLatch(now.loops.all().size());
        for (EventLoop loop : now.loops.all()) {
            loop.execute(() -> {
                halted.countDown();
                await(opened);
            });
        }
        gate = opened;
        await(halted);
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Lets it go on after {@link #pause}, with all that has reached it meanwhile. */
    public synchronized void resume() {
        CountDownLatch closed = gate;
        if (closed != null) {
            closed.countDown();
            gate = null;
        }
    }

    /**
     * Ends it as a loss of power does: nobody is told, nothing is written any more, and what its disk had not made
     * durable is gone. Returns when it can be started again.
     */
    public synchronized void kill() {
        Running now = running;
        if (now != null) {
            now.plug.pull();
            disk.cutPower();
            resume();
            now.server.abort();
            disk.restorePower();
            running = null;
        }
    }

    /** Ends it as an operator does: calls under way are answered, and another member leads. */
    public synchronized void stop() {
        Running now = running;
        if (now != null) {
            resume();
            now.server.close();
            running = null;
        }
    }

    /** Its data directory. Tests may change the files while the member is down. */
    public Path dataDirectory() {
        return config.member().dataDir();
    }

    /** Kills the member and deletes its data directory, as when its disk is replaced. */
    public synchronized void wipe() {
        kill();
        TemporaryFiles.delete(dataDirectory());
    }

    /**
     * Sets the bootstrap flags for later starts. They matter only if the data directory is empty.
     *
     * @param config differs from the current configuration in those flags only
     */
    void reconfigure(ServerConfig config) {
        this.config = config;
        removed = false;
    }

    @Override
    public String toString() {
        return "member " + number + " at " + endpoint();
    }
}
