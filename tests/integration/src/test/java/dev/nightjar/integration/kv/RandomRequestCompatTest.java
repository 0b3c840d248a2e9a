/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.script.ScriptClient;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Sends the same random requests to Nightjar and etcd and compares the responses field by field. */
@OnEveryServer
@Tag("fuzz")
class RandomRequestCompatTest {
    private static final int REQUESTS = 2000 * Integer.getInteger("nightjar.rounds", 1);
    /** Number of preceding transcript lines reported with a mismatch. */
    private static final int CONTEXT_LINES = 40;

    @RegisterExtension
    final FreshServer nightjar;

    @RegisterExtension
    final FreshServer etcd = new FreshServer(ServerKind.ETCD).local();

    private final long seed = Seeds.seed();
    private final List<String> transcript = new ArrayList<>();
    private final Map<String, Integer> outcomes = new HashMap<>();

    RandomRequestCompatTest(ServerKind kind) {
        nightjar = new FreshServer(kind).local();
    }

    @Test
    void random_requests_get_the_same_responses_as_from_etcd() {
        RandomRequests requests = new RandomRequests(Seeds.generator(seed, 0));
        ScriptClient nightjarClient = new ScriptClient(nightjar.api());
        ScriptClient etcdClient = new ScriptClient(etcd.api());
        for (int i = 0; i < REQUESTS; i++) {
            String request = requests.next();
            List<String> expected = etcdClient.send(request);
            List<String> actual = nightjarClient.send(request);
            transcript.add(request);
            transcript.addAll(expected);
            if (!actual.equals(expected)) {
                throw new AssertionError("%s%n%s%nbut Nightjar returned%n%s"
                        .formatted(
                                Seeds.replayCommand(RandomRequestCompatTest.class, seed),
                                recentTranscript(),
                                String.join("\n", actual)));
            }
            recordOutcome(requests, request, expected.getFirst());
        }
        // Guards against a generator whose requests mostly fail, or never do.
        assertThat(outcomes.get("ok")).isGreaterThan(REQUESTS / 2);
        assertThat(outcomes).hasSizeGreaterThan(6);
        assertThat(nightjar.api().revision()).isGreaterThan(REQUESTS / 5L);
    }

    private void recordOutcome(RandomRequests requests, String request, String firstLine) {
        if (firstLine.startsWith("= @")) {
            requests.setRevision(Long.parseLong(firstLine.substring(3)));
            outcomes.merge("ok", 1, Integer::sum);
        } else {
            assertThat(firstLine).as(request).startsWith("!");
            outcomes.merge(firstLine, 1, Integer::sum);
        }
    }

    private String recentTranscript() {
        return String.join("\n", transcript.subList(Math.max(0, transcript.size() - CONTEXT_LINES), transcript.size()));
    }
}
