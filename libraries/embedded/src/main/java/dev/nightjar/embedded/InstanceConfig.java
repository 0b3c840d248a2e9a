/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.StartException;
import dev.nightjar.base.Endpoint;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.remote.FailoverRouter;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.clientcore.remote.TlsSource;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.embedded.MemberList.Entry;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.replication.join.ManagedMembership;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Derives the flags of a member, or the options of a client, from the settings of a {@link ClusterInstance}. Immutable.
 *
 * <p>A member with data ignores {@code --initial-cluster}. If the directory of a single member were started with a list
 * of members, that member would thus remain a separate cluster. To prevent this, the directory records its peer URL,
 * and only a change of the address is accepted.
 *
 * @param self the address of this instance, or an empty string to detect it
 * @param flags the user's flags, which override the defaults
 * @param isLocal whether a name or address resolves to this host
 */
record InstanceConfig(
        MemberList members,
        String self,
        boolean plaintextAllowed,
        Map<String, String> flags,
        Predicate<String> isLocal) {
    private static final String LISTEN_CLIENTS = "listen-client-urls";
    private static final String LISTEN_PEERS = "listen-peer-urls";
    private static final String PEER_CERTIFICATE = "peer-cert-file";
    private static final String PEER_AUTHORITIES = "peer-trusted-ca-file";

    /** Recorded instead of a peer URL. */
    private static final String SINGLE = "a single member";

    private static final String KEEP_DIRECTORY = "Keep the directory, which may hold the only copy of its data";

    private static final long MEMORY_BUDGET_BYTES = 64 << 20;
    private static final Duration FAILOVER_TIMEOUT = Duration.ofSeconds(2);

    InstanceConfig {
        if (flags.getOrDefault("data-dir", "").isEmpty()) {
            throw new StartException("an instance with a list of members needs a data directory", null);
        }
        for (String flag : List.of("name", "initial-cluster", "initial-cluster-state", "initial-advertise-peer-urls")) {
            if (flags.containsKey(flag)) {
                throw new StartException("the flag -" + flag + " is derived from the list of members; remove it", null);
            }
        }
        if (members.entries().isEmpty() && !self.isEmpty()) {
            throw new StartException("this instance has the address " + self + ", but no members are listed", null);
        }
        if (members.entries().isEmpty() && plaintextAllowed) {
            throw new StartException("plaintext is allowed between the members, but no members are listed", null);
        }
        if (!members.entries().isEmpty() && flags.containsKey("cert-file")) {
            throw new StartException(
                    "with a list of members, Builder.peerTls also secures the client port; do not call Builder.tls",
                    null);
        }
        boolean mutualTls = !flags.getOrDefault(PEER_CERTIFICATE, "").isEmpty()
                && !flags.getOrDefault(PEER_AUTHORITIES, "").isEmpty();
        boolean listensForPeers = !members.entries().isEmpty() || listensBeyondLoopback(flags);
        if (listensForPeers && !mutualTls && !plaintextAllowed) {
            throw new StartException(
                    "the members need TLS, because anyone who reaches their ports can read and change all data;"
                            + " on loopback, that is every account of the machine. Set nightjar.ssl.bundle or call"
                            + " Builder.peerTls. On a trusted network or machine, set"
                            + " nightjar.embedded.allow-plaintext=true or call Builder.allowPlaintext",
                    null);
        }
    }

    private static boolean listensBeyondLoopback(Map<String, String> flags) {
        String urls = flags.getOrDefault(LISTEN_PEERS, "");
        try {
            return !urls.isEmpty()
                    && !ServerUrl.parseList(urls).stream().allMatch(url -> MemberList.isLoopback(url.host()));
        } catch (ConfigException e) {
            throw new StartException("invalid -" + LISTEN_PEERS + ": " + e.getMessage(), e);
        }
    }

    Path directory() {
        return path("data-dir");
    }

    private Path path(String flag) {
        return Path.of(Objects.requireNonNull(flags.get(flag), flag));
    }

    boolean isSingle() {
        return members.entries().isEmpty();
    }

    private boolean hasTls() {
        return flags.containsKey(PEER_CERTIFICATE);
    }

    /**
     * Returns the entry of this instance, or null if it runs no member. A member that the list omits keeps its entry until
     * the cluster has removed it, because its vote may be needed for that. May block on DNS.
     *
     * @throws StartException if several entries match this instance, or the directory has the data of another member
     */
    @Nullable
    Entry findOwnEntry() throws IOException {
        Optional<String> recorded = recordedUrl();
        Optional<Entry> found = self.isEmpty()
                ? members.find(hostName(), isLocal)
                : Optional.of(Entry.parse(self)).filter(this::isListed);
        if (found.isPresent() || !Identity.existsIn(directory())) {
            return found.orElse(null);
        }
        return recorded.flatMap(this::toEntry)
                .filter(entry -> self.isEmpty() || entry.equals(Entry.parse(self)))
                .orElseThrow(() -> new StartException(
                        directory() + " has the data of " + recorded.orElse("a member")
                                + ", but this instance is not one of " + members.entries()
                                + ". Restore the previous settings, or correct the list. " + KEEP_DIRECTORY,
                        null));
    }

    boolean isListed(Entry entry) {
        return members.entries().contains(entry);
    }

    /** Returns an empty optional for a single member, and for a URL with the other TLS setting. */
    private Optional<Entry> toEntry(String recordedUrl) {
        String scheme = hasTls() ? "https://" : "http://";
        return recordedUrl.startsWith(scheme)
                ? Optional.of(Entry.parse(recordedUrl.substring(scheme.length())))
                : Optional.empty();
    }

    private static String hostName() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return System.getenv().getOrDefault("HOSTNAME", "localhost");
        }
    }

    static boolean resolvesLocally(String host) {
        try {
            for (InetAddress address : InetAddress.getAllByName(host)) {
                if (address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null) {
                    return true;
                }
            }
            return false;
        } catch (UnknownHostException | SocketException e) {
            return false; // the caller asks again later
        }
    }

    private String peerUrl(@Nullable Entry own) {
        return own == null ? SINGLE : own.peer(hasTls()).toString();
    }

    private Path urlFile() {
        return directory().resolve("fixtures").resolve("peer-url");
    }

    private Optional<String> recordedUrl() throws IOException {
        return Identity.existsIn(directory()) && Files.exists(urlFile())
                ? Optional.of(Files.readString(urlFile()).strip())
                : Optional.empty();
    }

    /**
     * Checks that the member may use the directory, and records it in a new one. The directory may come from an address
     * that the list no longer has, as when a host was renamed.
     *
     * @param own null for a single member, in which case the result is null
     * @throws StartException if the directory has the data of another member
     */
    @Nullable
    ManagedMembership claimDirectory(@Nullable Entry own) throws IOException {
        String recorded = recordedUrl().orElse(null);
        if (recorded == null) {
            recordOwner(own);
        }
        String previous = Objects.requireNonNullElse(recorded, peerUrl(own));
        if (own != null && toEntry(previous).filter(entry -> !isListed(entry)).isPresent()) {
            try {
                return new ManagedMembership(List.of(ServerUrl.parse(previous)));
            } catch (ConfigException e) {
                throw new StartException("invalid URL in " + urlFile() + ": " + e.getMessage(), e);
            }
        } else if (previous.equals(peerUrl(own))) {
            return own == null ? null : new ManagedMembership(List.of());
        }
        throw new StartException(
                directory() + " has the data of " + previous + ", but this instance is configured as " + peerUrl(own)
                        + ". Restore the previous settings, or give each member its own directory back. "
                        + KEEP_DIRECTORY
                        + ". If you have changed the peer URL with 'member update' or a restore, delete "
                        + urlFile(),
                null);
    }

    /** @param own null for a single member */
    void recordOwner(@Nullable Entry own) throws IOException {
        if (!recordedUrl().equals(Optional.of(peerUrl(own)))) {
            OwnerOnlyFiles.createDirectories(directory().resolve("fixtures"));
            FileSystem.real().writeAtomically(urlFile(), peerUrl(own) + "\n");
        }
    }

    /** @param own null for a single member */
    Map<String, String> memberFlags(@Nullable Entry own) {
        Map<String, String> all = new HashMap<>(flags);
        all.putIfAbsent("memory-budget-bytes", Long.toString(MEMORY_BUDGET_BYTES));
        if (!all.containsKey("auto-compaction-mode")) {
            all.putIfAbsent("auto-compaction-retention", "10m");
        }
        if (own == null) {
            return all;
        }
        Entry listen = own.isLoopback() ? own : new Entry("0.0.0.0", own.peerPort());
        all.put("name", own.name());
        all.put("initial-cluster", members.initialCluster(hasTls()));
        all.put("initial-cluster-state", "auto");
        all.put("initial-advertise-peer-urls", peerUrl(own));
        all.putIfAbsent(LISTEN_PEERS, listen.peer(hasTls()).toString());
        if (all.putIfAbsent(LISTEN_CLIENTS, listen.client(hasTls()).toString()) == null) {
            all.putIfAbsent("advertise-client-urls", own.client(hasTls()).toString());
        }
        for (String name : List.of("cert-file", "key-file", "trusted-ca-file", "client-cert-auth")) {
            all.computeIfAbsent(name, unused -> flags.get("peer-" + name));
        }
        return all;
    }

    /** Throws {@link IllegalArgumentException} if the TLS files are unusable. */
    FailoverRouter.Options clientOptions() {
        TlsSource tls = TlsSource.ofPemFiles(null, null, null);
        if (hasTls()) {
            tls = TlsSource.ofPemFiles(path(PEER_AUTHORITIES), path(PEER_CERTIFICATE), path("peer-key-file"));
            var unused = tls.create("");
        }
        List<Endpoint> endpoints = new ArrayList<>();
        members.entries().forEach(entry -> endpoints.add(entry.client(hasTls())));
        Collections.shuffle(endpoints);
        var connection = new MemberConnection.Settings(tls, "", Credentials.NONE, channel -> {});
        return new FailoverRouter.Options(endpoints, connection, false, FAILOVER_TIMEOUT);
    }
}
