/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.stats.WatchSurvey;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code /debug/watchers}, and who may see it. */
class WatchersPageTest {
    private final List<Integer> asked = new ArrayList<>();
    private final List<CompletableFuture<WatchSurvey>> texts = new ArrayList<>();
    private final HttpHandler frontend = Pages.of(new FakeHealth(), new Metrics(), Runnable::run, this::watchers);

    private CompletableFuture<WatchSurvey> watchers(int most) {
        asked.add(most);
        texts.add(new CompletableFuture<>());
        return texts.getLast();
    }

    private Answer get(String target) {
        Answer answer = new Answer("GET", target);
        frontend.handle(answer);
        return answer;
    }

    @Test
    void the_listing_comes_when_it_is_made() {
        Answer answer = get("/debug/watchers");
        assertThat(answer.sent()).isFalse();
        texts.getFirst().complete(WatchSurvey.NONE);

        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.contentType()).isEqualTo("application/json");
        assertThat(answer.text())
                .isEqualTo("{\"revision\":0,\"totals\":{\"streams\":0,\"watchers\":0,\"unsynced\":0,\"victims\":0,"
                        + "\"queued_bytes\":0},\"streams\":[],\"watchers\":[]}\n");
        assertThat(answer.headers()).as("no page of another origin may read it").isEmpty();
        assertThat(asked).containsExactly(WatchersHandler.DEFAULT_LIMIT);
    }

    @Test
    void the_limit_is_the_clients_up_to_a_limit() {
        get("/debug/watchers?limit=1");
        get("/debug/watchers?limit=10000");
        assertThat(asked).containsExactly(1, 10_000);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "-1", "10001", "many", ""})
    void any_other_limit_is_refused(String limit) {
        Answer answer = get("/debug/watchers?limit=" + limit);
        assertThat(answer.status()).isEqualTo(400);
        assertThat(answer.text()).isEqualTo("limit must be a number from 1 to 10000\n");
        assertThat(asked).isEmpty();
    }

    @Test
    void a_few_are_made_at_a_time_and_others_refused() {
        for (int i = 0; i < WatchersHandler.MAX_CONCURRENT_REQUESTS; i++) {
            get("/debug/watchers");
        }
        assertThat(get("/debug/watchers").status()).isEqualTo(503);
        texts.getFirst().completeExceptionally(new RejectedExecutionException("closed"));
        assertThat(get("/debug/watchers").sent()).as("there is a place again").isFalse();
    }

    @Test
    void a_failure_is_an_answer_too() {
        Answer answer = get("/debug/watchers");
        texts.getFirst().completeExceptionally(new RejectedExecutionException("closed"));
        assertThat(answer.status()).isEqualTo(503);
    }

    @Test
    void without_a_source_there_is_no_such_page() {
        Answer answer = new Answer("GET", "/debug/watchers");
        Pages.of(new FakeHealth(), new Metrics(), Runnable::run, null).handle(answer);
        assertThat(answer.status()).isEqualTo(404);
        assertThat(answer.text()).isEqualTo("404 page not found\n");
    }

    @Test
    void other_methods_than_get_are_refused() {
        Answer answer = new Answer("POST", "/debug/watchers");
        frontend.handle(answer);
        assertThat(answer.status()).isEqualTo(405);
    }
}
