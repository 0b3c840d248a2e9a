/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.store;

import dev.nightjar.integration.driver.Deployment;
import org.junit.jupiter.api.Tag;

@OnEveryDeployment
@Tag("java-client")
class DeploymentStoreTest extends StoreContract {
    DeploymentStoreTest(Deployment deployment) {
        super(new Backend.Kind(true, deployment));
    }
}
