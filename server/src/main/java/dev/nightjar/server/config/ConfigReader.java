/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Turns flag values into a configuration and checks what one concern alone cannot show. Stateless. */
final class ConfigReader {
    /** Larger requests hold up all others behind them. */
    static final int RECOMMENDED_REQUEST_BYTES = 10 * 1024 * 1024;

    /** What is still taken, with what etcd says to it. */
    private static final Map<Flag<?>, String> DEPRECATED = Map.of(
            RaftFlags.MAX_SNAPSHOTS,
            "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
            ProcessFlags.V2_DEPRECATION,
            "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring"
                    + " user input.");

    private static final Pattern ADDRESS =
            Pattern.compile("(?:\\d{1,3}\\.){3}\\d{1,3}|[0-9a-fA-F:.]*:[0-9a-fA-F:.]*(?:%.+)?");

    private ConfigReader() {}

    static ServerConfig read(FlagValues flags) throws ConfigException {
        ServerConfig.Log log = LogFlags.read(flags);
        ServerConfig.Peer peer = new ServerConfig.Peer(
                flags.get(MemberFlags.LISTEN_PEER_URLS),
                flags.get(ClusterFlags.INITIAL_ADVERTISE_PEER_URLS),
                TlsFlags.peer(flags),
                TlsFlags.links(flags));
        ServerConfig.Client client = new ServerConfig.Client(
                flags.get(MemberFlags.LISTEN_CLIENT_URLS),
                flags.get(ClusterFlags.ADVERTISE_CLIENT_URLS),
                RequestFlags.grpc(flags),
                AuthFlags.read(flags),
                TlsFlags.client(flags));
        ServerConfig.Http http = HttpFlags.read(flags, log.level() == LogLevel.DEBUG);
        checkBind(peer.listenUrls());
        checkBind(client.listenUrls());
        checkBind(http.listenUrls());
        checkBind(http.metricsUrls());
        checkAdvertised(peer.advertiseUrls(), "--initial-advertise-peer-urls", "\"host:port\"");
        checkAdvertised(
                client.advertiseUrls(),
                "--advertise-client-urls",
                "in the format \"host:port\", \"unix:/path/to/socket\" or \"unixs:/path/to/socket\"");
        if (flags.isSet(MemberFlags.LISTEN_CLIENT_URLS) && !flags.isSet(ClusterFlags.ADVERTISE_CLIENT_URLS)) {
            throw new ConfigException(
                    "--advertise-client-urls is required when --listen-client-urls is set explicitly");
        }
        return new ServerConfig(
                MemberFlags.read(flags),
                ClusterFlags.read(flags),
                peer,
                client,
                http,
                RaftFlags.read(flags),
                StorageFlags.read(flags),
                RequestFlags.read(flags),
                log,
                MonitoringFlags.read(flags),
                MemberFlags.sockets(flags),
                gates(flags),
                RequestFlags.maxThrottleDelay(flags));
    }

    private static FeatureGates gates(FlagValues flags) throws ConfigException {
        FeatureGates gates = flags.get(ProcessFlags.FEATURE_GATES);
        if (gates.isOn(FeatureGates.LEASE_CHECKPOINT_PERSIST) && !gates.isOn(FeatureGates.LEASE_CHECKPOINT)) {
            throw new ConfigException(
                    "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint");
        }
        return gates;
    }

    /** What is allowed, but perhaps not meant. */
    static List<StartRequest.Notice> remarks(FlagValues flags, ServerConfig config) {
        List<StartRequest.Notice> remarks = new ArrayList<>();
        DEPRECATED.forEach((flag, message) -> {
            if (flags.isSet(flag)) {
                remarks.add(new StartRequest.Notice(LogLevel.WARN, message, Map.of()));
            }
        });
        if (flags.get(MemberFlags.DATA_DIR).isEmpty()) {
            String directory = config.member().dataDir().toString();
            remarks.add(warning("'data-dir' was empty; using default", "data-dir", directory));
        }
        if (config.requests().maxRequestBytes() > RECOMMENDED_REQUEST_BYTES) {
            String bytes = Integer.toString(config.requests().maxRequestBytes());
            remarks.add(warning("exceeded recommended request limit", "max-request-bytes", bytes));
        }
        long cost = flags.get(AuthFlags.BCRYPT_COST);
        if (cost != config.client().auth().bcryptCost()) {
            remarks.add(warning(
                    "use default bcrypt cost instead of the invalid given cost", "given-cost", Long.toString(cost)));
        }
        if (flags.get(StorageFlags.MEMORY_MLOCK)) {
            remarks.add(warning("a setting has no effect", "setting", "memory-mlock"));
        }
        remarks.addAll(TlsFlags.remarks(config));
        return remarks;
    }

    private static StartRequest.Notice warning(String message, String key, String value) {
        return new StartRequest.Notice(LogLevel.WARN, message, Map.of(key, value));
    }

    /** A name may stand for an address of another machine, so only addresses and localhost can be listened on. */
    private static void checkBind(List<ServerUrl> urls) throws ConfigException {
        for (ServerUrl url : urls) {
            boolean bindable = url.host().equals("localhost")
                    || ADDRESS.matcher(url.host()).matches();
            if (!url.scheme().local() && !bindable) {
                throw new ConfigException("expected IP in URL for binding (" + url + ")");
            }
        }
    }

    private static void checkAdvertised(List<ServerUrl> urls, String flag, String form) throws ConfigException {
        for (ServerUrl url : urls) {
            if (!url.scheme().local() && url.host().isEmpty()) {
                throw new ConfigException(flag + " \"" + ServerUrl.join(urls) + "\" must be " + form
                        + " (unexpected empty host (" + url + "))");
            }
        }
    }
}
