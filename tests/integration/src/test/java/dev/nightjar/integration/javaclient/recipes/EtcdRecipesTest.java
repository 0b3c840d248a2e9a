/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import dev.nightjar.integration.support.driver.ServerKind;
import org.junit.jupiter.api.Tag;

/** The recipes on a real etcd. */
@Tag("java-client")
class EtcdRecipesTest extends RemoteRecipeContract {
    EtcdRecipesTest() {
        super(ServerKind.ETCD);
    }
}
