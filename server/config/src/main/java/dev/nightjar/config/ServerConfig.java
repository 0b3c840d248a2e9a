/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The validated, immutable configuration of a server, created by {@link CommandLine#read} or {@link #of}. The help
 * texts in {@link Flags} describe the settings; the comments here cover only what differs from the flags.
 *
 * @param backup null without {@code --backup-url}
 * @param standby null without {@code --standby-of}
 * @param eventLoops the number of client event loops, at least 1
 * @param reusePort whether listeners set {@code SO_REUSEPORT}
 * @param maxThrottleDelay maximum delay between slices of deferrable work; zero disables throttling
 */
public record ServerConfig(
        Member member,
        Cluster cluster,
        Peer peer,
        Client client,
        Http http,
        Raft raft,
        Storage storage,
        @Nullable BackupConfig backup,
        @Nullable StandbyConfig standby,
        Requests requests,
        ResourceBudget budget,
        int eventLoops,
        Log log,
        Monitoring monitoring,
        boolean reusePort,
        FeatureGates features,
        Duration maxThrottleDelay) {

    /** The quota that applies when {@code --quota-backend-bytes} is 0, as in etcd. */
    public static final long DEFAULT_QUOTA_BYTES = 2L * 1024 * 1024 * 1024;

    /**
     * The largest {@code --max-read-replicas}. A member records the identities of 64 peers, which must include all
     * voters.
     */
    static final int MAX_READ_REPLICAS = 50;

    /** The largest {@code --event-loops}. Each takes three file descriptors at startup, whether or not it is used. */
    static final int MAX_EVENT_LOOPS = 1024;

    /** Builds a configuration from flag names (without dashes) and values. The environment is not consulted. */
    public static ServerConfig of(Map<String, String> flags) throws ConfigException {
        return new ConfigReader(FlagValues.of(flags)).read();
    }

    /** @param walDir a dedicated directory for the Raft log, or null to keep it in {@code dataDir} */
    public record Member(
            String name, Path dataDir, @Nullable Path walDir) {}

    /**
     * Cluster settings. {@code initial}, {@code state} and {@code discovery} select the cluster of an empty member.
     *
     * @param force {@code --force-new-cluster}: empty for false, {@code true}, or {@code at-INDEX}
     * @param setAside {@code --set-aside}, or an empty text
     */
    public record Cluster(
            InitialCluster initial,
            ClusterState state,
            Discovery discovery,
            String force,
            String setAside,
            Bump bump,
            boolean readReplica,
            Reconfig reconfig,
            Checks checks) {

        /** Returns whether this member joins and replaces its old entry by itself. */
        public boolean isAuto() {
            return state == ClusterState.AUTO;
        }
    }

    /**
     * {@code --bump-revision}.
     *
     * @param amount the number to add; null if the server chooses the revision
     * @param byClock whether the server takes it from the clock
     */
    public record Bump(@Nullable Long amount, boolean byClock) {

        /** Returns whether the operator asks for a bump, which a forced member must then make even if it loses nothing. */
        public boolean isPositive() {
            return amount != null && amount > 0;
        }
    }

    /** Restrictions on membership changes. */
    public record Reconfig(boolean strictCheck, long maxLearners, long maxReadReplicas) {}

    /**
     * Intervals of the periodic checks across members.
     *
     * @param corruptCheckInterval zero disables the full corruption check
     */
    public record Checks(
            Duration corruptCheckInterval, Duration compactHashCheckInterval, Duration downgradeCheckInterval) {}

    /** Whether a new member bootstraps a cluster or joins a running one. */
    public enum ClusterState {
        NEW,
        EXISTING,
        /** Decided from the state of the other members. */
        AUTO;

        /** Returns the flag value. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Peer traffic. {@code tls} applies to the listener. */
    public record Peer(List<ServerUrl> listenUrls, List<ServerUrl> advertiseUrls, TlsConfig tls, PeerClient outbound) {}

    /**
     * Outgoing peer connections.
     *
     * @param tls if {@code autoTls} is set, peers are expected to have self-signed certificates
     * @param serverName the name that peer certificates must be valid for, or empty for the host of each URL
     * @param readTimeout time without inbound data after which a connection is considered dead
     */
    public record PeerClient(TlsConfig tls, String serverName, Duration readTimeout) {}

    /** Client traffic. */
    public record Client(
            List<ServerUrl> listenUrls, List<ServerUrl> advertiseUrls, Grpc grpc, Auth auth, TlsConfig tls) {}

    /**
     * HTTP endpoints.
     *
     * @param listenUrls HTTP-only listeners; if there are any, the client listeners serve only gRPC
     * @param corsOrigins allowed foreign origins, or {@code *} alone
     * @param hostWhitelist allowed {@code Host} values for plaintext requests; if empty, only browsers are restricted
     * @param console whether the web console is served; false without the gateway, which it needs
     * @param debugEndpoints whether {@code /debug/pprof/} is served
     */
    public record Http(
            List<ServerUrl> listenUrls,
            List<ServerUrl> metricsUrls,
            List<String> corsOrigins,
            List<String> hostWhitelist,
            boolean gateway,
            boolean console,
            boolean debugEndpoints) {}

    /** @param token the unparsed value of {@code --auth-token} */
    public record Auth(
            String token,
            Duration simpleTokenTtl,
            int bcryptCost,
            @Nullable Path rootPasswordFile,
            boolean resetRootPassword) {}

    /** Client connection settings. Server pings are disabled if the keepalive interval or timeout is zero. */
    public record Grpc(
            Duration keepaliveMinTime,
            Duration keepaliveInterval,
            Duration keepaliveTimeout,
            long maxConcurrentStreams,
            long maxUnreadBytes,
            boolean reflection) {}

    /** Raft settings. The last three have no effect and are kept only for etcd's startup log line. */
    public record Raft(
            Duration heartbeatInterval,
            Duration electionTimeout,
            long snapshotCount,
            long snapshotCatchupEntries,
            boolean initialElectionTickAdvance,
            boolean preVote) {}

    /**
     * Store settings. {@code maxSnapshots} and {@code maxWals} are kept only for etcd's startup log line.
     *
     * @param quotaBackendBytes the flag value; see {@link #quotaBytes} for the effective quota
     * @param autoDisarm whether the member disarms {@code NOSPACE} once space has been freed
     * @param defragThresholdMegabytes reclaimable space that triggers a defragmentation at startup; zero disables it
     * @param scrubInterval zero disables scrubbing
     */
    public record Storage(
            long quotaBackendBytes,
            boolean autoDisarm,
            boolean fsync,
            Compaction compaction,
            long defragThresholdMegabytes,
            long maxSnapshots,
            long maxWals,
            Duration scrubInterval) {

        /** Returns the effective quota, or {@link Long#MAX_VALUE} if it is disabled. */
        public long quotaBytes() {
            if (quotaBackendBytes < 0) {
                return Long.MAX_VALUE;
            }
            return quotaBackendBytes == 0 ? DEFAULT_QUOTA_BYTES : quotaBackendBytes;
        }
    }

    /**
     * Compaction settings. A batch limit or sleep interval that is not positive selects the default.
     *
     * @param retention nanoseconds or revisions, depending on {@code mode}; 0 disables automatic compaction
     */
    public record Compaction(CompactionMode mode, long retention, long batchLimit, Duration sleepInterval) {}

    /** Whether automatic compaction retains a time span or a number of revisions. */
    public enum CompactionMode {
        PERIODIC,
        REVISION;

        /** Returns the flag value. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Request limits and the interval of watch progress notifications. */
    public record Requests(int maxRequestBytes, int maxTxnOps, Duration watchProgressNotifyInterval) {

        /** etcd's {@code grpcOverheadBytes}. */
        static final int MESSAGE_OVERHEAD_BYTES = 512 * 1024;

        /** Returns the maximum size of a gRPC message. */
        public int maxMessageBytes() {
            return maxRequestBytes + MESSAGE_OVERHEAD_BYTES;
        }
    }

    /**
     * Logging settings, which the launcher applies.
     *
     * @param outputs distinct targets: {@code stderr}, {@code stdout}, {@link #JOURNAL} or file paths
     * @param rotation null if rotation is disabled
     * @param auditFile null if there is no audit log
     */
    public record Log(
            LogLevel level,
            LogFormat format,
            List<String> outputs,
            @Nullable Rotation rotation,
            @Nullable Path auditFile) {
        public static final String JOURNAL = "systemd/journal";

        /** Creates settings without an audit log. */
        public Log(LogLevel level, LogFormat format, List<String> outputs, @Nullable Rotation rotation) {
            this(level, format, outputs, rotation, null);
        }
    }

    /**
     * Log file rotation.
     *
     * @param maxSize file size in megabytes; 0 means 100
     * @param maxAge days to retain rotated files; 0 means unlimited
     * @param maxBackups number of rotated files to retain; 0 means unlimited
     * @param localTime whether file names use local time instead of UTC
     */
    public record Rotation(int maxSize, int maxAge, int maxBackups, boolean localTime, boolean compress) {}

    /** The encoding of log lines. */
    public enum LogFormat {
        JSON,
        CONSOLE,
        /** Lines for a person. The default, which the launcher replaces with JSON unless the log goes to a terminal. */
        TERMINAL
    }

    /**
     * Metrics, tracing and the latency thresholds for warnings.
     *
     * @param extensiveMetrics whether gRPC latency histograms are exported
     */
    public record Monitoring(
            boolean extensiveMetrics, Duration slowApplyThreshold, Duration slowRequestThreshold, Tracing tracing) {}

    /**
     * OpenTelemetry settings.
     *
     * @param address the collector's {@code host:port}
     * @param instanceId empty to omit the attribute
     */
    public record Tracing(
            boolean enabled, String address, String serviceName, String instanceId, int samplesPerMillion) {}
}
