/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The server under test and a kube-apiserver on top of it, with the client TLS and watch settings of kubeadm. */
record ControlPlane(ServerUnderTest storage, KubeApiServer apiServer, CertificateFiles certificates)
        implements AutoCloseable {
    /** A resource that the API server reads from its watch cache. */
    static final String CACHED = "configmaps";

    /** A resource without a watch cache, whose lists and watches reach the storage. */
    static final String UNCACHED = "secrets";

    /**
     * Starts both processes, with their files and logs in {@code directory}, and waits until the API server is ready.
     */
    static ControlPlane start(ServerKind kind, Path directory, String... storageFlags) {
        CertificateFiles certificates = new CertificateFiles(directory);
        List<String> flags = new ArrayList<>(List.of(
                "--cert-file=" + certificates.certificate("server"),
                "--key-file=" + certificates.key("server"),
                "--trusted-ca-file=" + certificates.authority(),
                "--client-cert-auth=true",
                "--feature-gates=InitialCorruptCheck=true",
                "--snapshot-count=10000",
                "--watch-progress-notify-interval=5s"));
        flags.addAll(List.of(storageFlags));
        ServerUnderTest storage = kind.newServer(directory, flags);
        try {
            storage.start();
            KubeApiServer apiServer =
                    KubeApiServer.start(storage.endpoint(), certificates, "--watch-cache-sizes=" + UNCACHED + "#0");
            return new ControlPlane(storage, apiServer, certificates);
        } catch (RuntimeException | AssertionError e) {
            storage.close();
            throw e;
        }
    }

    /** Compacts the storage, as the API server does every five minutes. */
    void compact(long revision) {
        try (ApiClient api = new ApiClient(storage.endpoint(), certificates.client("admin"))) {
            api.compact(revision);
        }
    }

    /** Returns all objects as the API server has stored them. */
    List<KeyValue> storedObjects() {
        var request = RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("/registry/"))
                .setRangeEnd(ByteString.copyFromUtf8("/registry0"));
        try (ApiClient api = new ApiClient(storage.endpoint(), certificates.client("admin"))) {
            return api.kv().range(request.build()).getKvsList();
        }
    }

    @Override
    public void close() {
        apiServer.close();
        storage.close();
    }

    @Override
    public String toString() {
        return storage.getClass().getSimpleName();
    }
}
