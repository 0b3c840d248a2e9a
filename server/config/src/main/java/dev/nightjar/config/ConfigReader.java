/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import dev.nightjar.base.GoDuration;
import dev.nightjar.config.ServerConfig.CompactionMode;
import dev.nightjar.config.StartRequest.Notice;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Validates flag values and builds a {@link ServerConfig} from them. Where etcd has the same check, the error text is
 * etcd's.
 */
final class ConfigReader {

    /** Larger requests delay all requests queued behind them. */
    private static final int RECOMMENDED_MAX_REQUEST_BYTES = 10 * 1024 * 1024;

    private static final long MAX_ELECTION_MILLIS = 50_000;
    private static final Duration MIN_PEER_READ_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration DEFAULT_PROGRESS_INTERVAL = Duration.ofMinutes(10);
    private static final Duration MIN_PROGRESS_INTERVAL = Duration.ofMillis(100);
    private static final Duration DEFAULT_SLOW_REQUEST = Duration.ofMillis(300);
    private static final long DEFAULT_TOKEN_TTL_SECONDS = 300;
    private static final int MIN_BCRYPT_COST = 4;
    private static final int MAX_BCRYPT_COST = 31;
    private static final int DEFAULT_BCRYPT_COST = 10;
    private static final int MAX_SAMPLING_RATE = 1_000_000;

    private static final Pattern IP_ADDRESS =
            Pattern.compile("(?:\\d{1,3}\\.){3}\\d{1,3}|[0-9a-fA-F:.]*:[0-9a-fA-F:.]*(?:%.+)?");
    private static final Pattern HOST_AND_PORT = Pattern.compile("(?:[\\w.-]+|\\[[\\p{XDigit}:.]+])?:\\d{1,5}");
    private static final Pattern INTEGER = Pattern.compile("[+-]?\\d+");

    private final FlagValues flags;

    ConfigReader(FlagValues flags) {
        this.flags = flags;
    }

    ServerConfig read() throws ConfigException {
        ServerConfig.Log log = log();
        TlsConfigReader tls = new TlsConfigReader(flags);
        ServerConfig.Peer peer = peer(tls);
        ServerConfig.Client client = new ServerConfig.Client(
                flags.get(Flags.LISTEN_CLIENT_URLS),
                flags.get(Flags.ADVERTISE_CLIENT_URLS),
                grpc(),
                auth(),
                tls.client());
        ServerConfig.Http http = http(log.level());
        checkBindable(peer.listenUrls());
        checkBindable(client.listenUrls());
        checkBindable(http.listenUrls());
        checkBindable(http.metricsUrls());
        checkAdvertised(peer.advertiseUrls(), "--initial-advertise-peer-urls", "\"host:port\"");
        checkAdvertised(
                client.advertiseUrls(),
                "--advertise-client-urls",
                "in the format \"host:port\", \"unix:/path/to/socket\" or \"unixs:/path/to/socket\"");
        if (flags.isSet(Flags.LISTEN_CLIENT_URLS) && !flags.isSet(Flags.ADVERTISE_CLIENT_URLS)) {
            throw new ConfigException(
                    "--advertise-client-urls is required when --listen-client-urls is set explicitly");
        }
        ServerConfig.Member member = member();
        ServerConfig.Cluster cluster = cluster();
        ResourceBudget budget = budget();
        return new ServerConfig(
                member,
                cluster,
                peer,
                client,
                http,
                raft(),
                storage(),
                backup(member, cluster),
                StandbyConfigReader.read(flags),
                requests(),
                budget,
                eventLoops(budget),
                log,
                monitoring(),
                flags.get(Flags.SOCKET_REUSE_PORT),
                featureGates(),
                maxThrottleDelay());
    }

    /** Returns warnings about settings that are valid but deprecated, ignored or inadvisable. */
    List<Notice> warnings(ServerConfig config) {
        List<Notice> warnings = new ArrayList<>();
        if (flags.isSet(Flags.MAX_SNAPSHOTS)) {
            warnings.add(Notice.warning("--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."));
        }
        if (flags.isSet(Flags.V2_DEPRECATION)) {
            warnings.add(Notice.warning("--v2-deprecation is deprecated and scheduled for removal in v3.8. The default"
                    + " value is enforced, ignoring user input."));
        }
        if (flags.get(Flags.DATA_DIR).isEmpty()) {
            Path dataDir = config.member().dataDir();
            warnings.add(Notice.warning("'data-dir' was empty; using default", "data-dir", dataDir));
        }
        int maxRequestBytes = config.requests().maxRequestBytes();
        if (maxRequestBytes > RECOMMENDED_MAX_REQUEST_BYTES) {
            warnings.add(Notice.warning("exceeded recommended request limit", "max-request-bytes", maxRequestBytes));
        }
        long cost = flags.get(Flags.BCRYPT_COST);
        if (cost != config.client().auth().bcryptCost()) {
            warnings.add(
                    Notice.warning("use default bcrypt cost instead of the invalid given cost", "given-cost", cost));
        }
        if (flags.get(Flags.MEMORY_MLOCK)) {
            warnings.add(Notice.warning("ignoring unsupported setting", "setting", "memory-mlock"));
        }
        warnings.addAll(TlsConfigReader.warnings(config.client()));
        return warnings;
    }

    private ResourceBudget budget() throws ConfigException {
        try {
            return ResourceBudget.of(flags.get(Flags.MEMORY_BUDGET_BYTES));
        } catch (IllegalArgumentException e) {
            throw new ConfigException(String.valueOf(e.getMessage()));
        }
    }

    private int eventLoops(ResourceBudget budget) throws ConfigException {
        long count = flags.get(Flags.EVENT_LOOPS);
        if (count > ServerConfig.MAX_EVENT_LOOPS) {
            throw new ConfigException(
                    "--event-loops must be at most " + ServerConfig.MAX_EVENT_LOOPS + " (set to " + count + ")");
        }
        return count == 0 ? budget.eventLoops(Runtime.getRuntime().availableProcessors()) : (int) count;
    }

    static Path dataDir(FlagValues flags) {
        String dataDir = flags.get(Flags.DATA_DIR);
        return Path.of(dataDir.isEmpty() ? flags.get(Flags.NAME) + ".etcd" : dataDir);
    }

    private ServerConfig.Member member() {
        String walDir = flags.get(Flags.WAL_DIR);
        return new ServerConfig.Member(
                flags.get(Flags.NAME), dataDir(flags), walDir.isEmpty() ? null : Path.of(walDir));
    }

    private ServerConfig.Cluster cluster() throws ConfigException {
        Duration compactHashInterval = flags.get(Flags.COMPACT_HASH_CHECK_TIME);
        if (!compactHashInterval.isPositive()) {
            throw new ConfigException(
                    "--compact-hash-check-time must be >0 (set to " + GoDuration.format(compactHashInterval) + ")");
        }
        if (flags.get(Flags.READ_REPLICA) && !flags.get(Flags.FORCE_NEW_CLUSTER).isEmpty()) {
            throw new ConfigException(
                    "--force-new-cluster makes this member the only voter, so it cannot be combined with"
                            + " --read-replica");
        }
        long maxReplicas = flags.get(Flags.MAX_READ_REPLICAS);
        if (maxReplicas < 0 || maxReplicas > ServerConfig.MAX_READ_REPLICAS) {
            throw new ConfigException("--max-read-replicas must be from 0 to " + ServerConfig.MAX_READ_REPLICAS
                    + " (set to " + maxReplicas + ")");
        }
        var state = ServerConfig.ClusterState.valueOf(
                flags.get(Flags.INITIAL_CLUSTER_STATE).toUpperCase(Locale.ROOT));
        if (state == ServerConfig.ClusterState.AUTO && discovery().isConfigured()) {
            throw new ConfigException("--initial-cluster-state=auto needs --initial-cluster instead of discovery");
        }
        return new ServerConfig.Cluster(
                initialCluster(),
                state,
                discovery(),
                flags.get(Flags.FORCE_NEW_CLUSTER),
                setAside(),
                bump(),
                flags.get(Flags.READ_REPLICA),
                new ServerConfig.Reconfig(
                        flags.get(Flags.STRICT_RECONFIG_CHECK), flags.get(Flags.MAX_LEARNERS), maxReplicas),
                new ServerConfig.Checks(
                        flags.get(Flags.CORRUPT_CHECK_TIME),
                        compactHashInterval,
                        flags.get(Flags.DOWNGRADE_CHECK_TIME)));
    }

    private String setAside() throws ConfigException {
        String text = flags.get(Flags.SET_ASIDE);
        if (!text.matches("(([0-9a-f]{16}-){2}[0-9]{1,18})?")) {
            throw new ConfigException(
                    "--set-aside must be the value that an outdated member has logged (set to \"" + text + "\")");
        }
        return text;
    }

    private ServerConfig.Bump bump() throws ConfigException {
        String text = flags.get(Flags.BUMP_REVISION);
        if (text.isEmpty() || text.equals("clock")) {
            return new ServerConfig.Bump(null, !text.isEmpty());
        } else if (!text.matches("[0-9]{1,13}")) {
            throw new ConfigException(
                    "--bump-revision must be a number of up to 13 digits, or clock (set to \"" + text + "\")");
        }
        return new ServerConfig.Bump(Long.valueOf(text), false);
    }

    private InitialCluster initialCluster() throws ConfigException {
        String members = flags.get(Flags.INITIAL_CLUSTER);
        String token = flags.get(Flags.INITIAL_CLUSTER_TOKEN);
        // A standby with the same flags as its source would otherwise get the same cluster and member IDs. Automatic
        // bootstrap uses random IDs.
        if (!flags.get(Flags.STANDBY_OF).isEmpty()
                && !flags.get(Flags.INITIAL_CLUSTER_STATE).equals("auto")) {
            token += "-standby";
        }
        if (members.isEmpty()) {
            return InitialCluster.single(flags.get(Flags.NAME), flags.get(Flags.INITIAL_ADVERTISE_PEER_URLS), token);
        }
        try {
            return InitialCluster.parse(members, token);
        } catch (ConfigException e) {
            throw new ConfigException("error setting up initial cluster: " + e.getMessage());
        }
    }

    private Discovery discovery() throws ConfigException {
        String fallback = flags.get(Flags.DISCOVERY_FALLBACK);
        if (!fallback.equals("exit")) {
            throw new ConfigException(
                    "v2 proxy is deprecated, and --discovery-fallback can't be configured as \"" + fallback + "\"");
        }
        String token = flags.get(Flags.DISCOVERY_TOKEN);
        List<String> endpoints = flags.get(Flags.DISCOVERY_ENDPOINTS);
        String srv = flags.get(Flags.DISCOVERY_SRV);
        boolean hasStaticMembers = !flags.get(Flags.INITIAL_CLUSTER).isEmpty();
        boolean hasEndpoints = !endpoints.isEmpty();
        boolean hasSrv = !srv.isEmpty();
        if (hasStaticMembers ? hasEndpoints || hasSrv : hasEndpoints && hasSrv) {
            throw new ConfigException("multiple discovery or bootstrap flags are set. Choose one of"
                    + " \"initial-cluster\", \"discovery-endpoints\" or \"discovery-srv\"");
        }
        if (token.isEmpty() == hasEndpoints) {
            throw new ConfigException("both --discovery-token and --discovery-endpoints must be set");
        }
        if (endpoints.stream().anyMatch(String::isBlank)) {
            throw new ConfigException("--discovery-endpoints must not contain empty endpoints");
        }
        if (endpoints.stream().anyMatch(endpoint -> endpoint.contains("@"))) {
            throw new ConfigException("--discovery-endpoints must not contain credentials; use --discovery-user");
        }
        TlsConfigReader.requireTls(
                flags,
                Flags.DISCOVERY_ENDPOINTS,
                List.of(Flags.DISCOVERY_CACERT, Flags.DISCOVERY_CERT, Flags.DISCOVERY_INSECURE_TRANSPORT));
        return new Discovery(
                token,
                endpoints,
                srv,
                flags.get(Flags.DISCOVERY_SRV_NAME),
                new Discovery.Timeouts(
                        flags.get(Flags.DISCOVERY_DIAL_TIMEOUT),
                        flags.get(Flags.DISCOVERY_REQUEST_TIMEOUT),
                        flags.get(Flags.DISCOVERY_KEEPALIVE_TIME),
                        flags.get(Flags.DISCOVERY_KEEPALIVE_TIMEOUT)),
                new Discovery.Security(
                        flags.get(Flags.DISCOVERY_INSECURE_TRANSPORT),
                        flags.get(Flags.DISCOVERY_INSECURE_SKIP_TLS_VERIFY),
                        flags.get(Flags.DISCOVERY_CERT),
                        flags.get(Flags.DISCOVERY_KEY),
                        flags.get(Flags.DISCOVERY_CACERT),
                        flags.get(Flags.DISCOVERY_USER),
                        flags.get(Flags.DISCOVERY_PASSWORD)));
    }

    private ServerConfig.Peer peer(TlsConfigReader tls) throws ConfigException {
        TlsConfig listenerTls = tls.peer();
        // Under a public CA a certificate for the host proves nothing, so one for the discovery domain is required.
        String serverName = flags.get(Flags.PEER_TRUSTED_CA_FILE).isEmpty() ? flags.get(Flags.DISCOVERY_SRV) : "";
        Duration readTimeout = atLeast(flags.get(Flags.RAFT_READ_TIMEOUT), MIN_PEER_READ_TIMEOUT);
        return new ServerConfig.Peer(
                flags.get(Flags.LISTEN_PEER_URLS),
                flags.get(Flags.INITIAL_ADVERTISE_PEER_URLS),
                listenerTls,
                new ServerConfig.PeerClient(tls.outboundPeer(listenerTls), serverName, readTimeout));
    }

    private ServerConfig.Grpc grpc() {
        return new ServerConfig.Grpc(
                flags.get(Flags.GRPC_KEEPALIVE_MIN_TIME),
                flags.get(Flags.GRPC_KEEPALIVE_INTERVAL),
                flags.get(Flags.GRPC_KEEPALIVE_TIMEOUT),
                flags.get(Flags.MAX_CONCURRENT_STREAMS),
                flags.get(Flags.MAX_UNREAD_BYTES),
                flags.get(Flags.ENABLE_GRPC_REFLECTION));
    }

    private ServerConfig.Auth auth() throws ConfigException {
        long ttlSeconds = flags.get(Flags.AUTH_TOKEN_TTL);
        long cost = flags.get(Flags.BCRYPT_COST);
        String passwordFile = flags.get(Flags.ROOT_PASSWORD_FILE);
        if (flags.get(Flags.RESET_ROOT_PASSWORD) && passwordFile.isEmpty()) {
            throw new ConfigException("--reset-root-password requires --root-password-file");
        }
        return new ServerConfig.Auth(
                flags.get(Flags.AUTH_TOKEN),
                Duration.ofNanos(TimeUnit.SECONDS.toNanos(ttlSeconds == 0 ? DEFAULT_TOKEN_TTL_SECONDS : ttlSeconds)),
                cost < MIN_BCRYPT_COST || cost > MAX_BCRYPT_COST ? DEFAULT_BCRYPT_COST : (int) cost,
                passwordFile.isEmpty() ? null : Path.of(passwordFile),
                flags.get(Flags.RESET_ROOT_PASSWORD));
    }

    private ServerConfig.Http http(LogLevel logLevel) {
        return new ServerConfig.Http(
                flags.get(Flags.LISTEN_CLIENT_HTTP_URLS),
                flags.get(Flags.LISTEN_METRICS_URLS),
                flags.get(Flags.CORS),
                flags.get(Flags.HOST_WHITELIST),
                flags.get(Flags.ENABLE_GRPC_GATEWAY),
                flags.get(Flags.ENABLE_CONSOLE) && flags.get(Flags.ENABLE_GRPC_GATEWAY),
                flags.get(Flags.ENABLE_PPROF) || logLevel == LogLevel.DEBUG);
    }

    /** As in etcd, listen URLs need an IP address or {@code localhost}: other names may resolve to another machine. */
    private static void checkBindable(List<ServerUrl> urls) throws ConfigException {
        for (ServerUrl url : urls) {
            String host = url.host();
            if (!url.scheme().isUnixSocket()
                    && !host.equals("localhost")
                    && !IP_ADDRESS.matcher(host).matches()) {
                throw new ConfigException("expected IP in URL for binding (" + url + ")");
            }
        }
    }

    private static void checkAdvertised(List<ServerUrl> urls, String flag, String form) throws ConfigException {
        for (ServerUrl url : urls) {
            if (!url.scheme().isUnixSocket() && url.host().isEmpty()) {
                throw new ConfigException(flag + " \"" + ServerUrl.join(urls) + "\" must be " + form
                        + " (unexpected empty host (" + url + "))");
            }
        }
    }

    private ServerConfig.Raft raft() throws ConfigException {
        long heartbeatMillis = flags.get(Flags.HEARTBEAT_INTERVAL);
        long electionMillis = flags.get(Flags.ELECTION_TIMEOUT);
        if (heartbeatMillis == 0) {
            throw new ConfigException("--heartbeat-interval must be >0 (set to 0ms)");
        }
        if (electionMillis == 0) {
            throw new ConfigException("--election-timeout must be >0 (set to 0ms)");
        }
        if (heartbeatMillis > electionMillis / 5) {
            throw new ConfigException("--election-timeout[" + electionMillis
                    + "ms] should be at least as 5 times as --heartbeat-interval[" + heartbeatMillis + "ms]");
        }
        if (electionMillis > MAX_ELECTION_MILLIS) {
            throw new ConfigException("--election-timeout[" + electionMillis
                    + "ms] is too long, and should be set less than " + MAX_ELECTION_MILLIS + "ms");
        }
        return new ServerConfig.Raft(
                Duration.ofMillis(heartbeatMillis),
                Duration.ofMillis(electionMillis),
                flags.get(Flags.SNAPSHOT_COUNT),
                flags.get(Flags.SNAPSHOT_CATCHUP_ENTRIES),
                flags.get(Flags.INITIAL_ELECTION_TICK_ADVANCE),
                flags.get(Flags.PRE_VOTE));
    }

    private ServerConfig.Storage storage() throws ConfigException {
        CompactionMode mode = compactionMode(flags.get(Flags.AUTO_COMPACTION_MODE));
        ServerConfig.Compaction compaction = new ServerConfig.Compaction(
                mode,
                retention(mode, flags.get(Flags.AUTO_COMPACTION_RETENTION)),
                flags.get(Flags.COMPACTION_BATCH_LIMIT),
                flags.get(Flags.COMPACTION_SLEEP_INTERVAL));
        return new ServerConfig.Storage(
                flags.get(Flags.QUOTA_BACKEND_BYTES),
                flags.get(Flags.AUTO_DISARM_NOSPACE),
                !flags.get(Flags.UNSAFE_NO_FSYNC),
                compaction,
                flags.get(Flags.BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES),
                flags.get(Flags.MAX_SNAPSHOTS),
                flags.get(Flags.MAX_WALS),
                flags.get(Flags.SCRUB_INTERVAL));
    }

    private @Nullable BackupConfig backup(ServerConfig.Member member, ServerConfig.Cluster cluster)
            throws ConfigException {
        if (!flags.get(Flags.BACKUP_URL).isEmpty()) {
            return new BackupConfigReader(flags).read(member, cluster);
        }
        for (Flag<?> flag : Flags.ALL) {
            if (flag.section() == Flag.Section.BACKUP && flags.isSet(flag) && !"".equals(flags.get(flag))) {
                throw new ConfigException("--" + flag.name() + " requires --backup-url");
            }
        }
        return null;
    }

    private static CompactionMode compactionMode(String text) throws ConfigException {
        return switch (text) {
            case "periodic" -> CompactionMode.PERIODIC;
            case "revision" -> CompactionMode.REVISION;
            case "" -> throw new ConfigException("undefined auto-compaction-mode");
            default -> throw new ConfigException("unknown auto-compaction-mode \"" + text + "\"");
        };
    }

    /**
     * Returns the retention in nanoseconds (periodic mode) or revisions. A bare integer counts hours or revisions. As
     * in etcd, a duration in revision mode counts one revision per nanosecond.
     */
    private static long retention(CompactionMode mode, String text) throws ConfigException {
        if (text.isEmpty()) {
            return 0;
        }
        if (INTEGER.matcher(text).matches()) {
            BigInteger count = new BigInteger(text);
            if (count.signum() >= 0 && count.bitLength() < Long.SIZE) {
                long unit = mode == CompactionMode.PERIODIC ? TimeUnit.HOURS.toNanos(1) : 1;
                if (count.longValue() > Long.MAX_VALUE / unit) {
                    throw new ConfigException("--auto-compaction-retention is too long (set to " + text + ")");
                }
                return count.longValue() * unit;
            }
        }
        long nanos;
        try {
            nanos = (mode == CompactionMode.PERIODIC ? GoDuration.parseWithDays(text) : GoDuration.parse(text))
                    .toNanos();
        } catch (IllegalArgumentException e) {
            throw new ConfigException("error parsing CompactionRetention: " + e.getMessage());
        }
        if (nanos < 0) {
            throw new ConfigException("--auto-compaction-retention must not be negative (set to " + text + ")");
        }
        return nanos;
    }

    private ServerConfig.Requests requests() {
        Duration progressInterval = flags.get(Flags.WATCH_PROGRESS_NOTIFY_INTERVAL);
        return new ServerConfig.Requests(
                intAtMost(Flags.MAX_REQUEST_BYTES, Integer.MAX_VALUE - ServerConfig.Requests.MESSAGE_OVERHEAD_BYTES),
                intAtMost(Flags.MAX_TXN_OPS, Integer.MAX_VALUE),
                progressInterval.isPositive()
                        ? atLeast(progressInterval, MIN_PROGRESS_INTERVAL)
                        : DEFAULT_PROGRESS_INTERVAL);
    }

    /** Larger limits are accepted, but no request can reach them. */
    private int intAtMost(Flag<Long> flag, int max) {
        return (int) Math.min(flags.get(flag), max);
    }

    private static Duration atLeast(Duration value, Duration min) {
        return value.compareTo(min) < 0 ? min : value;
    }

    private ServerConfig.Log log() throws ConfigException {
        String logger = flags.get(Flags.LOGGER);
        if (logger.equals("capnslog")) {
            throw new ConfigException("--logger=capnslog is removed in v3.5");
        }
        if (!logger.equals("zap")) {
            throw new ConfigException("unknown logger option \"" + logger + "\"");
        }
        List<String> outputs = logOutputs(flags.get(Flags.LOG_OUTPUTS));
        ServerConfig.Rotation rotation = flags.get(Flags.ENABLE_LOG_ROTATION) ? logRotation(outputs) : null;
        return new ServerConfig.Log(
                LogLevel.parse(flags.get(Flags.LOG_LEVEL)),
                flags.isSet(Flags.LOG_FORMAT)
                        ? logFormat(flags.get(Flags.LOG_FORMAT))
                        : ServerConfig.LogFormat.TERMINAL,
                outputs,
                rotation,
                auditFile(outputs));
    }

    private @Nullable Path auditFile(List<String> outputs) throws ConfigException {
        String name = flags.get(Flags.AUDIT_LOG);
        if (name.isEmpty()) {
            return null;
        }
        Path file = Path.of(name).toAbsolutePath().normalize();
        if (outputs.stream()
                .anyMatch(output -> Path.of(output).toAbsolutePath().normalize().equals(file))) {
            throw new ConfigException("--audit-log must be a file that is not in --log-outputs");
        }
        return Path.of(name);
    }

    private static ServerConfig.LogFormat logFormat(String text) throws ConfigException {
        return switch (text) {
            case "json", "" -> ServerConfig.LogFormat.JSON;
            case "console" -> ServerConfig.LogFormat.CONSOLE;
            default -> throw new ConfigException("unknown log format: " + text + ", supported values json, console");
        };
    }

    private static List<String> logOutputs(List<String> values) throws ConfigException {
        if (values.contains("")) {
            throw new ConfigException(
                    "unknown log output: \"\", supported values default, stderr, stdout, systemd/journal, file paths");
        }
        List<String> outputs = values.stream()
                .map(value -> value.equals("default") ? "stderr" : value)
                .distinct()
                .toList();
        if (outputs.size() > 1 && outputs.contains(ServerConfig.Log.JOURNAL)) {
            throw new ConfigException(
                    "running with systemd/journal but other '--log-outputs' values (" + formatGoStrings(values)
                            + ") are configured with 'default'; override 'default' value with something else");
        }
        return outputs.isEmpty() ? List.of("stderr") : outputs;
    }

    /** Formats a non-empty list like Go's {@code %q}, as etcd's error texts do. */
    static String formatGoStrings(List<String> values) {
        return "[\"" + String.join("\" \"", values) + "\"]";
    }

    private ServerConfig.Rotation logRotation(List<String> outputs) throws ConfigException {
        long files = outputs.stream()
                .filter(output -> !output.equals("stderr") && !output.equals("stdout"))
                .count();
        if (files > 1 || (files == 0 && flags.get(Flags.AUDIT_LOG).isEmpty())) {
            throw new ConfigException(
                    "--log-outputs requires a single file path when --log-rotate-config-json is defined");
        }
        YamlMapping json;
        try {
            json = YamlMapping.parse(flags.get(Flags.LOG_ROTATION_CONFIG_JSON).getBytes(StandardCharsets.UTF_8));
        } catch (ConfigException e) {
            throw new ConfigException("improperly formatted log rotation config: " + e.getMessage());
        }
        return new ServerConfig.Rotation(
                rotationLimit(json, "maxsize"),
                rotationLimit(json, "maxage"),
                rotationLimit(json, "maxbackups"),
                rotationField(json, "localtime", FlagType.BOOL, "false"),
                rotationField(json, "compress", FlagType.BOOL, "false"));
    }

    private static int rotationLimit(YamlMapping json, String name) throws ConfigException {
        return Math.clamp(rotationField(json, name, FlagType.UINT, "0"), 0, Integer.MAX_VALUE);
    }

    private static <T> T rotationField(YamlMapping json, String name, FlagType<T> type, String defaultText)
            throws ConfigException {
        String value = json.scalar(name);
        try {
            return type.parse(value == null ? defaultText : value);
        } catch (ConfigException e) {
            throw new ConfigException("invalid log rotation config: " + name + " is " + value);
        }
    }

    private ServerConfig.Monitoring monitoring() throws ConfigException {
        Duration slowRequest = flags.get(Flags.WARNING_UNARY_REQUEST_DURATION);
        return new ServerConfig.Monitoring(
                flags.get(Flags.METRICS).equals("extensive"),
                flags.get(Flags.WARNING_APPLY_DURATION),
                slowRequest.isZero() ? DEFAULT_SLOW_REQUEST : slowRequest,
                tracing());
    }

    private ServerConfig.Tracing tracing() throws ConfigException {
        boolean enabled = flags.get(Flags.ENABLE_DISTRIBUTED_TRACING);
        long rate = flags.get(Flags.DISTRIBUTED_TRACING_SAMPLING_RATE);
        if (enabled && (rate < 0 || rate > MAX_SAMPLING_RATE)) {
            // The misspelling is etcd's.
            throw new ConfigException("distributed tracing configurition is not valid: (tracing sampling rate must be "
                    + (rate < 0 ? "positive" : "less than " + MAX_SAMPLING_RATE) + ")");
        }
        String address = flags.get(Flags.DISTRIBUTED_TRACING_ADDRESS);
        if (enabled && !HOST_AND_PORT.matcher(address).matches()) {
            throw new ConfigException(
                    "--distributed-tracing-address must be \"host:port\" (set to \"" + address + "\")");
        }
        return new ServerConfig.Tracing(
                enabled,
                address,
                flags.get(Flags.DISTRIBUTED_TRACING_SERVICE_NAME),
                flags.get(Flags.DISTRIBUTED_TRACING_INSTANCE_ID),
                Math.clamp(rate, 0, MAX_SAMPLING_RATE));
    }

    private FeatureGates featureGates() throws ConfigException {
        FeatureGates gates = flags.get(Flags.FEATURE_GATES);
        if (gates.isEnabled(FeatureGates.LEASE_CHECKPOINT_PERSIST) && !gates.isEnabled(FeatureGates.LEASE_CHECKPOINT)) {
            throw new ConfigException(
                    "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint");
        }
        return gates;
    }

    private Duration maxThrottleDelay() throws ConfigException {
        Duration delay = flags.get(Flags.MAX_THROTTLE_DELAY);
        if (delay.isNegative()) {
            throw new ConfigException(
                    "--max-throttle-delay must not be negative (set to " + GoDuration.format(delay) + ")");
        }
        return delay;
    }
}
