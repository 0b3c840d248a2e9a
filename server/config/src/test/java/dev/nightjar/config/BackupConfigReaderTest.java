/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BackupConfigReaderTest {
    private static final String URL = "--backup-url=" + Path.of("archive").toUri();

    @Test
    void backup_is_off_without_a_url() throws ConfigException {
        assertThat(ServerConfig.of(Map.of()).backup()).isNull();
        assertThat(ServerConfig.of(Map.of("backup-url", "", "backup-key-file", ""))
                        .backup())
                .isNull();
    }

    @Test
    void url_alone_selects_the_defaults_also_in_a_cluster() {
        BackupConfig config = backup(read(URL, "--initial-cluster=default=http://a:1,b=http://b:1"));

        assertThat(config)
                .isEqualTo(new BackupConfig(
                        config.url(),
                        null,
                        List.of(),
                        Duration.ofSeconds(5),
                        Duration.ofDays(1),
                        Duration.ofDays(7),
                        Duration.ofSeconds(20),
                        BackupConfig.Restore.UNSET,
                        "",
                        null));
    }

    @Test
    void settings_are_read_from_a_file(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("config.yaml"), """
                backup-url: file:///mnt/prod
                backup-interval: 100ms
                backup-base-interval: 6h
                backup-retention: 36h
                backup-key-file: key
                backup-old-key-files: [old, none]
                backup-shutdown-timeout: 1m
                backup-restore: if-exists
                backup-restore-history: a/b/1
                backup-restore-bump-revision: 1000
                """);
        BackupConfig config = backup(read("--config-file=" + file));

        assertThat(config.url()).hasToString("file:///mnt/prod");
        assertThat(config)
                .isEqualTo(new BackupConfig(
                        config.url(),
                        Path.of("key"),
                        List.of("old", "none"),
                        Duration.ofMillis(100),
                        Duration.ofHours(6),
                        Duration.ofHours(36),
                        Duration.ofMinutes(1),
                        BackupConfig.Restore.IF_EXISTS,
                        "a/b/1",
                        1000L));
    }

    @Test
    void settings_are_read_from_the_environment() {
        BackupConfig config = backup(CommandLine.read(
                List.of(), Map.of("NIGHTJAR_BACKUP_URL", "file:///mnt/prod", "NIGHTJAR_BACKUP_RESTORE", "always")));

        assertThat(config.url()).hasToString("file:///mnt/prod");
        assertThat(config.restore()).isEqualTo(BackupConfig.Restore.ALWAYS);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            --backup-url= --backup-restore=always                   | --backup-restore requires --backup-url
            --backup-url= --backup-interval=5s                      | --backup-interval requires --backup-url
            --backup-url=s3://[                                     | invalid --backup-url
            --backup-interval=99ms                                  | at least 100ms (set to 99ms)
            --backup-base-interval=0                                | --backup-base-interval must be >0
            --backup-retention=0d                                   | --backup-retention must be >0
            --backup-retention=7                                    | a duration such as 7d
            --backup-restore-history=a/b/1                          | requires --backup-restore
            --backup-restore=always --backup-restore-bump-revision=-1 | must be a number
            --bump-revision=-1                                      | must be a number of up to 13 digits, or clock
            --bump-revision=10000000000000                          | must be a number of up to 13 digits, or clock
            --backup-restore=always --read-replica                  | combined with --read-replica
            --backup-restore=always --initial-cluster-state=existing | combined with --initial-cluster-state=existing
            --backup-restore=if-exists --discovery-srv=example.com  | combined with discovery
            --backup-restore=if-exists --initial-cluster=default=http://a:1,b=http://b:1 | combined with several members
            """)
    void invalid_settings_are_rejected(String arguments, String error) {
        assertInvalid(read((URL + " " + arguments).split(" ", -1)), error);
    }

    @Test
    void archive_must_be_outside_the_files_of_the_member() {
        String inside = "--backup-url=" + Path.of("data", "member", "archive").toUri();

        assertInvalid(read(inside, "--data-dir=./data"), "--backup-url must be outside");
        assertInvalid(read(URL, "--wal-dir=archive"), "--backup-url must be outside");
        assertThat(read(URL, "--data-dir=arch", "--wal-dir=archive-wal")).isInstanceOf(StartRequest.Serve.class);
    }

    @Test
    void credentials_in_a_url_are_never_repeated() {
        String url = "s3://key:hunter2/x y@bucket";

        assertThat(List.of(
                        read("--backup-url", url),
                        read("---backup-url=" + url),
                        read("--backup-url=", url),
                        CommandLine.read(List.of(), Map.of("NIGHTJAR_BACKUP_URL", url)),
                        CommandLine.read(List.of(), Map.of("NIGHTJAR_BACKUP_URI", url)),
                        CommandLine.read(List.of(URL), Map.of("NIGHTJAR_BACKUP_URL", url)),
                        CommandLine.read(
                                List.of(), Map.of("ETCD_BACKUP_URL", url, "NIGHTJAR_BACKUP_URL", "s3://bucket")),
                        CommandLine.redactSecrets(List.of("--backup-url", url, "--backup-url=" + url, URL))))
                .allSatisfy(output -> assertThat(output.toString()).doesNotContain("hunter2"));
    }

    private static StartRequest read(String... arguments) {
        return CommandLine.read(List.of(arguments), Map.of());
    }

    private static BackupConfig backup(StartRequest request) {
        assertThat(request).isInstanceOf(StartRequest.Serve.class);
        return Objects.requireNonNull(((StartRequest.Serve) request).config().backup());
    }

    private static void assertInvalid(StartRequest request, String error) {
        assertThat(request).isInstanceOf(StartRequest.Invalid.class).asString().contains(error);
    }
}
