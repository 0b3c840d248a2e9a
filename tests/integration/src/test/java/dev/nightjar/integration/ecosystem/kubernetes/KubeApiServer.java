/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A kube-apiserver process that connects to its storage with a client certificate, as under kubeadm. Thread-safe.
 *
 * <p>The binary is installed from conda-forge with micromamba, in the version that {@code tests/integration/clients/kubernetes}
 * pins, unless the system property {@value #BINARY_PROPERTY} points to one.
 */
public final class KubeApiServer implements AutoCloseable {
    /** System property: path of a kube-apiserver to use instead of installing one. */
    private static final String BINARY_PROPERTY = "nightjar.integration.kube-apiserver";

    /** Reserved for documentation. It is only published in an Endpoints object, which rejects loopback addresses. */
    private static final String ADVERTISED_ADDRESS = "192.0.2.1";

    private final Process process;
    private final ProcessOutput output;
    private final KubeClient client;

    private KubeApiServer(String storageEndpoint, CertificateFiles certificates, String... extraFlags)
            throws IOException {
        int port = Ports.free();
        client = new KubeClient(port, certificates);
        List<String> command = new ArrayList<>(List.of(
                binary().toString(),
                "--etcd-servers=https://" + storageEndpoint,
                "--etcd-cafile=" + certificates.authority(),
                "--etcd-certfile=" + certificates.certificate("kube-apiserver-etcd-client"),
                "--etcd-keyfile=" + certificates.key("kube-apiserver-etcd-client"),
                "--bind-address=127.0.0.1",
                "--secure-port=" + port,
                "--advertise-address=" + ADVERTISED_ADDRESS,
                "--tls-cert-file=" + certificates.certificate("kube-apiserver"),
                "--tls-private-key-file=" + certificates.key("kube-apiserver"),
                "--client-ca-file=" + certificates.authority(),
                "--service-account-issuer=https://kubernetes.default.svc",
                "--service-account-key-file=" + certificates.certificate("service-accounts"),
                "--service-account-signing-key-file=" + certificates.key("service-accounts"),
                "--service-cluster-ip-range=10.96.0.0/24",
                // No controller manager runs to create the default service accounts.
                "--disable-admission-plugins=ServiceAccount"));
        command.addAll(List.of(extraFlags));
        process = new ProcessBuilder(command).redirectErrorStream(true).start();
        Commands.destroyOnJvmExit(process);
        output = new ProcessOutput(process, certificates.directory().resolve("kube-apiserver.log"));
    }

    /**
     * Starts the process and waits until it is ready. It logs to {@code kube-apiserver.log} in the directory of the
     * certificates.
     */
    public static KubeApiServer start(String storageEndpoint, CertificateFiles certificates, String... extraFlags) {
        KubeApiServer server;
        try {
            server = new KubeApiServer(storageEndpoint, certificates, extraFlags);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot start kube-apiserver", e);
        }
        try {
            var _ = server.output.await("Serving securely", KubeClient.TIMEOUT);
            server.awaitReady();
            return server;
        } catch (RuntimeException | AssertionError e) {
            server.close();
            throw e;
        }
    }

    private static Path binary() {
        String configured = System.getProperty(BINARY_PROPERTY, "");
        if (!configured.isEmpty()) {
            return Path.of(configured);
        }
        // The binary is statically linked, so it needs no dependencies and can be moved.
        return ToolCache.condaPrograms("kubernetes", "--no-deps").resolve("kube-apiserver");
    }

    /** Waits until {@code /readyz}, which includes checks of the storage, succeeds. */
    public void awaitReady() {
        try {
            Await.until(
                    "kube-apiserver is ready",
                    KubeClient.TIMEOUT,
                    () -> client.send("GET", "/readyz", "").statusCode() == 200);
        } catch (AssertionError | UncheckedIOException e) {
            e.addSuppressed(new AssertionError("log tail of kube-apiserver:\n" + output.tail()));
            throw e;
        }
    }

    /** Returns a client that may do everything. */
    public KubeClient client() {
        return client;
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
        client.close();
    }
}
