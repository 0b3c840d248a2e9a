/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import dev.nightjar.integration.support.driver.Deployment;
import org.junit.jupiter.api.Tag;

@OnEveryDeployment
@Tag("java-client")
class DeploymentSubscriptionTest extends SubscriptionContract {
    DeploymentSubscriptionTest(Deployment deployment) {
        super(new Backend.Kind(true, deployment));
    }
}
