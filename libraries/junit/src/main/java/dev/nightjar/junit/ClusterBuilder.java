/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import com.google.protobuf.ByteString;
import dev.nightjar.junit.internal.ClusterSpec;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings that {@link NightjarCluster#builder} and {@link NightjarExtension#builder} have in common. The default
 * is one empty member without TLS or authentication. Not thread-safe; may be reused.
 *
 * @param <B> the type of the builder
 */
public abstract sealed class ClusterBuilder<B extends ClusterBuilder<B>>
        permits NightjarCluster.Builder, NightjarExtension.Builder {
    /** The password of the user {@code root}, unless {@link #auth(String)} sets another. */
    public static final String DEFAULT_ROOT_PASSWORD = "root";

    private static final Set<String> MANAGED_FLAGS = Set.of(
            "name",
            "data-dir",
            "wal-dir",
            "listen-client-urls",
            "advertise-client-urls",
            "listen-peer-urls",
            "initial-advertise-peer-urls",
            "initial-cluster",
            "initial-cluster-state");

    private final Map<String, String> flags = new LinkedHashMap<>();
    private final Map<String, String> seed = new LinkedHashMap<>();
    private final Map<String, ClusterSpec.User> users = new LinkedHashMap<>();
    private int members = 1;
    private boolean tls;
    private @Nullable String caFile;
    private @Nullable String rootPassword;
    private boolean childProcess;

    ClusterBuilder() {}

    /**
     * Sets the number of members.
     *
     * @throws IllegalArgumentException unless it is positive
     */
    public final B members(int count) {
        if (count < 1) {
            throw new IllegalArgumentException("a cluster needs at least one member, not " + count);
        }
        members = count;
        return self();
    }

    /** Adds a key that exists at the start and after each {@link NightjarCluster#reset}. */
    public final B seed(String key, String value) {
        addSeed(ByteString.copyFromUtf8(key), ByteString.copyFromUtf8(Objects.requireNonNull(value, "value")));
        return self();
    }

    private void addSeed(ByteString key, ByteString value) {
        if (key.isEmpty()) {
            throw new IllegalArgumentException("a seed key is empty");
        }
        seed.put(ClusterSpec.encode(key), ClusterSpec.encode(value));
    }

    /** Adds keys that exist at the start and after each {@link NightjarCluster#reset}. */
    public final B seed(Map<String, String> entries) {
        entries.forEach(this::seed);
        return self();
    }

    /**
     * Adds the keys of a {@linkplain java.util.Properties#load(java.io.Reader) properties file} or a YAML file, in UTF-8.
     *
     * <p>A YAML file can be the output of {@code nightjar ctl export}, whose keys and values may be binary. It is
     * recognized by its line {@code nightjar-export: 1}.
     *
     * <p>Any other YAML file is one map. The keys of nested maps are joined with a slash, so {@code app: {color: green}} sets
     * {@code app/color}. Values are stored as written, and cannot be lists.
     *
     * @param name of a resource, relative to the root of the class path; ends in {@code .properties}, {@code .yaml} or
     *     {@code .yml}
     * @throws IllegalArgumentException if the resource is missing or malformed, or has another extension
     */
    public final B seedResource(String name) {
        SeedResource.read(name, resourceLoader()).forEach(this::addSeed);
        return self();
    }

    static ClassLoader resourceLoader() {
        return Objects.requireNonNullElse(
                Thread.currentThread().getContextClassLoader(), ClusterBuilder.class.getClassLoader());
    }

    /**
     * Sets an etcd command-line flag for all members, such as {@code flag("max-txn-ops", "1024")}. Flags are validated
     * when the cluster starts. Unlike a production server, the cluster defaults to {@code election-timeout=500},
     * {@code heartbeat-interval=50} and {@code bcrypt-cost=4}.
     *
     * @param name with or without leading dashes
     * @throws IllegalArgumentException for the flags that set names, URLs and data directories, which the cluster
     *     manages
     */
    public final B flag(String name, String value) {
        String bare = name.replaceFirst("^--?", "");
        if (MANAGED_FLAGS.contains(bare)) {
            throw new IllegalArgumentException("--" + bare + " cannot be set, because the test cluster manages it");
        }
        flags.put(bare, Objects.requireNonNull(value, "value"));
        return self();
    }

    /**
     * Serves clients over TLS, with a generated certificate for {@code 127.0.0.1} and {@code localhost}. Clients have
     * to trust {@link NightjarCluster#caFile}.
     */
    public final B tls() {
        tls = true;
        return self();
    }

    /**
     * Serves clients over TLS, with the same certificate on all members. The endpoints stay at {@code 127.0.0.1}, so if
     * the certificate names only other hosts, clients have to override the host name that they verify (in gRPC, the
     * authority). The files are in PEM format; if one is unusable, the start fails with a
     * {@link dev.nightjar.StartException} that names it.
     *
     * @param certFile the certificate, followed by any intermediate certificates
     * @param keyFile its unencrypted private key
     * @param caFile becomes {@link NightjarCluster#caFile}; for a self-signed certificate, {@code certFile} again
     */
    public final B tls(Path certFile, Path keyFile, Path caFile) {
        this.caFile = absolute(caFile);
        return flag("cert-file", absolute(certFile))
                .flag("key-file", absolute(keyFile))
                .tls();
    }

    /**
     * Enables TLS, and rejects clients without a certificate that one of the given authorities has issued. With
     * authentication, a client that sends no token acts as the user in its certificate's common name.
     *
     * @param clientCaFile the certificates of the authorities, in PEM format
     */
    public final B clientCertAuth(Path clientCaFile) {
        return flag("trusted-ca-file", absolute(clientCaFile))
                .flag("client-cert-auth", "true")
                .tls();
    }

    private static String absolute(Path file) {
        return file.toAbsolutePath().toString();
    }

    /** Enables authentication, with the user {@code root} and the password {@value #DEFAULT_ROOT_PASSWORD}. */
    public final B auth() {
        return auth(DEFAULT_ROOT_PASSWORD);
    }

    /** Enables authentication, with the user {@code root} and the given password. */
    public final B auth(String rootPassword) {
        this.rootPassword = Objects.requireNonNull(rootPassword, "rootPassword");
        return self();
    }

    /**
     * Adds a user and a role of the same name, and enables authentication.
     *
     * @param prefixes of the keys that the user may read and write; none means all keys
     * @throws IllegalArgumentException for {@code root}; see {@link #auth(String)}
     */
    public final B user(String name, String password, String... prefixes) {
        if (name.equals(ClusterSpec.ROOT)) {
            throw new IllegalArgumentException(
                    "the user root cannot be added, because it always exists; set its password with"
                            + " auth() or rootPassword");
        }
        users.put(name, new ClusterSpec.User(name, Objects.requireNonNull(password, "password"), List.of(prefixes)));
        return rootPassword == null ? auth() : self();
    }

    /**
     * Runs the servers in a child process even on Java 25; older versions always use one. The setting
     * {@code nightjar.child.process=true} does this for all clusters.
     */
    public final B childProcess() {
        childProcess = true;
        return self();
    }

    final ClusterSpec spec() {
        return new ClusterSpec(
                members,
                Map.copyOf(flags),
                Map.copyOf(seed),
                tls,
                caFile,
                rootPassword,
                List.copyOf(users.values()),
                childProcess);
    }

    abstract B self();
}
