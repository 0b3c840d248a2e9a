/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VolumeTest {

    @TempDir
    Path mount;

    @ParameterizedTest
    @CsvSource({
        "default.etcd/member/snap/db, default.etcd",
        "default.etcd/member/format, default.etcd",
        "etcd-0.etcd/member/snap/db, etcd-0.etcd",
        "member/snap/db, .",
        "data/default.etcd/member/snap/db, data/default.etcd",
        "m2/member/format,",
        "m2.etcd/member/format,",
        "default.etcd/fixtures/peer,"
    })
    void finds_the_data_of_another_deployment_but_not_that_of_another_member(String file, @Nullable String expected)
            throws Exception {
        Files.createDirectories(mount.resolve(file).resolveSibling(""));
        Files.writeString(mount.resolve(file), "content");

        assertThat(new Volume(mount.resolve("data"), null).findOtherData())
                .isEqualTo(expected == null ? null : mount.resolve(expected).normalize());
    }
}
