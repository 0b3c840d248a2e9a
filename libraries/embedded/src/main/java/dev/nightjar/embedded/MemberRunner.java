/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.NightjarException;
import dev.nightjar.StartException;
import dev.nightjar.base.Heap;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.remote.FailoverRouter;
import dev.nightjar.embedded.MemberList.Entry;
import dev.nightjar.replication.join.ManagedMembership;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the member of a {@link ClusterInstance} running, or connects to the other members if the instance has none. A
 * single thread does this work and applies the {@link RestartPolicy}; any thread may read the state.
 */
final class MemberRunner {
    private static final Logger LOG = LoggerFactory.getLogger(MemberRunner.class);

    /** A client looks for its entry again this often, because DNS may have been out of date. */
    private static final long LOOKUP_INTERVAL_MILLIS = 5000;

    /** Appended to the server's advice, which names only the command-line flag. */
    private static final String FORCE_HINT = "In an application, the flag --force-new-cluster is the property"
            + " nightjar.embedded.flags.force-new-cluster=true, or Builder.flag(\"force-new-cluster\", \"true\")";

    /** The first words with which the leader rejects a removed member. */
    private static final String REMOVED = "this member was removed";

    private final InstanceConfig config;
    private final CallbackThreads threads;
    private final Duration requestTimeout;
    private final Thread thread = new Thread(this::run, "nightjar-instance");

    /** Completes when the instance serves or has to wait for others, or exceptionally if it fails before that. */
    private final CompletableFuture<Void> started = new CompletableFuture<>();

    private final CompletableFuture<Void> stopped = new CompletableFuture<>();

    /** Created in advance, because it is needed when the heap is full. */
    private final Consumer<Throwable> failureHandler = this::fail;

    private volatile @Nullable EmbeddedServer member;
    private volatile @Nullable FailoverRouter client;

    /** Separate from the store's callback threads, because closing the client also closes the client's threads. */
    private volatile CallbackThreads clientThreads = new CallbackThreads(Errors.CLIENT_CLOSED);

    /** Why there is neither a member nor a client. */
    private volatile String reason = "this member is starting";

    // Confined to the thread.
    private RestartPolicy policy;
    private long servedNanos;

    /** @param threads the callback threads of the store; the instance is closing once they are marked as closed */
    MemberRunner(InstanceConfig config, CallbackThreads threads, Duration requestTimeout) {
        this.config = config;
        this.threads = threads;
        this.requestTimeout = requestTimeout;
        policy = new RestartPolicy(config.members().entries().size() > 1, 0);
        thread.setDaemon(true);
    }

    /** Returns once the instance serves or has to wait for others. After a {@link StartException}, call {@link #stop}. */
    void start(Duration timeout) {
        thread.start();
        try {
            started.get(TimeUnit.NANOSECONDS.convert(timeout), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            throw new StartException(describe(Objects.requireNonNullElse(e.getCause(), e)), e.getCause());
        } catch (TimeoutException e) {
            throw new StartException("not started after " + timeout.toMillis() + " ms: " + reason, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted while starting", e);
        }
    }

    /** Returns the member while it is running. */
    @Nullable
    EmbeddedServer member() {
        return member;
    }

    /** Returns the connection to the other members while this instance is their client. */
    @Nullable
    FailoverRouter client() {
        return client;
    }

    Optional<String> unavailableReason() {
        EmbeddedServer local = member;
        FailoverRouter remote = client;
        if (threads.isClosed()) {
            return Optional.of(Errors.text(threads.closedStatus()));
        } else if (local != null) {
            return local.unavailableReason();
        }
        return remote == null ? Optional.of(reason) : remote.disconnectedReason();
    }

    CompletableFuture<Void> stopped() {
        return stopped;
    }

    private void run() {
        try {
            boolean restart = true;
            while (restart && !threads.isClosed()) {
                Throwable failure = runMember(config.isSingle() ? null : awaitOwnEntry());
                restart = !threads.isClosed() && (failure instanceof EntryChangedException || recover(failure));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the instance is closing
        } catch (IOException | RuntimeException | Error e) {
            Heap.retry(failureHandler, e);
        }
    }

    /** Runs this instance as a client of the members until its own entry is found in the list. */
    private Entry awaitOwnEntry() throws IOException, InterruptedException {
        boolean wasRemoved = client != null;
        while (true) {
            try {
                Entry own = config.findOwnEntry();
                if (own != null) {
                    if (!wasRemoved) {
                        closeClient();
                    }
                    return own;
                } else if (client == null) {
                    LOG.info(
                            "{} is not in the list of members {}, so this instance runs as a client of them",
                            config.self().isEmpty() ? "this host" : config.self(),
                            config.members().entries());
                    openClient();
                }
            } catch (OutOfMemoryError e) {
                if (!Heap.awaitSpaceAfter(e)) {
                    throw e;
                }
            }
            if (threads.awaitClose(LOOKUP_INTERVAL_MILLIS)) {
                throw new InterruptedException();
            }
        }
    }

    private void becomeClientAfterRemoval() {
        if (client == null) {
            LOG.warn("the member was removed, so this instance is a client of the others; to undo that, list it on all"
                    + " instances, and after removeMember also call addMember with its peer URL");
            openClient();
        }
    }

    private void openClient() {
        client = new FailoverRouter(config.clientOptions(), clientThreads, connected -> {});
        started.complete(null);
    }

    private void closeClient() {
        FailoverRouter open = client;
        client = null;
        if (open != null) {
            open.close();
            clientThreads.close();
            clientThreads = new CallbackThreads(Errors.CLIENT_CLOSED);
        }
    }

    /** Starts the member, and returns its failure once it has released its ports and files. */
    private Throwable runMember(@Nullable Entry own) throws InterruptedException {
        servedNanos = 0;
        try {
            ManagedMembership managed = config.claimDirectory(own);
            try (EmbeddedServer server = EmbeddedServer.start(
                    config.memberFlags(own),
                    ChronoUnit.FOREVER.getDuration(),
                    requestTimeout,
                    why -> onWait(own, why),
                    managed)) {
                config.recordOwner(own);
                long readyNanos = System.nanoTime();
                reason = "this member is stopping";
                member = server;
                closeClient();
                started.complete(null);
                try {
                    awaitStop(server, own);
                    throw new InterruptedException(); // only this thread closes the server
                } finally {
                    member = null;
                    servedNanos = System.nanoTime() - readyNanos;
                }
            }
        } catch (ExecutionException e) {
            Throwable wrapper = Objects.requireNonNullElse(e.getCause(), e);
            return Objects.requireNonNullElse(wrapper.getCause(), wrapper);
        } catch (StartException e) {
            // A member that the list omits has moved its data aside after its removal, and cannot start empty.
            boolean hasLeft = own != null && !config.isListed(own) && !Identity.existsIn(config.directory());
            return hasLeft ? new EntryChangedException() : e;
        } catch (IOException | RuntimeException | Error e) {
            return e;
        }
    }

    /** A member that the list seems to omit may be on a renamed host that DNS does not know yet. */
    private void awaitStop(EmbeddedServer server, @Nullable Entry own) throws ExecutionException, InterruptedException {
        CompletableFuture<Void> stop = server.stopped().toCompletableFuture();
        while (own != null && !config.isListed(own) && !stop.isDone()) {
            try {
                stop.get(LOOKUP_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException stillRunning) {
                requireSameEntry(own);
            }
        }
        stop.get();
    }

    /**
     * An outdated DNS record can make this instance select the entry of another host. This member then keeps waiting
     * for the others, so the entry is looked up again.
     */
    private void onWait(@Nullable Entry own, String why) {
        if (own != null) {
            String hint = why.contains("--force-new-cluster") ? ". " + FORCE_HINT : "";
            if (!hint.isEmpty() && !reason.endsWith(hint)) {
                LOG.warn(FORCE_HINT);
            }
            reason = why + "; the members are " + config.members().entries() + hint;
            if (why.contains(REMOVED)) {
                becomeClientAfterRemoval();
            }
            started.complete(null);
            requireSameEntry(own);
        }
    }

    private void requireSameEntry(Entry own) {
        try {
            if (!own.equals(config.findOwnEntry())) {
                throw new EntryChangedException();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Abandons a member that runs or starts with an outdated entry. */
    private static final class EntryChangedException extends RuntimeException {
        private static final long serialVersionUID = 1L;
    }

    /** Returns whether to start the member again. */
    private boolean recover(Throwable failure) throws InterruptedException {
        while (true) {
            try {
                RestartPolicy.Decision decision = policy.onFailure(failure, Duration.ofNanos(servedNanos));
                if (decision instanceof RestartPolicy.BecomeClient) {
                    becomeClientAfterRemoval();
                    return !threads.awaitClose(LOOKUP_INTERVAL_MILLIS);
                }
                return !started.completeExceptionally(failure) && carryOut(decision, failure);
            } catch (OutOfMemoryError e) {
                if (!Heap.awaitSpaceAfter(e) || threads.isClosed()) {
                    throw e;
                }
            }
        }
    }

    private boolean carryOut(RestartPolicy.Decision decision, Throwable failure) throws InterruptedException {
        if (decision instanceof RestartPolicy.Restart restart) {
            reason = "this member is starting again after a failure: " + describe(failure);
            LOG.warn(
                    "the member has failed and restarts in {} s: {}",
                    restart.delay().toSeconds(),
                    describe(failure));
            boolean closed = threads.awaitClose(restart.delay().toMillis());
            policy = restart.next();
            return !closed;
        } else if (decision instanceof RestartPolicy.GiveUp giveUp) {
            fail(new NightjarException(
                    "the member is not started again, because " + giveUp.reason() + ": " + describe(failure), failure));
        }
        return false;
    }

    private void fail(Throwable failure) {
        if (!threads.isClosed() && !started.completeExceptionally(failure)) {
            reason = describe(failure);
            closeClient();
            stopped.completeExceptionally(
                    failure instanceof NightjarException ? failure : new NightjarException(reason, failure));
            LOG.error("the store of this instance is unavailable until the process is restarted", failure);
        }
    }

    private static String describe(Throwable failure) {
        return failure instanceof NightjarException ? String.valueOf(failure.getMessage()) : failure.toString();
    }

    /** Stops the member gracefully, or closes the client, and then the threads of the store. Idempotent. */
    void stop() {
        threads.markClosed();
        if (!thread.equals(Thread.currentThread())) {
            thread.interrupt();
            ThreadTracker.joinUninterruptibly(thread);
        }
        Supervisor.runAll(this::closeClient, threads::close, () -> stopped.complete(null));
    }
}
