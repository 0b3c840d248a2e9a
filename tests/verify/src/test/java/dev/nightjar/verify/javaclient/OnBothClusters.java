/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.javaclient;

import dev.nightjar.verify.driver.ServerKind;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the tests of a subclass on one shared cluster of Nightjar, and then on one of etcd. */
@ParameterizedClass(name = "{0}", allowZeroInvocations = true)
@MethodSource("kinds")
@Tag("go")
@SuppressWarnings("NullAway.Init") // JUnit sets the fields
abstract class OnBothClusters {
    static FaultyCluster cluster;

    @RegisterExtension
    final TestExecutionExceptionHandler keepFiles = (_, failure) -> {
        failure.addSuppressed(new AssertionError("the servers' logs are in " + cluster.keepFiles()));
        throw failure;
    };

    @Parameter
    ServerKind kind;

    static List<ServerKind> kinds() {
        return System.getProperty(ServerKind.KINDS_PROPERTY, "").isEmpty()
                ? List.of(ServerKind.NIGHTJAR, ServerKind.ETCD)
                : ServerKind.selected();
    }

    @BeforeParameterizedClassInvocation
    static void startCluster(ServerKind kind) throws IOException {
        cluster = new FaultyCluster(kind);
    }

    @AfterEach
    void resetCluster() {
        cluster.reset();
    }

    @AfterParameterizedClassInvocation
    static void stopCluster() {
        cluster.close();
    }
}
