/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

final class EtcdWalLocksTest {
    @Test
    @DisabledOnOs(OS.WINDOWS) // its locks are mandatory
    void write_after_a_dropped_lock_is_noticed(@TempDir Path directory) throws IOException {
        Path file =
                Files.setLastModifiedTime(Files.writeString(directory.resolve("0.wal"), "a"), FileTime.fromMillis(0));
        try (EtcdWalLocks locks = new EtcdWalLocks();
                EtcdWalLocks second = new EtcdWalLocks()) {
            assertThat(locks.tryLock(file)).isNotNull();
            assertThat(second.tryLock(file)).isNull();
            Files.copy(file, directory.resolve("copy"));
            assertThat(locks.isUnchanged()).isTrue();

            Files.writeString(file, "b"); // etcd preallocates, so the size stays the same

            assertThat(locks.isUnchanged()).isFalse();
        }
    }
}
