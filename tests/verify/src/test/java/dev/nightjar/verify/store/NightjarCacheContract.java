/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.AuthException;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.State;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What a cache does only with Nightjar's Subscribe RPC. */
abstract class NightjarCacheContract extends LocalCacheContract {
    NightjarCacheContract(Backend.Kind kind) {
        super(kind);
    }

    @Test
    void revoking_the_permission_fails_the_cache() throws Exception {
        for (String user : List.of("root", "reader")) {
            server.post("auth/user/add", "{\"name\":\"%s\",\"password\":\"secret\"}".formatted(user));
            server.post("auth/role/add", "{\"name\":\"%s\"}".formatted(user));
            server.post("auth/user/grant", "{\"user\":\"%s\",\"role\":\"%s\"}".formatted(user, user));
        }
        server.post("auth/role/grant", "{\"name\":\"reader\",\"perm\":{\"key\":\"YQ==\"}}");
        Store reader = server.store("reader", "secret");
        LocalCache cache = reader.cache(Subscription.key("a"));
        server.post("auth/enable", "{}");

        long revision = server.store("root", "secret").put("a", "1").revision();
        assertThat(cache.awaitRevision(revision).get("a"))
                .as("after logging in")
                .isPresent();
        assertThatThrownBy(() -> reader.cache(Subscription.key("b"))).isInstanceOf(AuthException.class);

        Calls calls = new Calls();
        cache.addListener(calls);
        String login = server.post("auth/authenticate", "{\"name\":\"root\",\"password\":\"secret\"}");
        String token = login.replaceAll("(?s).*\"token\":\"([^\"]*)\".*", "$1");
        server.post("auth/role/revoke", "{\"role\":\"reader\",\"key\":\"YQ==\"}", token);

        assertThatThrownBy(() -> cache.awaitRevision(99)).isInstanceOf(AuthException.class);
        assertThat(calls.error.get()).isInstanceOf(AuthException.class);
        assertThat(cache.state()).isEqualTo(State.FAILED);
    }
}
