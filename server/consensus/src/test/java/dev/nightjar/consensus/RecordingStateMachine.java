/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A state machine that records all applied commands. Thread-safe. */
public class RecordingStateMachine implements StateMachine {
    private final List<String> commands = new ArrayList<>();
    private final List<ConsensusStatus> changes = new ArrayList<>();
    private long appliedIndex;
    private int snapshotsLoaded;
    private @Nullable Throwable failure;
    private boolean failing;
    private final Runnable listener;

    public RecordingStateMachine() {
        this(() -> {});
    }

    /** @param listener called on every state change, on the thread that made it */
    public RecordingStateMachine(Runnable listener) {
        this.listener = listener;
    }

    /** A proposal whose outcome is a future. */
    public static final class TestProposal implements Proposal {
        private final CompletableFuture<Long> applied = new CompletableFuture<>();
        private final boolean urgent;

        private TestProposal(boolean urgent) {
            this.urgent = urgent;
        }

        @Override
        public boolean isUrgent() {
            return urgent;
        }

        /** Returns a future that completes with the entry's index or fails with a {@link ConsensusException}. */
        public CompletableFuture<Long> applied() {
            return applied;
        }

        @Override
        public void onFailure(ProposalFailure failure) {
            if (!applied.completeExceptionally(new ConsensusException(failure, "proposal failed"))) {
                throw new IllegalStateException("proposal ended twice");
            }
        }
    }

    public static TestProposal propose(Consensus consensus, String command) {
        return propose(consensus, command, new TestProposal(false));
    }

    public static TestProposal proposeUrgent(Consensus consensus, String command) {
        return propose(consensus, command, new TestProposal(true));
    }

    private static TestProposal propose(Consensus consensus, String command, TestProposal proposal) {
        byte[] bytes = command.getBytes(StandardCharsets.UTF_8);
        consensus.propose(ByteBuffer.wrap(bytes), consensus.status().term(), proposal);
        return proposal;
    }

    @Override
    public void apply(Entries entries) {
        synchronized (this) {
            while (entries.next()) {
                String command =
                        StandardCharsets.UTF_8.decode(entries.command()).toString();
                if (entries.index() > appliedIndex) {
                    commands.add(command);
                    appliedIndex = entries.index();
                }
                if (entries.proposal() instanceof TestProposal proposal
                        && !proposal.applied.complete(entries.index())) {
                    throw new IllegalStateException("proposal ended twice");
                }
            }
            if (failing) {
                throw new IllegalStateException("thrown on purpose");
            }
            signalChange();
        }
    }

    /** Makes the next batch fail after its last entry, as a failed write of the store does. */
    public synchronized void failNextBatch() {
        failing = true;
    }

    @Override
    public synchronized CompletableFuture<Void> saveSnapshot(Path directory) throws IOException {
        Path nested = Files.createDirectories(directory.resolve("nested"));
        Files.write(nested.resolve("commands"), commands);
        Files.writeString(directory.resolve("index"), Long.toString(appliedIndex));
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public synchronized void loadSnapshot(Path directory, long lastIncludedIndex) throws IOException {
        snapshotsLoaded++;
        if (appliedIndex >= lastIncludedIndex) {
            return;
        }
        commands.clear();
        commands.addAll(Files.readAllLines(directory.resolve("nested").resolve("commands")));
        appliedIndex = Long.parseLong(Files.readString(directory.resolve("index")));
        signalChange();
    }

    @Override
    public synchronized void onLeaderChange(ConsensusStatus status) {
        changes.add(status);
        signalChange();
    }

    @Override
    public synchronized void onError(Throwable cause) {
        failure = cause;
        signalChange();
    }

    private synchronized void signalChange() {
        notifyAll();
        listener.run();
    }

    public synchronized List<String> commands() {
        return List.copyOf(commands);
    }

    public synchronized List<ConsensusStatus> changes() {
        return List.copyOf(changes);
    }

    public synchronized int snapshotsLoaded() {
        return snapshotsLoaded;
    }

    public synchronized @Nullable Throwable failure() {
        return failure;
    }

    public void awaitLeading() throws InterruptedException {
        await(() -> changes, all -> !all.isEmpty() && all.getLast().isLeader());
    }

    public void awaitCommands(int count) throws InterruptedException {
        await(() -> commands, all -> all.size() >= count);
    }

    public void awaitFailure() throws InterruptedException {
        await(() -> this, machine -> machine.failure != null);
    }

    /** Waits until a condition holds. Bounded only by the test's timeout. */
    public synchronized <T> void await(Supplier<T> supplier, Predicate<T> condition) throws InterruptedException {
        while (!condition.test(supplier.get())) {
            wait(1000);
        }
    }
}
