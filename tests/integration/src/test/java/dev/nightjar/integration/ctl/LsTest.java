/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.ctl.RevertTest.Run;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.authpb.Permission;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** {@code ctl ls} prints the same for Nightjar, which lists folders itself, and for etcd. Each test has its own prefix. */
@ParameterizedClass
@EnumSource(
        value = ServerKind.class,
        names = {"ETCD", "NIGHTJAR"})
@SuppressWarnings("NullAway.Init") // set before each invocation of the class
@Tag("operations")
class LsTest {
    @TempDir
    private static Path directory;

    private static ServerUnderTest server;
    private static ApiClient api;

    private final ServerKind kind;

    LsTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeParameterizedClassInvocation
    static void start(ServerKind kind) {
        server = startServer(kind, "shared");
        api = new ApiClient(server.endpoint());
    }

    private static ServerUnderTest startServer(ServerKind kind, String name) {
        ServerUnderTest started = kind.newServer(
                directory.resolve(kind + "-" + name),
                List.of("--heartbeat-interval=20", "--election-timeout=200", "--bcrypt-cost=4"));
        started.start();
        return started;
    }

    @AfterParameterizedClassInvocation
    static void stop() {
        api.close();
        server.close();
    }

    @Test
    void levels_end_in_folders_whatever_bytes_the_keys_have() {
        for (String key : List.of("", "a", "a/", "a//b", "a/c/d", "a0", "n\0/x", "\u00ff\u00ff/\u00ff")) {
            api.put(ByteString.copyFrom("/odd/" + key, ISO_8859_1), ByteString.EMPTY);
        }

        assertThat(lines("ls")).contains("/odd/").doesNotContain("/");
        assertThat(lines("ls /odd")).containsExactly("/odd/");
        assertThat(lines("ls /odd/"))
                .containsExactly("/odd/", "/odd/a", "/odd/a/", "/odd/a0", "\"/odd/n\\x00/\"", "\"/odd/\\xff\\xff/\"");
        assertThat(lines("ls /odd/a --depth 2"))
                .containsExactly("/odd/a", "/odd/a/", "/odd/a//", "/odd/a/c/", "/odd/a0");
        assertThat(lines("ls /odd/a/ -r")).containsExactly("/odd/a/", "/odd/a//b", "/odd/a/c/d");
        assertThat(lines("ls /odd/a/ -w json"))
                .containsExactly(
                        "{\"key\":\"L29kZC9hLw==\"}",
                        "{\"key\":\"L29kZC9hLy8=\",\"folder\":true}",
                        "{\"key\":\"L29kZC9hL2Mv\",\"folder\":true}");
        assertThat(lines("ls /odd/n --hex")).containsExactly("\\x2f\\x6f\\x64\\x64\\x2f\\x6e\\x00\\x2f");
        assertThat(lines("ls /missing/")).isEmpty();
    }

    @Test
    void all_pages_are_read_at_the_revision_of_the_first() {
        List<String> keys =
                IntStream.range(0, 12_000).mapToObj("flat/%05d"::formatted).toList();
        api.fill(keys.size(), i -> ApiClient.putRequest(keys.get(i), ByteString.EMPTY));
        ByteArrayOutputStream out = new ByteArrayOutputStream() {
            @Override
            public void flush() {
                api.delete(keys.getLast());
                api.put("flat/later", "");
            }
        };

        assertThat(run(out, "ls flat/")).isZero();

        assertThat(out.toString(ISO_8859_1).lines().toList().equals(keys)).isTrue();
    }

    @Test
    void keys_that_are_larger_than_a_page_are_listed() {
        List<String> keys = IntStream.range(0, 3)
                .mapToObj(i -> "long/" + i + "x".repeat(1_000_000))
                .toList();
        keys.forEach(key -> api.put(key, ""));

        assertThat(lines("ls long/").equals(keys)).isTrue();
    }

    @Test
    void earlier_revision_is_listed_until_it_is_compacted() {
        long before = api.put("past/old/key", "");
        api.delete("past/old/key");
        long after = api.put("past/new/key", "");

        assertThat(lines("ls past/")).containsExactly("past/new/");
        assertThat(lines("ls past/ --rev " + before)).containsExactly("past/old/");
        assertThat(ctl(server, "ls past/ --rev " + Instant.now().plusSeconds(60))
                        .out())
                .isEqualTo(kind.isNightjar() ? "past/new/\n" : "");
        assertThat(ctl(server, "ls past/ --rev " + (after + 100)).err()).contains("future revision");
        api.compact(after);
        assertThat(ctl(server, "ls past/ --rev " + before))
                .isEqualTo(new Run(1, "", "Error: etcdserver: mvcc: required revision has been compacted\n"));
    }

    @Test
    void read_permission_for_the_prefix_is_needed_and_sufficient() {
        try (ServerUnderTest secured = startServer(kind, "secured");
                ApiClient admin = new ApiClient(secured.endpoint())) {
            admin.fill(7000, i -> ApiClient.putRequest("team/" + i / 1000 + "/" + i, copyFromUtf8("secret")));
            Accounts.addRole(admin, "reader", Permission.Type.READ, "team/", "team0");
            Accounts.addUser(admin, "ada", "reader");
            var _ = Accounts.enable(admin);

            assertThat(ctl(secured, "ls team/ --user ada:ada").out().lines()).hasSize(7);
            assertThat(ctl(secured, "ls team --user ada:ada").err()).contains("permission denied");
            assertThat(ctl(secured, "ls team/").err()).contains("user name is empty");
        }
    }

    @Test
    void invalid_arguments_are_rejected() {
        assertThat(ctl(server, "ls a b").err()).contains("at most one argument");
        assertThat(ctl(server, "ls --depth 0").err()).contains("--depth must be at least 1");
        assertThat(ctl(server, "ls -w table").err()).contains("table not supported as output format");
    }

    /** Returns the output with one character for each byte. */
    private static List<String> lines(String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        assertThat(run(out, command)).isZero();
        return out.toString(ISO_8859_1).lines().toList();
    }

    private static int run(OutputStream out, String command) {
        return RevertTest.ctl(server, InputStream.nullInputStream(), out, OutputStream.nullOutputStream(), command);
    }

    private static Run ctl(ServerUnderTest target, String command) {
        return RevertTest.ctl(target, InputStream.nullInputStream(), command);
    }
}
