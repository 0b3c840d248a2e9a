/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.StoreReader;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Restores archives that earlier releases have written. Never change their files; add one for each new format.
 *
 * <p>A resource has one line for each file: its name and its content in Base64. Format 1 has a base in two parts at
 * revision 3, a delta with every kind of change up to revision 6, and the delta of a member that has restored itself.
 * Format 2 has the same history.
 */
class FormatTest extends ArchiveFixture {
    private void unpack(String resource) throws IOException {
        try (InputStream in = Objects.requireNonNull(FormatTest.class.getResourceAsStream(resource))) {
            for (String line : new String(in.readAllBytes(), UTF_8).lines().toList()) {
                int space = line.indexOf(' ');
                faults.put(line.substring(0, space), Base64.getDecoder().decode(line.substring(space + 1)));
            }
        }
    }

    private String describe(RestoreTarget target) throws IOException {
        try (ScratchStore restored = run(restore(target))) {
            StoreReader store = restored.store();
            List<String> lines = new ArrayList<>(TestMember.state(store, restored.registries()));
            lines.add("compacted " + store.compactedRevision());
            lines.addAll(TestMember.history(store, store.compactedRevision() + 1));
            return String.join("\n", lines) + "\n";
        }
    }

    @ParameterizedTest
    @CsvSource({"1, false", "1, true", "2, false", "2, true"})
    void format_is_restored(int format, boolean encrypted) throws IOException {
        unpack("format-" + format + (encrypted ? "-encrypted.txt" : ".txt"));
        if (encrypted) {
            useKey("k");
        }

        assertThat(describe(RestoreTarget.ofRevision(3))).isEqualTo("""
                revision 3
                key a=1 create=2 mod=2 version=1 lease=0
                key b=2 create=3 mod=3 version=1 lease=1
                lease 1 ttl=60
                user alice hash-of-alice [alice]
                role alice [READ alice]
                auth enabled=false revision=5
                compacted 2
                3.0 put b at 2027-01-01T00:00:00.080Z by client8
                """);
        assertThat(describe(RestoreTarget.ofRevision(6))).isEqualTo("""
                revision 6
                key a=4 create=2 mod=5 version=2 lease=0
                key c=3 create=4 mod=4 version=1 lease=2
                lease 2 ttl=30
                user root hash-of-root [root]
                role root [READ root]
                auth enabled=true revision=11
                compacted 2
                3.0 put b at 2027-01-01T00:00:00.080Z by client8
                4.0 put c at 2027-01-01T00:00:00.100Z by client10
                5.0 put a at 2027-01-01T00:00:00.180Z by root
                6.0 delete b at 2027-01-01T00:00:00.190Z by 0000000000000001
                """);
        assertThat(describe(RestoreTarget.LATEST)).isEqualTo("""
                revision 1000000000
                key a=4 create=2 mod=5 version=2 lease=0
                key c=3 create=4 mod=4 version=1 lease=2
                lease 2 ttl=30
                user root hash-of-root [root]
                role root [READ root]
                auth enabled=true revision=11
                compacted 1000000000
                """);
        assertThat(restore(RestoreTarget.ofRevision(6))
                        .verify(directory)
                        .written()
                        .hash())
                .isNotNull();
    }

    @Test
    void member_restores_itself_from_format_1_and_starts_a_chain_with_digests() throws IOException {
        unpack("format-1.txt");
        advanceClock(Duration.ofMinutes(1));
        TestMember resumed = resume("resumed");
        putAndBackUp(resumed, "1");
        backUp(resumed);
        putAndBackUp(resumed, "2");

        assertThat(bases()).hasSize(2);
        assertRestores(resumed, catalog().select(null), RestoreTarget.LATEST);
        assertThat(restore(RestoreTarget.LATEST).verify(directory).written().digest())
                .isNotZero()
                .isEqualTo(resumed.store().published().digest());
    }
}
