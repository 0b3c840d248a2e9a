/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Everything a server is told at its start. An immutable value, one part for each concern; all parts are checked.
 *
 * @param member who this server is
 * @param cluster whom a new server starts with
 * @param peer where other members reach it
 * @param client where clients reach it
 * @param http what is served besides gRPC
 * @param raft the pace of the log
 * @param storage what is kept and how firmly
 * @param requests how large requests may be
 * @param log what is told, where and how
 * @param monitoring what is measured
 * @param sockets how ports are taken
 * @param features what is switched on and off by name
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
        Requests requests,
        Log log,
        Monitoring monitoring,
        Sockets sockets,
        FeatureGates features,
        Duration maxThrottleDelay) {

    /** What etcd takes for a quota of zero: 2 GiB. */
    public static final long DEFAULT_QUOTA_BYTES = 2L * 1024 * 1024 * 1024;

    /**
     * @param name the member's name, unique in its cluster
     * @param dataDir where its files are
     * @param walDir where the files of its log are instead; null if with the others
     */
    public record Member(
            String name, Path dataDir, @Nullable Path walDir) {}

    /**
     * @param initial the members of a new cluster, with the token
     * @param state whether the member starts the cluster or joins it; without meaning once it has data
     * @param discovery where else a new member may learn of the others
     * @param forceNew whether a member with data goes on alone, without those that it knew
     * @param changes what is allowed when members come and go
     * @param checks how often members compare themselves
     */
    public record Cluster(
            InitialCluster initial,
            ClusterState state,
            Discovery discovery,
            boolean forceNew,
            Changes changes,
            Checks checks) {}

    /**
     * @param strict whether changes that would endanger the quorum are refused
     * @param maxLearners most members that do not vote yet
     */
    public record Changes(boolean strict, long maxLearners) {}

    /**
     * @param corruption time between two comparisons of all data, zero for never
     * @param compactHash time between two comparisons of what compactions left
     * @param downgrade time between two looks whether the cluster goes back to an older version
     */
    public record Checks(Duration corruption, Duration compactHash, Duration downgrade) {}

    /** Whether the cluster is there already. */
    public enum ClusterState {
        NEW("new"),
        EXISTING("existing");

        private final String text;

        ClusterState(String text) {
            this.text = text;
        }

        /** As the flag spells it. */
        public String text() {
            return text;
        }
    }

    /**
     * @param listenUrls where to listen for members
     * @param advertiseUrls what other members are told to dial
     * @param tls what is spoken where a URL asks for TLS
     * @param links its own connections to other members
     */
    public record Peer(List<ServerUrl> listenUrls, List<ServerUrl> advertiseUrls, TlsConfig tls, Links links) {}

    /**
     * @param tls what it shows there, and whom it speaks with; {@code auto} tells that the others have made their
     *     certificates themselves
     * @param serverName whom the others' certificates are for; empty for the host of each URL
     * @param silence how long nothing may come
     */
    public record Links(TlsConfig tls, String serverName, Duration silence) {}

    /**
     * @param listenUrls where to listen for clients
     * @param advertiseUrls what clients are told to dial
     * @param grpc the terms of a connection
     * @param auth how clients show who they are
     * @param tls what is spoken where a URL asks for TLS
     */
    public record Client(
            List<ServerUrl> listenUrls, List<ServerUrl> advertiseUrls, Grpc grpc, Auth auth, TlsConfig tls) {}

    /**
     * @param listenUrls where to listen for HTTP alone; if there are any, the clients' other URLs serve gRPC alone
     * @param metricsUrls where to listen for those who ask for metrics and health alone
     * @param corsOrigins web origins that may ask, {@code *} for all
     * @param hosts names by which plaintext requests may call the server, {@code *} for all
     * @param gateway whether the API is served as JSON
     * @param debugPages whether pages are served that tell what clients do
     */
    public record Http(
            List<ServerUrl> listenUrls,
            List<ServerUrl> metricsUrls,
            List<String> corsOrigins,
            List<String> hosts,
            boolean gateway,
            boolean debugPages) {}

    /**
     * @param token kind and options of tokens, as given
     * @param simpleTokenTtl how long a simple token lives without use
     * @param bcryptCost strength of the hashes of passwords, 4 to 31
     */
    public record Auth(String token, Duration simpleTokenTtl, int bcryptCost) {}

    /**
     * @param keepaliveMinTime clients may not ping more often than this
     * @param keepaliveInterval idle time after which the server pings, zero for never
     * @param keepaliveTimeout how long the answer to a ping may take, zero for never pinging
     * @param maxConcurrentStreams calls at a time on one connection, unsigned 32 bits
     * @param maxUnreadBytes what may wait for clients that do not read, over all connections
     * @param reflection whether tools may ask which methods there are
     */
    public record Grpc(
            Duration keepaliveMinTime,
            Duration keepaliveInterval,
            Duration keepaliveTimeout,
            long maxConcurrentStreams,
            long maxUnreadBytes,
            boolean reflection) {}

    /**
     * @param heartbeatInterval how often a leader tells its followers that it is there
     * @param electionTimeout how long a follower waits for that before it calls an election
     * @param snapshotCount applied entries between snapshots of the log
     * @param snapshotCatchupEntries entries before a snapshot that are kept for members that are behind
     * @param initialElectionTickAdvance whether the first election comes early
     * @param preVote whether a member asks if it would win before it calls an election
     */
    public record Raft(
            Duration heartbeatInterval,
            Duration electionTimeout,
            long snapshotCount,
            long snapshotCatchupEntries,
            boolean initialElectionTickAdvance,
            boolean preVote) {}

    /**
     * @param quotaBackendBytes as given: zero for the default, negative for no quota
     * @param fsync whether a write is on disk before it is acknowledged; false risks data
     * @param compaction when history is given up
     * @param startDefragMegabytes what a defragmentation at the start must be able to free, zero for none
     * @param maxSnapshots as given; files that nothing needs are removed in any case
     * @param maxWals as given; likewise
     * @param scrubInterval between two background verifications of the store, zero for none
     */
    public record Storage(
            long quotaBackendBytes,
            boolean fsync,
            Compaction compaction,
            long startDefragMegabytes,
            long maxSnapshots,
            long maxWals,
            Duration scrubInterval) {

        /** The quota in bytes; {@link Long#MAX_VALUE} if there is none. */
        public long quotaBytes() {
            if (quotaBackendBytes < 0) {
                return Long.MAX_VALUE;
            }
            return quotaBackendBytes == 0 ? DEFAULT_QUOTA_BYTES : quotaBackendBytes;
        }
    }

    /**
     * @param mode what the retention counts
     * @param retention history that is kept, in nanoseconds or revisions; 0 for all, until a client compacts it
     * @param batchLimit records dropped between two pauses, 0 or less for the default
     * @param pause pause between steps, 0 or less for the default
     */
    public record Compaction(CompactionMode mode, long retention, long batchLimit, Duration pause) {}

    /** How history is given up without being asked. */
    public enum CompactionMode {
        PERIODIC("periodic"),
        REVISION("revision");

        private final String text;

        CompactionMode(String text) {
            this.text = text;
        }

        /** As the flag spells it. */
        public String text() {
            return text;
        }
    }

    /**
     * @param maxRequestBytes largest request
     * @param maxTxnOps most operations in a transaction
     * @param watchProgressNotifyInterval time without events after which watchers that asked for it get progress
     */
    public record Requests(int maxRequestBytes, int maxTxnOps, Duration watchProgressNotifyInterval) {

        /** What a gRPC message may have beyond the largest request: room for what wraps it. */
        static final int MESSAGE_OVERHEAD_BYTES = 512 * 1024;

        /** Largest gRPC message. */
        public int maxMessageBytes() {
            return maxRequestBytes + MESSAGE_OVERHEAD_BYTES;
        }
    }

    /**
     * @param level the least level that is written
     * @param format how a line looks
     * @param outputs {@code stderr}, {@code stdout}, {@code systemd/journal} or paths of files, each once
     * @param rotation when a new file is begun; null for never
     */
    public record Log(
            LogLevel level,
            LogFormat format,
            List<String> outputs,
            @Nullable Rotation rotation) {
        /** The output that is the journal of systemd. */
        public static final String JOURNAL = "systemd/journal";
    }

    /**
     * @param maxSize megabytes in a file, 0 for 100
     * @param maxAge days for which older files are kept, 0 for any number
     * @param maxBackups older files that are kept, 0 for any number
     * @param localTime whether the names of older files have the machine's time instead of UTC
     * @param compress whether older files are compressed
     */
    public record Rotation(int maxSize, int maxAge, int maxBackups, boolean localTime, boolean compress) {}

    /** How a log line looks. */
    public enum LogFormat {
        JSON,
        CONSOLE
    }

    /**
     * @param extensive whether the time that calls take is counted by method
     * @param slowApply a request that takes longer to be carried out is told in the log
     * @param slowRequest a call that takes longer is told in the log
     * @param tracing what is told of single requests
     */
    public record Monitoring(boolean extensive, Duration slowApply, Duration slowRequest, Tracing tracing) {}

    /**
     * @param enabled whether there is any
     * @param address host and port of the collector, which speaks OTLP over gRPC
     * @param serviceName what all members are called there
     * @param instanceId what this one is called there, empty for nothing
     * @param samplesPerMillion of a million requests that nobody traces yet, how many are
     */
    public record Tracing(
            boolean enabled, String address, String serviceName, String instanceId, int samplesPerMillion) {}

    /** @param reusePort whether several processes may listen on one port */
    public record Sockets(boolean reusePort) {}

    /** A configuration of flags given as name and value, without environment: for embedding and for tests. */
    public static ServerConfig of(Map<String, String> flags) throws ConfigException {
        return ConfigReader.read(FlagValues.of(flags));
    }
}
