/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.AuthException;
import dev.nightjar.Author;
import dev.nightjar.Event;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.State;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What a cache does only with Nightjar's Subscribe RPC. */
abstract class NightjarCacheContract extends LocalCacheContract {
    NightjarCacheContract(Backend.Kind kind) {
        super(kind);
    }

    private void addRootAndReaderOfA() throws IOException {
        for (String user : List.of("root", "reader")) {
            server.post("auth/user/add", "{\"name\":\"%s\",\"password\":\"secret\"}".formatted(user));
            server.post("auth/role/add", "{\"name\":\"%s\"}".formatted(user));
            server.post("auth/user/grant", "{\"user\":\"%s\",\"role\":\"%s\"}".formatted(user, user));
        }
        server.post("auth/role/grant", "{\"name\":\"reader\",\"perm\":{\"key\":\"YQ==\"}}");
    }

    @Test
    void listener_gets_times_and_authors_but_authors_need_write_permission() throws Exception {
        addRootAndReaderOfA();
        server.post("auth/enable", "{}");
        Store reader = server.store("reader", "secret");
        Subscription timed = Subscription.key("a").withTimes();
        reader.cache(timed).close();
        assertThatThrownBy(() -> reader.cache(timed.withAuthors())).isInstanceOf(AuthException.class);

        Store root = server.store("root", "secret");
        Calls calls = new Calls();
        root.cache(timed.withAuthors()).addListener(calls);
        assertThat(calls.events.take()).isEmpty();
        root.put("a", "1");
        Event event = calls.events.take().getFirst();
        assertThat(event.author()).contains(new Author(Author.Kind.USER, "root"));
        assertThat(reader.revisionAt(event.time().orElseThrow())).isEqualTo(event.revision());
    }

    @Test
    void revoking_the_permission_fails_the_cache() throws Exception {
        addRootAndReaderOfA();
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
