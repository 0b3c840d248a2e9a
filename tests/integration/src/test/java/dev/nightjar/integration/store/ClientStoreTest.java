/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.store;

import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** The contract through the client, on Nightjar. */
@Tag("full")
class ClientStoreTest {
    @Nested
    @Tag("java-client")
    class Requests extends StoreContract {
        Requests() {
            super(Backend.Kind.CLIENT);
        }
    }

    @Nested
    class Watches extends WatchContract {
        Watches() {
            super(Backend.Kind.CLIENT);
        }
    }

    @Nested
    class Subscriptions extends SubscriptionContract {
        Subscriptions() {
            super(Backend.Kind.CLIENT);
        }
    }

    @Nested
    class Caches extends NightjarCacheContract {
        Caches() {
            super(Backend.Kind.CLIENT);
        }
    }

    @Nested
    class Connections extends ClientContract {
        Connections() {
            super(Backend.Kind.CLIENT);
        }
    }

    @Nested
    @Tag("java-client")
    class Load extends RemoteLoadContract {
        Load() {
            super(Backend.Kind.CLIENT);
        }
    }
}
