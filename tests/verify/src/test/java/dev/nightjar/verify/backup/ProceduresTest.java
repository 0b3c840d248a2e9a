/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.backup;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.EtcdBinaries;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.NightjarProcess;
import dev.nightjar.verify.driver.Ports;
import dev.nightjar.verify.driver.SmallDisk;
import dev.nightjar.verify.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs operators' procedures, which are shell functions in {@code src/test/resources/procedures}. */
@Tag("full")
@Tag("go")
@EnabledOnOs(OS.LINUX)
@Timeout(value = 20, unit = TimeUnit.MINUTES) // the first use of an etcd version builds it
class ProceduresTest {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(5);

    private final Path directory;

    /** The space in its name tests the quoting of the commands in error messages. */
    private final Path volume;

    ProceduresTest() throws IOException {
        directory = FreshServer.newDirectory();
        volume = Files.createDirectory(directory.resolve("the volume"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "replace_member_directory nightjar",
                "restore_into_data_directory etcd nightjar 3",
                "remove_and_add_member nightjar",
                "set_image_to_etcd nightjar",
                "test_for_member_wal nightjar",
                "restore_under_running_server nightjar nightjar"
            })
    void procedure_for_etcd_works_on_nightjar(String call) throws IOException {
        run("layout.sh", EtcdBinaries.LATEST, call);
        FreshServer.deleteTree(directory);
    }

    @Tag("soak")
    @ParameterizedTest
    @ValueSource(
            strings = {
                "replace_member_directory etcd",
                "restore_into_data_directory etcd etcd 1",
                "restore_into_data_directory nightjar etcd 1",
                "restore_into_data_directory nightjar etcd 3",
                "restore_into_data_directory nightjar nightjar 1",
                "restore_into_data_directory nightjar nightjar 3",
                "remove_and_add_member etcd",
                "set_image_to_etcd etcd",
                "test_for_member_wal etcd",
                "restore_under_running_server etcd etcdutl",
                "restore_under_running_server nightjar etcdutl"
            })
    void procedure_works_on_etcd_and_in_other_combinations(String call) throws IOException {
        procedure_for_etcd_works_on_nightjar(call);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
        3.7, import_and_go_back wal
        3.5, import_restored_directory
        """)
    void complete_etcd_directory_is_imported(String version, String call) throws IOException {
        run("import.sh", version, call);
        FreshServer.deleteTree(directory);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
        3.7, member_of_cluster
        3.5, member_with_learner
        3.7, restored_member_among_etcd_peers
        3.7, running_or_crashed_etcd
        3.7, damaged wal wal
        3.7, damaged database
        3.7, damaged no_wal
        3.5, v2_keys
        """)
    void refusal_changes_nothing_and_its_advice_works(String version, String call) throws IOException {
        run("import.sh", version, call);
        FreshServer.deleteTree(directory);
    }

    @Tag("soak")
    @ParameterizedTest
    @CsvSource(textBlock = """
        3.5, import_and_go_back
        3.6, import_and_go_back wal
        3.7, import_and_go_back
        3.6, import_restored_directory
        3.7, import_restored_directory
        3.6, member_with_learner
        3.5, running_or_crashed_etcd
        3.6, running_or_crashed_etcd
        """)
    void imports_and_refusals_work_with_the_other_etcd_versions(String version, String call) throws IOException {
        run("import.sh", version, call);
        FreshServer.deleteTree(directory);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
        3.7, killed_import
        3.7, too_little_space
        """)
    void import_with_a_second_file_system_loses_nothing(String version, String call) throws IOException {
        assumeTrue(SmallDisk.isSupported(), "needs root on Linux");
        try (SmallDisk _ = SmallDisk.mount(volume.resolve("disk"))) {
            run("import.sh", version, call);
        }
        FreshServer.deleteTree(directory);
    }

    @Tag("soak")
    @Test
    void way_back_to_etcd_3_5_works_with_a_second_file_system() throws IOException {
        import_with_a_second_file_system_loses_nothing("3.5", "import_and_go_back disk/wal");
    }

    private void run(String script, String etcdVersion, String call) throws IOException {
        String ports =
                Stream.generate(Ports::free).limit(6).map(String::valueOf).collect(Collectors.joining(" "));
        var _ = Commands.run(
                volume,
                SCRIPT_TIMEOUT.plusMinutes(1),
                List.of(
                        "env",
                        "PATH=" + installPrograms(etcdVersion) + ":" + System.getenv("PATH"),
                        "PORTS=" + ports,
                        "VERSION=" + etcdVersion,
                        "DOCS=" + ToolCache.module().resolve("../../docs"),
                        "SCRIPTS=" + ToolCache.module().resolve("src/test/resources/procedures"),
                        "timeout", // unlike SIGKILL, lets the script stop its servers
                        Long.toString(SCRIPT_TIMEOUT.toSeconds()),
                        "bash",
                        "-c",
                        ". \"$SCRIPTS/lib.sh\"; . \"$SCRIPTS/%s\"; %s".formatted(script, call)));
    }

    private Path installPrograms(String etcdVersion) throws IOException {
        Path bin = Files.createDirectory(directory.resolve("bin"));
        Files.createSymbolicLink(bin.resolve("etcd"), EtcdBinaries.etcd(etcdVersion));
        Files.createSymbolicLink(bin.resolve("etcdutl"), EtcdBinaries.etcdutl(etcdVersion));
        Files.createSymbolicLink(bin.resolve("etcdctl"), EtcdBinaries.etcdctl());
        String script = NightjarProcess.launcherCommand().stream()
                .map(argument -> "'" + argument.replace("'", "'\\''") + "'")
                .collect(Collectors.joining(" ", "#!/bin/sh\nexec ", " \"$@\"\n"));
        Files.setPosixFilePermissions(
                Files.writeString(bin.resolve("nightjar"), script), PosixFilePermissions.fromString("rwx------"));
        return bin;
    }
}
