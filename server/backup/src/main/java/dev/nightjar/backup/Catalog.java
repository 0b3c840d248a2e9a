/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Upload.Part;
import dev.nightjar.mvcc.stamp.RevisionClock;
import dev.nightjar.state.cluster.Timeline;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The uploads in an archive, according to its file names. Immutable. */
public final class Catalog {
    private final Archive archive;

    /** Sorted by their end. */
    private final List<Entry> entries;

    private final long foreignFiles;

    /**
     * The files of one upload.
     *
     * @param parts how many it should have; 0 if the last one does not exist, as during the upload
     * @param files how many exist
     */
    public record Entry(Upload upload, int parts, int files, long bytes) {
        boolean isFinished() {
            return parts > 0;
        }

        boolean isComplete() {
            return files == parts;
        }

        Part part(int number) {
            return new Part(upload, number, number == parts - 1);
        }

        Part lastPart() {
            return part(parts - 1);
        }

        private Entry plus(Entry other) {
            return new Entry(upload, Math.max(parts, other.parts), files + other.files, bytes + other.bytes);
        }
    }

    private Catalog(Archive archive, List<Entry> entries, long foreignFiles) {
        this.archive = archive;
        this.entries = entries;
        this.foreignFiles = foreignFiles;
    }

    static Catalog empty(Archive archive) {
        return new Catalog(archive, List.of(), 0);
    }

    /** Lists all uploads. Takes about 200 bytes of heap for each. */
    public static Catalog list(Archive archive) throws IOException {
        try {
            return list(archive, _ -> true);
        } catch (NoSuchFileException e) {
            throw new IOException(e.getMessage(), e); // whose message is complete
        }
    }

    /** Lists the uploads of the parts that match, and the newest one of each epoch, from which its branch is known. */
    static Catalog list(Archive archive, Predicate<Part> filter) throws IOException {
        Map<Upload, Entry> entries = new HashMap<>();
        Map<Long, Entry> newest = new HashMap<>();
        long[] foreignFiles = {0};
        archive.store().list((name, bytes) -> {
            Part part = Part.parse(name);
            if (part == null) {
                foreignFiles[0]++;
                return;
            }
            Entry entry = new Entry(part.upload(), part.isLast() ? part.number() + 1 : 0, 1, bytes);
            if (filter.test(part)) {
                entries.merge(entry.upload, entry, Entry::plus);
            } else if (part.isLast()) {
                newest.merge(entry.upload.epoch(), entry, (a, b) -> a.upload.to() > b.upload.to() ? a : b);
            }
        });
        Comparator<Entry> order = Comparator.<Entry>comparingLong(entry -> entry.upload.to())
                .thenComparingLong(entry -> entry.upload.millis());
        return new Catalog(
                archive,
                Stream.concat(entries.values().stream(), newest.values().stream())
                        .sorted(order)
                        .toList(),
                foreignFiles[0]);
    }

    /** Returns the number of files that do not belong to the archive. */
    public long foreignFiles() {
        return foreignFiles;
    }

    List<Entry> entries() {
        return entries;
    }

    /** Returns the branches, the one with the newest change last. Reads about one file of each. */
    public List<Branch> branches() throws IOException {
        List<Lineage> lineages = lineages(_ -> true);
        List<Branch> branches = new ArrayList<>();
        for (Lineage lineage : lineages) {
            boolean forked = lineages.stream()
                            .filter(other -> other.history() == lineage.history())
                            .count()
                    > 1;
            String name = "%016x".formatted(lineage.history()) + (forked ? "/%016x".formatted(lineage.epoch()) : "");
            branches.add(new Branch(
                    name,
                    lineage,
                    entries.stream()
                            .filter(entry -> entry.isFinished() && lineage.contains(entry.upload))
                            .toList()));
        }
        branches.sort(Comparator.comparingLong(branch -> branch.newest().millis()));
        return branches;
    }

    /** Like {@link #branches}, but fails if there is none. */
    public List<Branch> nonEmptyBranches() throws IOException {
        List<Branch> branches = branches();
        if (branches.isEmpty()) {
            throw new IOException(archive.url() + " holds no backup");
        }
        return branches;
    }

    /** Returns the fewest lineages that together contain the finished uploads that match. */
    List<Lineage> lineages(Predicate<Upload> filter) throws IOException {
        List<Lineage> lineages = new ArrayList<>();
        for (Entry entry : entries.reversed()) {
            if (entry.isFinished()
                    && filter.test(entry.upload)
                    && lineages.stream().noneMatch(known -> known.contains(entry.upload))) {
                lineages.add(readLineage(entry.upload));
            }
        }
        return lineages;
    }

    /** An epoch without an intact file is taken to continue its history, so that a restore reports the damage. */
    private Lineage readLineage(Upload tip) throws IOException {
        long start = tip.to();
        for (Entry entry : entries.reversed()) {
            if (entry.isFinished() && entry.upload.history() == tip.history() && entry.upload.epoch() == tip.epoch()) {
                try {
                    return archive.read(entry.lastPart()).lineage();
                } catch (Archive.DamagedFileException _) {
                    start = Math.min(start, entry.upload.from() + 1);
                }
            }
        }
        return new Lineage(tip.history(), List.of(new Timeline.Start(tip.epoch(), start)));
    }

    /**
     * Returns the branch whose name starts with a prefix, or else the only one.
     *
     * @throws IOException if there is none, or more than one
     */
    public Branch select(@Nullable String prefix) throws IOException {
        List<Branch> all = nonEmptyBranches();
        List<Branch> matching = all.stream()
                .filter(branch -> prefix == null || branch.name().startsWith(prefix))
                .toList();
        if (matching.size() != 1) {
            String problem = matching.isEmpty()
                    ? " has no history " + prefix + "; it has:"
                    : " holds more than one history, from different clusters or restores; select one with --history:";
            throw new IOException(archive.url()
                    + problem
                    + all.stream()
                            .map(branch -> "\n  " + branch.name() + ", up to "
                                    + branch.newest().describe())
                            .collect(Collectors.joining()));
        }
        return matching.getFirst();
    }

    /** Returns a clock that is ahead of a counter of all uploads. */
    public RevisionClock clock(ToLongFunction<Upload> counter) {
        RevisionClock clock = RevisionClock.INITIAL;
        for (Entry entry : entries) {
            clock = clock.including(counter.applyAsLong(entry.upload), entry.upload.millis());
        }
        return clock;
    }
}
