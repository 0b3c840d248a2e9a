/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.store;

import dev.nightjar.verify.driver.Deployment;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** The contract through the client, on older versions of etcd and behind proxies. */
@Tag("full")
@Tag("conda")
@ParameterizedClass(name = "{0}")
@MethodSource("dev.nightjar.verify.driver.Deployment#selected()")
class DeploymentStoreTest {
    private final Deployment deployment;

    DeploymentStoreTest(Deployment deployment) {
        this.deployment = deployment;
    }

    @Nested
    class Requests extends StoreContract {
        Requests() {
            super(new Backend.Kind(true, deployment));
        }
    }

    @Nested
    class Watches extends WatchContract {
        Watches() {
            super(new Backend.Kind(true, deployment));
        }
    }

    @Nested
    class Subscriptions extends SubscriptionContract {
        Subscriptions() {
            super(new Backend.Kind(true, deployment));
        }
    }

    @Nested
    class Caches extends LocalCacheContract {
        Caches() {
            super(new Backend.Kind(true, deployment));
        }
    }

    @Nested
    class Connections extends ClientContract {
        Connections() {
            super(new Backend.Kind(true, deployment));
        }
    }

    @Nested
    class Load extends RemoteLoadContract {
        Load() {
            super(new Backend.Kind(true, deployment));
        }
    }
}
