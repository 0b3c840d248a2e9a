/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.connection.CtlException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;

class InputParsingTest {

    private static final long SEED = Long.getLong("nightjar.seed", 1);

    @Test
    void every_byte_round_trips() {
        for (int value = 0; value < 256; value++) {
            ByteString bytes = ByteString.copyFrom(new byte[] {(byte) value});

            assertThat(RawText.bytes(RawText.of(bytes))).isEqualTo(bytes);
            assertThat(RawText.bytes(Character.toString(RawText.raw(value)))).isEqualTo(bytes);
        }
    }

    @RepeatedTest(200)
    void random_bytes_round_trip(RepetitionInfo repetition) {
        long seed = SEED + repetition.getCurrentRepetition();
        Random random = new Random(seed);
        byte[] letters = "aé€🐦".getBytes(StandardCharsets.UTF_8);
        byte[] bytes = new byte[random.nextInt(40)];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = random.nextBoolean() ? letters[random.nextInt(letters.length)] : (byte) random.nextInt();
        }
        ByteString original = ByteString.copyFrom(bytes);

        assertThat(RawText.bytes(RawText.of(original)))
                .as("replay with -Dnightjar.seed=%d", SEED)
                .isEqualTo(original);
    }

    @Test
    void supplementary_characters_are_preserved() {
        assertThat(RawText.bytes("🐦x")).isEqualTo(ByteString.copyFromUtf8("🐦x"));
    }

    @Test
    void byte_escapes_combine_into_utf8() {
        assertThat(RawText.bytes(Tokenizer.unquote("\"\\xc3\\xa9 \\303\\251 \\u00e9\"")))
                .isEqualTo(ByteString.copyFromUtf8("é é é"));
    }

    @Test
    void invalid_escapes_are_rejected() {
        for (String text : new String[] {"\\q", "\\x4", "\\xzz", "\\400", "\\ud800", "\\U00110000", "\\u12", "\\'"}) {
            assertThatExceptionOfType(CtlException.class)
                    .isThrownBy(() -> Tokenizer.unquote("\"" + text + "\""))
                    .withMessageContaining(text);
        }
    }

    @Test
    void quotes_inside_a_token_are_literal() {
        assertThat(Tokenizer.split("  a\"b  'c d' \"e \\\" f\"  g'h ")).containsExactly("a\"b", "c d", "e \" f", "g'h");
        assertThat(Tokenizer.split("")).isEmpty();
    }

    @Test
    void unterminated_quote_is_rejected() {
        assertThatExceptionOfType(CtlException.class).isThrownBy(() -> Tokenizer.split("put 'a"));
        assertThatExceptionOfType(CtlException.class).isThrownBy(() -> Tokenizer.split("put \"a\\\""));
    }

    @Test
    void lines_end_only_at_newline_and_may_be_binary() {
        LineReader lines =
                new LineReader(new ByteArrayInputStream(new byte[] {'a', (byte) 0xff, '\r', '\n', '\n', 'b'}));

        assertThat(lines.readLine()).isEqualTo("a\udcff\r");
        assertThat(lines.readLine()).isEmpty();
        assertThat(lines.readLine()).as("unterminated last line").isEqualTo("b");
        assertThat(lines.readLine()).isNull();
    }

    @Test
    void oversized_line_is_rejected() {
        LineReader endless = new LineReader(new InputStream() {
            @Override
            public int read() {
                return 'a';
            }

            @Override
            public int read(byte[] bytes, int offset, int length) {
                Arrays.fill(bytes, offset, offset + length, (byte) 'a');
                return length;
            }
        });

        assertThatExceptionOfType(CtlException.class)
                .isThrownBy(endless::readLine)
                .withMessageContaining(Integer.toString(LineReader.MAX_LINE_BYTES));
    }

    @Test
    void read_error_fails_the_command() {
        LineReader broken = new LineReader(new InputStream() {
            @Override
            public int read() throws IOException {
                throw new IOException("no such device");
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                throw new IOException("no such device");
            }
        });

        assertThatExceptionOfType(CtlException.class)
                .isThrownBy(broken::readLine)
                .withMessageContaining("no such device");
    }
}
