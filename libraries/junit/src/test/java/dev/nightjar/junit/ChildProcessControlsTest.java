/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.etcd.jetcd.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPairGenerator;
import java.util.Base64;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The child process runs on {@code nightjar-runtime}, so these tests also show that it has the modules needed. */
@Tag("packaging")
class ChildProcessControlsTest extends ControlsContract {
    @Override
    NightjarCluster.Builder builder() {
        return NightjarCluster.builder().childProcess();
    }

    @Test
    void child_runs_on_the_runtime_dependency() {
        assertThat(ProcessHandle.current()
                        .children()
                        .map(child -> child.info().command().orElse("")))
                .anyMatch(java -> java.contains(Path.of("cache", "runtimes").toString()));
    }

    @Test
    void issues_signed_tokens(@TempDir Path directory) throws IOException, GeneralSecurityException {
        byte[] key = KeyPairGenerator.getInstance("RSA")
                .generateKeyPair()
                .getPrivate()
                .getEncoded();
        Path pem = Files.writeString(
                directory.resolve("key.pem"),
                "-----BEGIN PRIVATE KEY-----\n" + Base64.getMimeEncoder().encodeToString(key)
                        + "\n-----END PRIVATE KEY-----\n");
        try (NightjarCluster cluster = builder()
                        .auth("secret")
                        .flag("auth-token", "jwt,sign-method=RS256,priv-key=" + pem)
                        .seed("key", "value")
                        .start();
                Jetcd root = new Jetcd(Client.builder()
                        .endpoints(cluster.endpoints())
                        .user(Jetcd.bytes("root"))
                        .password(Jetcd.bytes("secret")))) {
            assertThat(root.getLocally("key")).contains("value");
        }
    }

    @Test
    void in_process_store_is_unsupported() {
        try (NightjarCluster cluster = builder().start()) {
            assertThatThrownBy(cluster::store)
                    .isInstanceOf(UnsupportedOperationException.class)
                    .hasMessageContainingAll("same JVM", "Java 25");
        }
    }
}
