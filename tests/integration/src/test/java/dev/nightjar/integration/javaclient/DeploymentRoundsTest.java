/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import dev.nightjar.integration.support.driver.Deployment;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;

/** The rounds on older versions of etcd and behind proxies. By default, each gets one round. */
@Tag("java-client")
class DeploymentRoundsTest extends ClientRoundsTest {
    static Stream<Deployment> deployments() {
        return Deployment.selected();
    }

    static Stream<Round> rounds() {
        return ClientRoundsTest.rounds().limit(Integer.getInteger("nightjar.rounds", 1));
    }
}
