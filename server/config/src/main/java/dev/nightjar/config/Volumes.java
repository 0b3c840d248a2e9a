/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The directories that are mounted into this container, and the data directories on them. */
final class Volumes {
    /** Deep enough to find {@code /var/lib/etcd/data} on a volume at {@code /var}. */
    static final int MAX_DEPTH = 3;

    /** The entries searched on each volume, so that a large one does not delay the start. */
    static final int MAX_ENTRIES = 2_000;

    private static final int MOUNT_POINT_FIELD = 4;
    private static final Pattern OCTAL_ESCAPE = Pattern.compile("\\\\([0-7]{3})");
    private static final Pattern SYSTEM_MOUNT = Pattern.compile("/|/(proc|sys|dev)(/.*)?");

    private final List<Path> mounts;

    Volumes(Path root) throws IOException {
        mounts = new String(Files.readAllBytes(root.resolve("proc/self/mountinfo")), StandardCharsets.UTF_8)
                .lines()
                .map(line -> unescape(line.split(" ", -1)[MOUNT_POINT_FIELD]))
                .filter(SYSTEM_MOUNT.asMatchPredicate().negate())
                .map(path -> root.resolve(path.substring(1)))
                .filter(Files::isDirectory)
                .toList();
    }

    /** Returns whether a member's files would be on a volume, if it had this data directory. */
    boolean cover(Path dataDir) {
        return mounts.stream().anyMatch(dataDir.resolve("member")::startsWith);
    }

    List<Path> findDataDirectories() {
        return mounts.stream()
                .flatMap(mount -> Stream.concat(Stream.of(mount.resolve("..").normalize()), entries(mount).stream()))
                .filter(Volumes::hasData)
                .distinct()
                .toList();
    }

    /** Returns the directories that cannot be searched for data. */
    List<Path> findUnreadableDirectories() {
        return mounts.stream()
                .flatMap(mount -> entries(mount).stream())
                .filter(entry ->
                        Files.isDirectory(entry) && !Files.isExecutable(entry) && !entry.endsWith("lost+found"))
                .toList();
    }

    /** Returns whether this is a data directory of etcd or Nightjar, which may belong to another user. */
    static boolean hasData(Path directory) {
        Path member = directory.resolve("member");
        return Stream.of("snap", "wal", "format").anyMatch(name -> Files.exists(member.resolve(name)))
                || (Files.isDirectory(member) && !Files.isReadable(member));
    }

    /** Lists breadth first. Skips links and what cannot be read. */
    private static List<Path> entries(Path mount) {
        List<Path> entries = new ArrayList<>(List.of(mount));
        for (int i = 0; i < entries.size() && entries.size() < MAX_ENTRIES; i++) {
            Path entry = entries.get(i);
            if (entry.getNameCount() - mount.getNameCount() < MAX_DEPTH
                    && Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
                File[] children = entry.toFile().listFiles();
                if (children != null) {
                    Stream.of(children)
                            .limit(MAX_ENTRIES - entries.size())
                            .map(File::toPath)
                            .forEach(entries::add);
                }
            }
        }
        return entries;
    }

    private static String unescape(String path) {
        return OCTAL_ESCAPE
                .matcher(path)
                .replaceAll(code -> Matcher.quoteReplacement(Character.toString(Integer.parseInt(code.group(1), 8))));
    }
}
