/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Standard input and files, as people and their editors write them. A semicolon stands for a line break. */
class PipedInputTest {
    private static final String COMPARE = "compare { target: MOD key: \"a\" mod_revision: 0 }";
    private static final String PUT = "{ request_put { key: \"a\" value: \"b\" } }";

    private final ScriptedServer server;
    private final CtlHarness ctl = new CtlHarness();

    PipedInputTest() throws IOException {
        server = new ScriptedServer();
        server.script(List.of(List.of("< header { revision: 7 }")));
    }

    @AfterEach
    void close() throws IOException {
        server.close();
    }

    private static InputStream lines(String text) {
        return new ByteArrayInputStream(text.replace(';', '\n').getBytes(UTF_8));
    }

    private int run(InputStream in, String command) {
        return ctl.run(in, ("--endpoints=127.0.0.1:" + server.port() + " " + command).split(" "));
    }

    private void assertRefused(InputStream in, String command, String message) {
        assertThat(run(in, command)).isNotZero();
        assertThat(ctl.err.text()).contains(message).hasSizeLessThan(500);
        assertThat(server.requests()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "mod(\"a\") = \"0\";;put a b;;;",
                "mod(\"a\") = \"0\";;put a b;;",
                "mod(\"a\") = \"0\";;put a b;",
                "mod(\"a\") = \"0\";;put a b",
                "\ufeffmod(\"a\") = \"0\"\r;\r;put a b\r; \r;\r;\r;"
            })
    void transaction_may_end_with_any_number_of_empty_lines(String text) {
        assertThat(run(lines(text), "txn")).as(ctl.err.text()).isZero();

        assertThat(server.requests()).containsExactly("KV/Txn " + COMPARE + " success " + PUT);
    }

    @Test
    void transaction_runs_while_its_input_stays_open_and_may_have_only_failure_requests() throws IOException {
        try (var out = new PipedOutputStream();
                var in = new PipedInputStream(out)) {
            server.script(List.of(List.of("< succeeded: true")));
            lines("mod(\"a\") = \"0\";;;put a b;;").transferTo(out);

            assertThat(run(in, "txn")).as(ctl.err.text()).isZero();
        }
        assertThat(server.requests()).containsExactly("KV/Txn " + COMPARE + " failure " + PUT);
        assertThat(ctl.err.text()).startsWith("No request was run");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ;;put a b;;                                | line 3 would run only if a comparison fails, and there is none
            ;put a b;;put c d;;                        | line 4 would run only if a comparison fails, and there is none
            mod("a") = "0";;;put a b;;;                | line 4 would run only if a comparison fails
            mod("a") = "0";;;put a b;                  | line 4 would run only if a comparison fails
            mod("a") = "0";;;put a b;;get a;;          | line 6 follows the end of the transaction
            mod("a") = "0";;put a b;;;get a;;          | line 6 follows the end of the transaction
            ;                                          | the input ends before the requests
            mod("a") = "0";;                           | the input ends before the requests
            mod("a") = "0";;;;put a b;;                | line 5 follows the end of the transaction
            """)
    void empty_line_that_moves_a_request_to_another_section_is_refused(String text, String message) {
        assertRefused(lines(text), "txn", message);
    }

    @Test
    void end_of_input_cancels_an_interactive_transaction() {
        assertRefused(lines(";put a b;"), "txn -i", "EOF");
    }

    @ParameterizedTest
    @ValueSource(strings = {"txn", "user add ann --interactive=false", "user add ann", "--user=ann get a"})
    void utf_16_is_named_as_the_cause(String command) {
        assertRefused(new ByteArrayInputStream("a\n\nput a b\n\n\n".getBytes(UTF_16)), command, "not UTF-8 text");
    }

    @ParameterizedTest
    @CsvSource({"put a, pw;b", "txn, pw;;put a b;"})
    void password_precedes_the_other_input(String command, String text) {
        server.script(List.of(List.of("< token: \"t\""), List.of("< header { revision: 7 }")));

        assertThat(run(lines(text), "--user=ann " + command)).as(ctl.err.text()).isZero();

        assertThat(server.requests().getFirst()).contains("password: \"pw\"");
        assertThat(server.requests().getLast()).contains("value: \"b\"");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            put a    | first;second
            put a    | ;second
            txn      | mod("a") = "0";;put a b;
            txn      | ;;put a b;
            txn -i   | mod("a") = "0";;put a b;;;
            watch -i | watch a;
            """)
    void first_line_is_not_dropped_as_a_password_that_nobody_checks(String command, String text) {
        server.script(List.of(
                List.of("<! FAILED_PRECONDITION etcdserver: authentication is not enabled"),
                List.of("< header { revision: 7 }")));

        assertThat(run(lines(text), "--user=ann " + command)).isNotZero();

        assertThat(ctl.err.text()).contains("first line", "ETCDCTL_PASSWORD");
        assertThat(server.requests()).noneMatch(request -> request.startsWith("KV/"));
    }

    @Test
    void password_is_the_visible_line() {
        assertThat(run(lines("\ufeffcorrect horse \r;"), "user passwd ann --interactive=false"))
                .isZero();

        assertThat(server.requests())
                .containsExactly("Auth/UserChangePassword name: \"ann\" password: \"correct horse\"");
    }

    @ParameterizedTest
    @CsvSource({
        "put a, x, 67108864 bytes",
        "txn, x, 16777216 bytes",
        "txn, put a b;, 100000 lines",
        "txn, ;, 100000 lines"
    })
    void endless_input_is_refused(String command, String pattern, String limit) {
        byte[] repeated = pattern.replace(';', '\n').getBytes(UTF_8);
        InputStream endless = new InputStream() {
            private int position;

            @Override
            public int read() {
                return repeated[position++ % repeated.length];
            }

            @Override
            public int read(byte[] bytes, int offset, int length) {
                for (int i = 0; i < length; i++) {
                    bytes[offset + i] = (byte) read();
                }
                return length;
            }
        };

        assertRefused(endless, command, limit);
    }

    @Test
    void input_at_its_limit_is_read() {
        assertThat(run(lines(";put a b" + ";".repeat(99_999)), "txn")).isZero();
        assertThat(run(new ByteArrayInputStream(new byte[64 << 20]), "--max-request-bytes=1 put a"))
                .isNotZero();
        assertThat(ctl.err.text()).contains("trying to send message larger than max");
    }

    @Test
    void oversized_certificate_file_is_refused(@TempDir Path directory) throws IOException {
        Path path = directory.resolve("ca.pem");
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(300_000_000);
        }

        assertRefused(lines(""), "--cacert=" + path + " get a", "ca.pem: larger than the limit");
    }
}
