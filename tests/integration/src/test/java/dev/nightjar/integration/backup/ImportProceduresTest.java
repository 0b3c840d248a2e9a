/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.SmallDisk;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Imports of etcd's data directories, and the way back. */
@EnabledOnOs(OS.LINUX)
@Tag("backup")
class ImportProceduresTest extends Procedures {
    ImportProceduresTest() throws IOException {}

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

    @Test
    void way_back_to_etcd_3_5_works_with_a_second_file_system() throws IOException {
        import_with_a_second_file_system_loses_nothing("3.5", "import_and_go_back disk/wal");
    }
}
