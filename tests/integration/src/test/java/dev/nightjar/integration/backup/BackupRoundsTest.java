/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.faults.InProcessCluster;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Runs a short {@link BackupRound} on members in this JVM that back up to a directory. */
class BackupRoundsTest {
    private static final int RESTORES = Boolean.getBoolean("nightjar.fullSize") ? 24 : 8;

    @Test
    @Tag("heavy")
    void restores_equal_the_model_after_faults(@TempDir(cleanup = CleanupMode.ON_SUCCESS) Path directory)
            throws Exception {
        long seed = Seeds.seed();
        List<BackupRound.Fault> faults = new ArrayList<>(List.of(
                BackupRound.Fault.DEFRAGMENT,
                BackupRound.Fault.INSTALL_AFTER_PARTITION,
                BackupRound.Fault.KILL_ALL,
                BackupRound.Fault.BACKLOG_OVERFLOWS));
        Collections.shuffle(faults, Seeds.generator(seed, -1));
        LinkedDirectory store = new LinkedDirectory(directory);
        Map<String, String> flags = new HashMap<>(BackupRound.FLAGS);
        flags.put("backup-url", store.url().toString());

        try (LocalCluster members = LocalCluster.start(
                        new ClusterSettings(ClusterSettings.of(3).ports(), null, flags));
                InProcessCluster cluster = new InProcessCluster(members);
                BackupRound round = new BackupRound(cluster, store, null, directory, seed)) {
            round.run(faults, RESTORES);
        } catch (AssertionError | IOException e) {
            throw new AssertionError(faults + "; " + Seeds.replayCommand(BackupRoundsTest.class, seed), e);
        }
    }

    /** An archive below a symbolic link. It fails while that points to a file, also for root. */
    private static final class LinkedDirectory implements BackupRound.FaultyArchive {
        private final Path directory;

        LinkedDirectory(Path directory) throws IOException {
            this.directory = directory;
            Files.createDirectories(directory.resolve("volume/archive"));
            Files.createFile(directory.resolve("file"));
            link("volume");
        }

        private void link(String target) {
            try {
                Path link = Files.createSymbolicLink(directory.resolve("link.new"), directory.resolve(target));
                Files.move(link, directory.resolve("link"), StandardCopyOption.ATOMIC_MOVE);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public ArchiveUrl url() {
            return ArchiveUrl.parse(directory.resolve("link/archive").toUri().toString());
        }

        @Override
        public void fail() {
            link("file");
        }

        @Override
        public void heal() {
            link("volume");
        }
    }
}
