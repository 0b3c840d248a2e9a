/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the tests of a subclass on one shared cluster for each selected kind of server: Nightjar, etcd or both. */
@ParameterizedClass(name = "{0}", allowZeroInvocations = true)
@MethodSource("deployments")
@SuppressWarnings("NullAway.Init") // JUnit sets the fields
abstract class OnBothClusters {
    static ClientFixture cluster;

    @RegisterExtension
    final TestExecutionExceptionHandler keepFiles = (_, failure) -> {
        failure.addSuppressed(new AssertionError("the servers' logs are in " + cluster.keepFiles()));
        throw failure;
    };

    @Parameter
    Deployment kind;

    static Stream<Deployment> deployments() {
        return ServerKind.selected().stream().map(server -> server.isEtcd() ? Deployment.ETCD : Deployment.NIGHTJAR);
    }

    @BeforeParameterizedClassInvocation
    static void startCluster(Deployment kind) throws IOException {
        cluster = new ClientFixture(kind);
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
