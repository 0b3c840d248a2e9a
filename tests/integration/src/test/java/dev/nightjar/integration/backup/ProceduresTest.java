/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Procedures that rely on the layout of etcd's data directory. */
@EnabledOnOs(OS.LINUX)
@Tag("backup")
class ProceduresTest extends Procedures {
    ProceduresTest() throws IOException {}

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
}
