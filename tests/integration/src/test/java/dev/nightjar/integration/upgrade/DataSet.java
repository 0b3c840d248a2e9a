/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Files that a release has written, in {@code src/test/resources/upgrade/RELEASE}: {@code KIND.files} holds the
 * {@link PackedFiles}, and {@code KIND.txt} the {@link Contents} that the release itself has served from them.
 */
record DataSet(String release, Kind kind) {
    private static final Path ROOT = ToolCache.module().resolve("src/test/resources/upgrade");

    static final String EXPORT = "export.yaml";
    static final String SNAPSHOT = "snapshot.db";
    static final String RESUME_TOKEN = "resume-token";

    /** The client URL that a standby's source advertises. Port 0 stays, because the source has no such listener. */
    static final String SOURCE_MEMBER_URL = "https://127.0.0.1:0";

    /** The procedure that has left the files. {@link MemberFlags} names their directories. */
    enum Kind {
        /** A member after a graceful stop, with its snapshots, a plain archive and a resume token. */
        STOPPED(1),
        /** A killed member with {@code --wal-dir} and an encrypted archive. */
        KILLED(1),
        /** Three members after a graceful stop, whose logs hold the whole history. */
        CLUSTER_STOPPED(3),
        /** Three killed members with index snapshots and Raft snapshots. */
        CLUSTER_KILLED(3),
        /** A member that was killed after {@code --force-new-cluster}. */
        FORCED(1),
        /** The first of two members, which has never had a leader, and so has served nothing. */
        NEVER_LED(2),
        /** The result of {@code backup restore --bump-revision=0}, before its first start. */
        RESTORED_EXACTLY(1),
        /** The result of {@code backup restore}, before the first start bumps its revision. */
        RESTORED(1),
        /** That member after its first start and a kill, with a new archive. */
        RESTORED_KILLED(1),
        /** The standby {@code m1} and its source {@code m0}, each a cluster of its own. */
        STANDBY(1),
        /** Such a standby after its promotion, while it still waits for its source to stop. */
        PROMOTED(1),
        /** The output of {@code ctl export}. */
        EXPORT(1);

        final int members;

        Kind(int members) {
            this.members = members;
        }
    }

    /** Returns the sets of these kinds, of every release that has them. */
    static List<DataSet> all(Kind... kinds) throws IOException {
        try (Stream<Path> releases = Files.list(ROOT)) {
            return releases.sorted()
                    .flatMap(release -> Stream.of(kinds)
                            .map(kind -> new DataSet(release.getFileName().toString(), kind)))
                    .filter(DataSet::isSupported)
                    .toList();
        }
    }

    /** Returns whether the release has the feature that writes this set. */
    boolean isSupported() {
        List<Kind> missing = switch (release) {
            case "0.3.0" -> List.of(Kind.STANDBY, Kind.PROMOTED, Kind.EXPORT);
            case "0.4.0" -> List.of(Kind.EXPORT);
            default -> List.of();
        };
        return !missing.contains(kind);
    }

    void unpack(Path target) throws IOException {
        PackedFiles.unpack(Files.readString(file(".files")), target);
    }

    List<String> contents() throws IOException {
        return Files.readAllLines(file(".txt"));
    }

    void saveFiles(Path source, List<String> names) throws IOException {
        Files.createDirectories(directory());
        Files.writeString(file(".files"), PackedFiles.pack(source, names));
    }

    void saveContents(List<String> contents) throws IOException {
        Files.createDirectories(directory());
        Files.write(file(".txt"), contents);
    }

    /** Returns the directory of all sets of the release. */
    Path directory() {
        return ROOT.resolve(release);
    }

    private Path file(String suffix) {
        return ROOT.resolve(this + suffix);
    }

    @Override
    public String toString() {
        return release + "/" + kind.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
