/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Store;
import dev.nightjar.Watch;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import java.net.URI;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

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

    @Test
    void watch_of_a_client_with_a_password_continues_when_authentication_is_enabled() throws Exception {
        try (Backend server = new Backend(Backend.Kind.CLIENT);
                ApiClient api = new ApiClient(URI.create(server.url()).getAuthority())) {
            Store store = server.store("root", "root");
            Recorder watch = Recorder.subscribe(store, Watch.key("a")).request(2);
            api.put("a", "1");
            assertThat(watch.take(1).getFirst().entry().version()).isEqualTo(1);

            Accounts.enable(api).put("a", "2");

            assertThat(watch.take(1).getLast().entry().version()).isEqualTo(2);
        }
    }
}
