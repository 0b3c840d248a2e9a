/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the script of the chart's pre-upgrade hook against stubs of the members and the clock. */
@Tag("operations")
class RemoveMembersScriptTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        ready ready ready    | 1 | ''                                   | 0 | no surplus members.*Ended at 1 s
        ready ready empty    | 1 | ''                                   | 0 | Removed 1 at 0 s.*Ended at 30 s
        ready ready removed  | 2 | ''                                   | 0 | Ended at 0 s
        stuck stuck removed  | 3 | ''                                   | 0 | deletes no voter
        empty empty empty    | 2 | ''                                   | 0 | delete pods --selector
        empty empty silent   | 2 | UNUSED_PODS=n-2                      | 0 | delete pods --selector
        silent empty empty   | 2 | UNUSED_PODS=n-0                      | 0 | delete pods --selector
        empty empty silent   | 2 | ''                                   | 1 | n-2.domain does not respond
        empty silent         | 1 | UNUSED_PODS=n-1 UNUSED_PODS_EXPIRY=0 | 1 | n-1.domain does not respond
        empty stuck empty    | 1 | UNUSED_PODS=n-1                      | 1 | n-1 is not empty
        bootstrapping empty  | 1 | ''                                   | 1 | n-0 is not empty
        empty empty empty    | 3 | OLD_DOMAIN=wrong                     | 0 | delete pods --selector
        empty empty stuck    | 3 | OLD_DOMAIN=wrong                     | 1 | Cannot change clusterDomain
        silent silent silent | 3 | OLD_DOMAIN=right                     | 1 | Check clusterDomain
        silent ready ready   | 3 | POD_CHECKSUM=new                     | 1 | not ready: n-0.Repair.*Ended at 60 s
        ready stuck ready    | 5 | POD_CHECKSUM=new                     | 1 | not ready: n-1
        silent ready ready   | 3 | ''                                   | 0 | Ended at 0 s
        ready ready silent   | 3 | POD_CHECKSUM=new                     | 0 | Ended at 0 s
        ready ready ready    | 3 | POD_CHECKSUM=new                     | 0 | Ended at 0 s
        ready ready          | 2 | POD_CHECKSUM=new                     | 0 | Ended at 0 s
        empty empty stuck    | 3 | POD_CHECKSUM=new                     | 0 | Ended at 0 s
        silent ready ready ready ready  | 5 | POD_CHECKSUM=new          | 0 | Ended at 0 s
        silent ready silent ready ready | 5 | POD_CHECKSUM=new          | 1 | not ready: n-0 n-2
        silent ready ready ready ready  | 3 | POD_CHECKSUM=new          | 1 | ^The upgrade would restart
        ready                | 3 | REMOVED='n-1 n-2 n-3'                | 0 | Added n-1 --learner --peer-urls=https://n-1.domain:2380..Added n-2 \\S+ \\S+.Ended
        ready ready removed  | 4 | REMOVED=n-2                          | 0 | no surplus members..Ended
        ready                | 1 | REMOVED=n-replica-0 READ_REPLICAS=1  | 0 | Added n-replica-0
        ready                | 1 | REMOVED=n-replica-0 READ_REPLICAS=1 INSTALLED_READ_REPLICAS=1 | 0 | members..Ended
        """)
    void allows_only_safe_upgrades(String states, String voters, String variables, int exitCode, String output) {
        String script = variables + "\n" + DeployFiles.text("tests/integration/clients/helm/hook-stubs.sh")
                + DeployFiles.text("packaging/deploy/helm/scripts/remove-members.sh");
        Map<String, String> environment = Map.of("STATES", states, "VOTERS", voters);

        var result = Commands.tryRun(directory, Duration.ofMinutes(1), List.of("sh", "-c", script), environment);

        assertThat(result.errors()).isEmpty();
        assertThat(result.output()).containsPattern("(?s)" + output);
        assertThat(result.exitCode()).isEqualTo(exitCode);
    }
}
