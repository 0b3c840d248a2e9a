/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.testkit.LocalCluster;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs the example in docs/developing/evidence.md and checks that the document matches it. */
@Timeout(120)
@Tag("operations")
class LocalClusterExampleTest {
    private static final Path DOCUMENT = Path.of("../../docs/developing/evidence.md");
    private static final Path SOURCE =
            Path.of("src/test/java", LocalClusterExampleTest.class.getName().replace('.', '/') + ".java");

    private final ByteSequence key = bytes("key");
    private final ByteSequence first = bytes("first");
    private final ByteSequence second = bytes("second");

    private static ByteSequence bytes(String text) {
        return ByteSequence.from(text, StandardCharsets.UTF_8);
    }

    @Test
    void example_runs() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3);
                Client client = Client.builder()
                        .endpoints(cluster.endpoints().toArray(String[]::new))
                        .build()) {
            KV kv = client.getKVClient();
            kv.put(key, first).get();

            int leader = cluster.leader();
            cluster.member(leader).kill(); // triggers an election
            kv.put(key, second).get();
            cluster.member(leader).start(); // catches up from the new leader

            cluster.firewall().isolate(cluster.leader());
            var get = kv.get(key); // stays pending if it was sent to the isolated member
            cluster.firewall().heal();
            assertThat(get.get().getKvs().getFirst().getValue()).isEqualTo(second);
        }
    }

    @Test
    void documented_example_matches_the_source() throws IOException {
        List<String> source = lines(Files.readString(SOURCE));
        String document = Files.readString(DOCUMENT);
        String example = document.substring(document.indexOf("```java\n") + 8, document.indexOf("\n}\n```"));
        assertThat(source).containsSubsequence(lines(example));
    }

    private static List<String> lines(String code) {
        return code.lines().map(String::strip).filter(line -> !line.isEmpty()).toList();
    }
}
