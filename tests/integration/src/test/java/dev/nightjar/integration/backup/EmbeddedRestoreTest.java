/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Nightjar;
import dev.nightjar.integration.support.driver.Ports;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The manual's way from the snapshot of an embedded cluster back to a cluster. */
@Tag("backup")
class EmbeddedRestoreTest {
    private final List<Nightjar> instances = new ArrayList<>();
    private final List<String> members =
            Stream.generate(EmbeddedRestoreTest::freeEntry).limit(3).toList();

    /** An entry also reserves the port below its own. */
    private static String freeEntry() {
        var _ = Ports.free();
        return "127.0.0.1:" + Ports.free();
    }

    @AfterEach
    void stopInstances() {
        instances.forEach(Nightjar::close);
        instances.clear();
    }

    private void startInstances(Path parent) {
        for (String member : members) {
            instances.add(Nightjar.builder()
                    .dataDirectory(parent.resolve(name(member)))
                    .members(members)
                    .self(member)
                    .withoutClientPort()
                    .allowPlaintext()
                    .requestTimeout(Duration.ofMinutes(1))
                    .start());
        }
    }

    private static String name(String member) {
        return member.replace(':', '-');
    }

    @Test
    void restored_instances_have_the_keys_of_the_snapshot_and_higher_revisions(@TempDir Path directory) {
        Path snapshot = directory.resolve("snapshot.db");
        startInstances(directory.resolve("old"));
        instances.getFirst().store().put("key", "saved");
        instances.getFirst().saveSnapshot(snapshot);
        long last = instances.getFirst().store().put("key", "later").revision();
        stopInstances();

        String cluster = members.stream()
                .map(member -> name(member) + "=http://" + member)
                .collect(Collectors.joining(","));
        for (String member : members) {
            var _ = Snapshots.runNightjar(
                    "restore",
                    snapshot.toString(),
                    "--data-dir=" + directory.resolve("new").resolve(name(member)),
                    "--name=" + name(member),
                    "--initial-advertise-peer-urls=http://" + member,
                    "--initial-cluster=" + cluster);
        }
        startInstances(directory.resolve("new"));

        for (Nightjar instance : instances) {
            assertThat(instance.store().get("key").orElseThrow().value()).hasToString("saved");
        }
        assertThat(instances.getLast().store().put("key", "new").revision()).isGreaterThan(last);
        assertThat(instances.getLast().members()).hasSize(3);
    }
}
