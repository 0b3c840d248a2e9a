/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A call that a learner rejects is repeated on the next endpoint. */
@Timeout(60)
final class LearnerEndpointTest {
    private static final String NOT_SUPPORTED = "etcdserver: rpc not supported for learner";
    private static final List<String> DENIED = List.of("<! FAILED_PRECONDITION etcdserver: response of the voter");

    private final ScriptedServer learner = new ScriptedServer();
    private final ScriptedServer voter = new ScriptedServer();
    private final CtlHarness ctl = new CtlHarness();

    LearnerEndpointTest() throws IOException {
        learner.script(Collections.nCopies(10, List.of("<! FAILED_PRECONDITION " + NOT_SUPPORTED)));
    }

    @AfterEach
    void close() {
        learner.close();
        voter.close();
    }

    private int run(String command, ScriptedServer... servers) {
        String endpoints =
                Stream.of(servers).map(server -> "127.0.0.1:" + server.port()).collect(Collectors.joining(","));
        return ctl.run(
                InputStream.nullInputStream(),
                (command + " --command-timeout=50s --endpoints=" + endpoints).split(" "));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "member promote 1",
                "put k v",
                "get k",
                "get k --user=u:p",
                "alarm list",
                "lease keep-alive 1",
                "watch k",
                "move-leader 1 --user=u:p"
            })
    void request_reaches_the_voter_once(String command) {
        voter.script(List.of(DENIED));

        assertThat(run(command, learner, learner, voter)).isNotZero();

        assertThat(ctl.err.text()).contains("response of the voter").doesNotContain(NOT_SUPPORTED);
        assertThat(voter.requests()).containsExactly(learner.requests().getFirst());
    }

    @Test
    void stream_delivers_the_responses_of_the_voter() {
        voter.script(List.of(List.of(
                "< created: true", "< events { kv { key: 'k' value: 'v' mod_revision: 2 } }", DENIED.getFirst())));

        var _ = run("watch k", learner, voter);

        assertThat(ctl.out.text()).startsWith("PUT\nk\nv\n");
    }

    @Test
    void later_calls_skip_the_learner() {
        voter.script(List.of(List.of("< token: 't'"), List.of("<")));

        assertThat(run("put k v --user=u:p", learner, voter)).isZero();

        assertThat(learner.requests()).hasSize(1);
    }

    @Test
    void other_errors_are_not_retried() {
        voter.script(List.of(DENIED));

        assertThat(run("put k v", voter, learner)).isOne();

        assertThat(learner.requests()).isEmpty();
    }

    @Test
    void error_is_reported_if_all_endpoints_are_learners() {
        assertThat(run("put k v", learner, learner)).isOne();

        assertThat(ctl.err.text()).contains(NOT_SUPPORTED);
        assertThat(learner.requests()).hasSize(2);
    }
}
