/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** The contract through the client, on etcd. */
@Tag("java-client")
class EtcdStoreTest {
    @Nested
    class Requests extends StoreContract {
        Requests() {
            super(Backend.Kind.ETCD);
        }
    }

    @Nested
    class Watches extends WatchContract {
        Watches() {
            super(Backend.Kind.ETCD);
        }
    }

    @Nested
    class Subscriptions extends SubscriptionContract {
        Subscriptions() {
            super(Backend.Kind.ETCD);
        }
    }

    @Nested
    class Caches extends LocalCacheContract {
        Caches() {
            super(Backend.Kind.ETCD);
        }
    }

    @Nested
    class Connections extends ClientContract {
        Connections() {
            super(Backend.Kind.ETCD);
        }
    }

    @Nested
    class Load extends RemoteLoadContract {
        Load() {
            super(Backend.Kind.ETCD);
        }
    }
}
