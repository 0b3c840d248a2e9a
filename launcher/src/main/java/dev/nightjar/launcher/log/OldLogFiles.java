/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.server.config.ServerConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Log files that are full: named like {@code etcd-2026-01-31T10-20-30.123.log}, with {@code .gz} once they are
 * compressed, and removed when there are too many or they are too old. Immutable; one thread tidies at a time.
 */
final class OldLogFiles {
    private static final Logger LOG = LoggerFactory.getLogger(OldLogFiles.class);

    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH-mm-ss.SSS");
    private static final String COMPRESSED = ".gz";
    private static final String UNFINISHED = ".tmp";

    private final Path folder;
    private final String prefix;
    private final String suffix;
    private final ServerConfig.Rotation rotation;
    private final ZoneId zone;

    /** @param path the file that is written */
    OldLogFiles(Path path, ServerConfig.Rotation rotation) {
        String name = path.getFileName().toString();
        int dot = name.lastIndexOf('.') < 0 ? name.length() : name.lastIndexOf('.');
        this.folder = path.resolveSibling("");
        this.prefix = name.substring(0, dot) + "-";
        this.suffix = name.substring(dot);
        this.rotation = rotation;
        this.zone = rotation.localTime() ? ZoneId.systemDefault() : ZoneOffset.UTC;
    }

    /** What a file that is full now is to be called. */
    Path name(Instant now) {
        Instant free = now;
        while (Files.exists(path(free)) || Files.exists(compressed(path(free)))) {
            free = free.plusMillis(1);
        }
        return path(free);
    }

    private Path path(Instant time) {
        return folder.resolve(prefix + TIME.format(time.atZone(zone)) + suffix);
    }

    private static Path compressed(Path file) {
        return file.resolveSibling(file.getFileName() + COMPRESSED);
    }

    /** A full file and when that was. */
    private record Old(Path file, Instant time) {}

    /** Removes what need not be kept and compresses the rest, if that is wanted. */
    void tidy(Instant now) {
        try {
            List<Old> files = list();
            for (int i = 0; i < files.size(); i++) {
                Old old = files.get(i);
                boolean tooMany = rotation.maxBackups() > 0 && i >= rotation.maxBackups();
                boolean tooOld =
                        rotation.maxAge() > 0 && old.time.isBefore(now.minus(Duration.ofDays(rotation.maxAge())));
                if (tooMany || tooOld) {
                    Files.deleteIfExists(old.file);
                } else if (rotation.compress() && !old.file.toString().endsWith(COMPRESSED)) {
                    compress(old.file);
                }
            }
        } catch (IOException e) {
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to tidy old log files");
        }
    }

    /** The newest first. */
    private List<Old> list() throws IOException {
        try (Stream<Path> files = Files.list(folder.toAbsolutePath())) {
            return files.flatMap(this::parse)
                    .sorted(Comparator.comparing(Old::time).reversed())
                    .toList();
        }
    }

    private Stream<Old> parse(Path file) {
        String name = file.getFileName().toString();
        String plain = name.endsWith(COMPRESSED) ? name.substring(0, name.length() - COMPRESSED.length()) : name;
        if (!plain.startsWith(prefix)
                || !plain.endsWith(suffix)
                || plain.length() < prefix.length() + suffix.length()) {
            return Stream.empty();
        }
        String time = plain.substring(prefix.length(), plain.length() - suffix.length());
        try {
            return Stream.of(new Old(file, TIME.withZone(zone).parse(time, Instant::from)));
        } catch (DateTimeParseException e) {
            return Stream.empty(); // somebody else's
        }
    }

    private static void compress(Path file) throws IOException {
        Path unfinished = file.resolveSibling(file.getFileName() + UNFINISHED);
        Files.deleteIfExists(unfinished);
        OwnerOnlyFiles.createFile(unfinished);
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(unfinished))) {
            var _ = Files.copy(file, out);
        }
        var _ = Files.move(unfinished, compressed(file));
        Files.delete(file);
    }
}
