/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.LocalCluster;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class WatchClientTest {

    @Test
    void client_fails_instead_of_reconnecting_forever_to_a_stopped_member() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1);
                InProcessCluster members = new InProcessCluster(cluster)) {
            members.kill(0);
            WatchClient client = new WatchClient(
                    List.of(members.endpoint(0)),
                    Seeds.generator(0, 0),
                    List.of(WatchCall.key("key").build()));

            client.finish(2, Duration.ofMillis(300));

            assertThatThrownBy(client::run).isInstanceOf(AssertionError.class).hasMessageContaining("did not catch up");
        }
    }
}
