/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.cli.text.RawText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BacklogTest {
    @TempDir
    private Path directory;

    private static String take(Backlog backlog) throws Exception {
        var output = new ByteArrayOutputStream();
        try (Batch batch = backlog.take(Duration.ZERO)) {
            if (batch != null) {
                batch.forEach(new JsonLines(output, false));
            }
        }
        return output.toString(UTF_8)
                .replaceAll(",\"create_revision\":0,\"mod_revision\":\\d+,\"version\":0", "")
                .replace('"', '\'');
    }

    @Test
    void batch_has_only_whole_transactions() throws Exception {
        try (Backlog backlog = new Backlog(directory, Backlog.MAX_BYTES)) {
            backlog.accept(Responses.changes(3, Responses.put(2, "a", "1"), Responses.delete(3, "a")));
            backlog.accept(Responses.changes(0, Responses.put(4, "b", "")));
            assertThat(take(backlog)).isEqualTo("""
                    {'type':'transaction','revision':2,'events':[{'type':'put','key':'a','value':'1'}]}
                    {'type':'transaction','revision':3,'events':[{'type':'delete','key':'a'}]}
                    """);
            assertThat(take(backlog)).isEmpty();

            backlog.accept(Responses.changes(4, Responses.delete(4, "c")));
            assertThat(take(backlog)).isEqualTo("""
                    {'type':'transaction','revision':4,'events':[{'type':'put','key':'b','value':''},{'type':'delete','key':'c'}]}
                    """);
        }
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void reset_drops_only_what_is_incomplete() throws Exception {
        try (Backlog backlog = new Backlog(directory, Backlog.MAX_BYTES)) {
            backlog.accept(Responses.changes(2, Responses.delete(2, "a")));
            backlog.accept(Responses.changes(0, Responses.delete(3, "cut")));
            backlog.accept(Responses.reset());
            backlog.accept(Responses.snapshot(Map.of("cut", "")));
            backlog.accept(Responses.reset());
            backlog.accept(Responses.snapshot(Map.of("b", "1")));
            backlog.accept(Responses.synced(9));

            assertThat(take(backlog)).isEqualTo("""
                    {'type':'transaction','revision':2,'events':[{'type':'delete','key':'a'}]}
                    {'type':'reset','reason':'compacted','events':[]}
                    {'type':'snapshot','events':[{'type':'put','key':'b','value':'1'}]}
                    {'type':'synced','revision':9,'events':[]}
                    """);
        }
    }

    @Test
    void text_is_text_and_other_bytes_are_base64() throws Exception {
        try (Backlog backlog = new Backlog(directory, Backlog.MAX_BYTES)) {
            String binary = String.valueOf(RawText.raw(0xff));
            backlog.accept(
                    Responses.changes(2, Responses.put(2, binary, "é😀\n\0\\\205"), Responses.put(2, "k", binary)));

            assertThat(take(backlog))
                    .contains(
                            "'key_base64':'/w==','value':'é😀\\n\\u0000\\\\\\u0085'",
                            "'key':'k','value_base64':'/w=='");
        }
    }

    @Test
    void full_backlog_blocks_the_subscription_until_a_batch_is_taken() throws Exception {
        try (Backlog backlog = new Backlog(directory, 1)) {
            backlog.accept(Responses.changes(2, Responses.delete(2, "a")));
            Thread receiver = Thread.ofPlatform().start(() -> {
                try {
                    backlog.accept(Responses.changes(3, Responses.delete(3, "b")));
                } catch (IOException | InterruptedException e) {
                    throw new AssertionError(e);
                }
            });
            while (receiver.getState() != Thread.State.WAITING) {
                assertThat(receiver.join(Duration.ofMillis(1))).isFalse();
            }

            assertThat(take(backlog)).hasLineCount(1);
            receiver.join();
            assertThat(take(backlog)).contains("'revision':3");
        }
    }
}
