/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Catalog.Entry;
import dev.nightjar.backup.Upload.Part;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.state.cluster.Timeline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices when the archive has moved on without this member: another server has continued the history differently, so
 * that a restore must be told which branch to take. Thread-safe.
 *
 * <p>A full listing finds every fork, but is rare in a large archive. In between, a probe looks only where a new fork
 * would show. A failure is logged, and left to the next probe, because it must not hold up the backup.
 */
final class ForkDetector {
    private static final Logger LOG = LoggerFactory.getLogger(ForkDetector.class);

    private final Archive archive;
    private final boolean exclusive;
    private final BooleanSupplier hasPeers;
    private final LongSupplier appliedIndex;
    private final Supplier<List<Timeline.Start>> epochs;

    /** A file of the other branch; null if there is none. */
    private final AtomicReference<@Nullable Part> fork = new AtomicReference<>();

    /** Null until the first listing, without which an abandoned branch would look like a fork. */
    private volatile @Nullable Known known;

    /**
     * What the last listing has found.
     *
     * @param epochs the epochs of this member's history, including epochs that the member no longer remembers, and all
     *     but the last epoch of each abandoned branch
     * @param abandoned the last uploads of abandoned branches, by their lineage
     */
    private record Known(Set<Long> epochs, Map<Lineage, Upload> abandoned) {
        /**
         * Returns the Raft index up to which the uploads of an epoch are abandoned, or 0 if no abandoned branch ends in
         * that epoch.
         */
        long abandonedIndex(long epoch) {
            return abandoned.values().stream()
                    .filter(last -> last.epoch() == epoch)
                    .mapToLong(Upload::to)
                    .max()
                    .orElse(0);
        }

        boolean isAbandoned(Upload upload) {
            return abandoned.entrySet().stream()
                    .anyMatch(branch -> branch.getKey().contains(upload)
                            && upload.to() <= branch.getValue().to());
        }
    }

    /**
     * @param exclusive whether the member restores itself at start; it then tolerates no other history
     * @param hasPeers whether another member could be ahead of this one
     */
    ForkDetector(
            Archive archive,
            boolean exclusive,
            BooleanSupplier hasPeers,
            LongSupplier appliedIndex,
            Supplier<List<Timeline.Start>> epochs) {
        this.archive = archive;
        this.exclusive = exclusive;
        this.hasPeers = hasPeers;
        this.appliedIndex = appliedIndex;
        this.epochs = epochs;
    }

    /** Describes the fork; empty if there is none. */
    String error() {
        Part other = fork.get();
        return other == null
                ? ""
                : "another server has written " + other.upload().describe() + " to the archive, in " + other.name();
    }

    /** @param catalog has at least the newest upload of each epoch */
    void onListed(Catalog catalog, long history) {
        Map<Long, Part> newest = new HashMap<>();
        catalog.entries().stream()
                .filter(Entry::isFinished)
                .forEach(entry -> newest.put(entry.upload().epoch(), entry.lastPart()));
        Lineage own = new Lineage(history, epochs.get());
        try {
            Map<Lineage, Upload> abandoned =
                    catalog.abandonedBranches().stream().collect(Collectors.toMap(Branch::lineage, Branch::newest));
            Known branches = new Known(Set.of(), abandoned);
            known = new Known(
                    newest.values().stream()
                            .map(Part::upload)
                            .filter(upload -> own.contains(upload)
                                    || (branches.isAbandoned(upload) && !abandoned.containsValue(upload)))
                            .map(Upload::epoch)
                            .collect(Collectors.toSet()),
                    abandoned);
            if (!report(List.copyOf(newest.values()), history) && fork.getAndSet(null) != null) {
                LOG.info("the backup is no longer forked");
            }
        } catch (IOException e) {
            onFailure(e);
        }
    }

    /**
     * Looks for new epochs, which usually takes one request.
     *
     * @param thorough also looks for other histories, and for late uploads of the server that this one has replaced
     */
    void probe(long history, boolean thorough) {
        Known listed = known;
        if (fork.get() != null || listed == null) {
            return;
        }
        List<Part> found = new ArrayList<>();
        List<Timeline.Start> own = epochs.get();
        Set<Long> knownEpochs = new HashSet<>(listed.epochs);
        own.forEach(epoch -> knownEpochs.add(epoch.id()));
        try {
            for (long directory : thorough ? directories("") : List.of(history)) {
                for (long epoch : directories("%016x/".formatted(directory))) {
                    if (directory != history || !knownEpochs.contains(epoch)) {
                        findNewest(directory, epoch, listed.abandonedIndex(epoch), found);
                    }
                }
            }
            // A restore at startup adds two epochs: one for its own delta, followed by one without an ID.
            int restored = own.stream().map(Timeline.Start::id).toList().lastIndexOf(Timeline.UNKNOWN) - 1;
            if (thorough && restored > 0) {
                findNewest(
                        history, own.get(restored - 1).id(), own.get(restored).index(), found);
            }
            var _ = report(found, history);
        } catch (IOException e) {
            onFailure(e);
        }
    }

    private List<Long> directories(String parent) throws IOException {
        return archive.store().children(parent, "").stream()
                .filter(name -> name.matches("[0-9a-f]{16}"))
                .map(HexFormat::fromHexDigitsToLong)
                .toList();
    }

    private void findNewest(long history, long epoch, long fromIndex, List<Part> found) throws IOException {
        String directory = "%016x/%016x/".formatted(history, epoch);
        archive.store().children(directory, String.format(Locale.ROOT, "%015d", fromIndex)).stream()
                .map(name -> Part.parse(directory + name))
                .filter(Objects::nonNull)
                .filter(Part::isLast)
                .max(Comparator.comparingLong(part -> part.upload().to()))
                .ifPresent(found::add);
    }

    /**
     * Returns whether one of the files proves a fork. Reads this member's epochs only now, because the listing may
     * contain an epoch that began while it was running.
     */
    private boolean report(List<Part> files, long history) throws IOException {
        long index = appliedIndex.getAsLong();
        Lineage own = new Lineage(history, epochs.get());
        for (Part file : files) {
            if (!own.contains(file.upload())
                    && !Objects.requireNonNull(known).isAbandoned(file.upload())
                    && (file.upload().history() == history ? !continues(file, own, index) : exclusive)) {
                if (fork.getAndSet(file) == null) {
                    LOG.atError()
                            .addKeyValue("backup-url", archive.url().toString())
                            .addKeyValue("error", error())
                            .log(
                                    "the backup has forked, because another server also writes to the archive; if both have"
                                            + " changes, a restore must select one history");
                }
                return true;
            }
        }
        return false;
    }

    /** Returns whether a file may be from a peer that is merely ahead. */
    private boolean continues(Part file, Lineage own, long index) throws IOException {
        return (!exclusive || hasPeers.getAsBoolean())
                && archive.read(file).lineage().mayInclude(own.upTo(index).epoch(), index);
    }

    private static void onFailure(IOException failure) {
        LOG.atWarn().addKeyValue("error", FileErrors.describe(failure)).log("cannot check the backup for a fork");
    }
}
