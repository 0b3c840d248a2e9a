/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.authpb.UserAddOptions;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.wire.testing.LogCapture;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Starts a real server with {@code --root-password-file}. */
@Timeout(120)
final class RootPasswordTest {
    @RegisterExtension
    final LogCapture log = LogCapture.of(RootPassword.class);

    private final Path data;
    private final Path file;
    private boolean reset;

    RootPasswordTest(@TempDir Path directory) {
        data = directory.resolve("data");
        file = directory.resolve("password");
    }

    private void run(String passwordFile, Consumer<Channel> client) throws Exception {
        ServerConfig config = ServerConfig.of(Map.of(
                "data-dir", data.toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0",
                "bcrypt-cost", "4",
                "root-password-file", passwordFile,
                "reset-root-password", Boolean.toString(reset)));
        try (NightjarServer server = NightjarServer.start(config)) {
            ManagedChannel channel = NettyChannelBuilder.forAddress(
                            server.clientAddresses().getFirst())
                    .usePlaintext()
                    .build();
            try {
                client.accept(channel);
            } finally {
                channel.shutdownNow();
            }
        }
    }

    private String write(String content) throws Exception {
        return Files.writeString(file, content).toString();
    }

    private static String logIn(Channel channel, String password) {
        var login = AuthenticateRequest.newBuilder()
                .setName("root")
                .setPassword(password)
                .build();
        String token = AuthGrpc.newBlockingStub(channel).authenticate(login).getToken();
        assertThat(token).isNotEmpty();
        return token;
    }

    private static AuthGrpc.AuthBlockingStub asRoot(Channel channel, String password) {
        Metadata token = new Metadata();
        token.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), logIn(channel, password));
        return AuthGrpc.newBlockingStub(channel).withInterceptors(MetadataUtils.newAttachHeadersInterceptor(token));
    }

    private static void changePassword(Channel channel, String from, String to) {
        var _ = asRoot(channel, from)
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("root")
                        .setPassword(to)
                        .build());
    }

    @Test
    void reset_applies_each_password_once() throws Exception {
        reset = true;
        run(write("first"), channel -> changePassword(channel, "first", "lost"));
        run(write("first"), channel -> logIn(channel, "lost"));
        run(write("second"), channel -> changePassword(channel, "second", "current"));
        run(write("second"), channel -> logIn(channel, "current"));
        run(write("first"), channel -> logIn(channel, "current")); // a member with an outdated file
        assertThat(log.messages().getLast()).contains("put a new password into the file");
    }

    @Test
    void enabling_authentication_again_does_not_revive_a_replaced_password() throws Exception {
        reset = true;
        run(write("first"), channel -> {
            changePassword(channel, "first", "current");
            var _ = asRoot(channel, "current").authDisable(AuthDisableRequest.getDefaultInstance());
        });
        run(write("first"), channel -> logIn(channel, "current"));
        assertThat(log.messages()).singleElement().asString().contains("put a new password into the file");
    }

    @Test
    void another_password_only_warns_once_authentication_is_enabled() throws Exception {
        String longest = " " + "ä".repeat(35) + " ";
        run(write(longest + "\r\n"), channel -> logIn(channel, longest));
        assertThat(log.messages()).singleElement().asString().contains("white space, which is part of it");
        run(write("other"), channel -> {
            logIn(channel, longest);
            await().until(() -> log.messages().size() > 1);
        });
        assertThat(log.messages()).hasSize(2).last().asString().contains("does not match");
    }

    @ParameterizedTest
    @CsvSource({"false, false, false", "false, true, false", "false, true, true", "true, false, true"})
    void unfinished_setup_is_completed_even_under_nospace(boolean noPassword, boolean role, boolean granted)
            throws Exception {
        run("", channel -> {
            var auth = AuthGrpc.newBlockingStub(channel);
            var _ = auth.userAdd(AuthUserAddRequest.newBuilder()
                    .setName("root")
                    .setPassword("old")
                    .setOptions(UserAddOptions.newBuilder().setNoPassword(noPassword))
                    .build());
            if (role) {
                var _ = auth.roleAdd(
                        AuthRoleAddRequest.newBuilder().setName("root").build());
            }
            if (granted) {
                var _ = auth.userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                        .setUser("root")
                        .setRole("root")
                        .build());
            }
            var _ = MaintenanceGrpc.newBlockingStub(channel)
                    .alarm(AlarmRequest.newBuilder()
                            .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                            .setAlarm(AlarmType.NOSPACE)
                            .build());
        });
        run(write("n\n"), channel -> logIn(channel, "n"));
    }

    @Test
    void unusable_file_fails_before_any_data_is_created() throws Exception {
        assertRejected("cannot read --root-password-file: no such file: " + file);
        String prefix = "--root-password-file " + file + ": ";
        Files.writeString(file, "\n");
        assertRejected(prefix + "the password is empty");
        Files.writeString(file, "secret\n# for the test cluster\n");
        assertRejected(prefix + "there is more than one line; keep only the password");
        Files.writeString(file, "ä".repeat(36) + "x");
        assertRejected(prefix + "the password is longer than 72 bytes");
        Files.writeString(file, "secret", StandardCharsets.UTF_16);
        assertRejected(prefix + "not UTF-8 text; save it as UTF-8, not as UTF-16 or ANSI");
    }

    @Test
    void visible_password_of_a_file_from_windows_works() throws Exception {
        run(write("\ufeffcorrect horse\r\n"), channel -> logIn(channel, "correct horse"));
    }

    private void assertRejected(String message) {
        assertThatThrownBy(() -> run(file.toString(), _ -> {}))
                .isInstanceOf(StartupException.class)
                .hasMessage(message);
        assertThat(data).doesNotExist();
    }
}
