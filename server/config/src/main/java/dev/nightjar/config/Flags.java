/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static dev.nightjar.config.Flag.Section.AUTH;
import static dev.nightjar.config.Flag.Section.BACKUP;
import static dev.nightjar.config.Flag.Section.CLUSTERING;
import static dev.nightjar.config.Flag.Section.COMPACTION;
import static dev.nightjar.config.Flag.Section.DISCOVERY;
import static dev.nightjar.config.Flag.Section.HTTP;
import static dev.nightjar.config.Flag.Section.LIMITS;
import static dev.nightjar.config.Flag.Section.LOGGING;
import static dev.nightjar.config.Flag.Section.MEMBER;
import static dev.nightjar.config.Flag.Section.MONITORING;
import static dev.nightjar.config.Flag.Section.PROCESS;
import static dev.nightjar.config.Flag.Section.RAFT;
import static dev.nightjar.config.Flag.Section.STANDBY;
import static dev.nightjar.config.Flag.Section.STORAGE;
import static dev.nightjar.config.Flag.Section.TLS;
import static dev.nightjar.config.FlagType.BOOL;
import static dev.nightjar.config.FlagType.DURATION;
import static dev.nightjar.config.FlagType.GATES;
import static dev.nightjar.config.FlagType.INT64;
import static dev.nightjar.config.FlagType.LIST;
import static dev.nightjar.config.FlagType.ORIGINS;
import static dev.nightjar.config.FlagType.SORTED_SET;
import static dev.nightjar.config.FlagType.STRING;
import static dev.nightjar.config.FlagType.UINT;
import static dev.nightjar.config.FlagType.UINT32;
import static dev.nightjar.config.FlagType.URLS;

import dev.nightjar.base.GoDuration;
import dev.nightjar.base.Throttle;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The table of all server flags. Command-line, environment and file parsing, {@code --help} and the reference page are
 * derived from it. Names, defaults and file keys match etcd 3.7 unless the help text says otherwise.
 *
 * <p>To add a flag, define it here, read it in {@link ConfigReader}, and regenerate the reference page with {@code
 * ConfigurationPageTest}.
 */
final class Flags {

    /** Filled by the field initializers below, so it must be declared first. */
    private static final List<Flag<?>> DEFINED = new ArrayList<>();

    static final Flag<String> NAME = define(MEMBER, "name", STRING, "default")
            .help("Human-readable name of this member, unique within the cluster.");
    static final Flag<String> DATA_DIR = define(MEMBER, "data-dir", STRING, "")
            .help("Path to the data directory. Defaults to the member name with the suffix .etcd, in the working"
                    + " directory.");
    static final Flag<String> WAL_DIR = define(MEMBER, "wal-dir", STRING, "")
            .help("Path to a dedicated directory for the Raft log, for example on a separate disk. If used, it"
                    + " must be set on every start. The log can be moved while the member is stopped.");
    static final Flag<List<ServerUrl>> LISTEN_PEER_URLS = define(
                    MEMBER, "listen-peer-urls", URLS, "http://localhost:2380")
            .help("URLs to listen on for peer traffic.");
    static final Flag<List<ServerUrl>> LISTEN_CLIENT_URLS = define(
                    MEMBER, "listen-client-urls", URLS, "http://localhost:2379")
            .help("URLs to listen on for client gRPC and HTTP traffic. Port 0 selects a free port.");
    static final Flag<Boolean> SOCKET_REUSE_PORT = define(MEMBER, "socket-reuse-port", BOOL, "false")
            .fileKey("socket-options.reuse-port")
            .help("Set SO_REUSEPORT on listeners, which allows several processes to bind the same port.");
    static final Flag<Boolean> SOCKET_REUSE_ADDRESS = define(MEMBER, "socket-reuse-address", BOOL, "false")
            .fileKey("socket-options.reuse-address")
            .help("No effect: SO_REUSEADDR is always set on listeners.");

    static final Flag<List<ServerUrl>> INITIAL_ADVERTISE_PEER_URLS = define(
                    CLUSTERING, "initial-advertise-peer-urls", URLS, "http://localhost:2380")
            .help("Peer URLs to advertise to the other members.");
    static final Flag<List<ServerUrl>> ADVERTISE_CLIENT_URLS = define(
                    CLUSTERING, "advertise-client-urls", URLS, "http://localhost:2379")
            .help("Client URLs to advertise. Required if --listen-client-urls is set.");
    static final Flag<String> INITIAL_CLUSTER = define(CLUSTERING, "initial-cluster", STRING, "")
            .help("Members to bootstrap the cluster with, as name=url,name=url. Repeat a name to give it several"
                    + " URLs. Defaults to this member alone, at --initial-advertise-peer-urls.");
    static final Flag<String> INITIAL_CLUSTER_STATE = define(
                    CLUSTERING, "initial-cluster-state", FlagType.choice("new", "existing", "auto"), "new")
            .help("'new' bootstraps a cluster, and 'existing' joins a running one; both are ignored once the"
                    + " member has data. With 'auto', an empty member joins its running cluster by itself unless it"
                    + " was removed, and a new cluster is bootstrapped only if all initial members are reachable and"
                    + " empty.");
    static final Flag<String> INITIAL_CLUSTER_TOKEN = define(
                    CLUSTERING, "initial-cluster-token", STRING, "etcd-cluster")
            .help("Token that distinguishes clusters with the same URLs. Cluster and member IDs depend on it.");
    static final Flag<Boolean> STRICT_RECONFIG_CHECK = define(CLUSTERING, "strict-reconfig-check", BOOL, "true")
            .help("Reject membership changes that would cause quorum loss.");
    static final Flag<Long> MAX_LEARNERS = define(CLUSTERING, "max-learners", INT64, "1")
            .help("Maximum number of learners (non-voting members) in the cluster, excluding read replicas.");
    static final Flag<Boolean> READ_REPLICA = define(CLUSTERING, "read-replica", BOOL, "false")
            .help("Run as a read replica: a member that serves clients but never votes. It must have been added with"
                    + " 'member add --read-replica' or 'member add --learner'.");
    static final Flag<Long> MAX_READ_REPLICAS = define(CLUSTERING, "max-read-replicas", INT64, "32")
            .help("Maximum number of read replicas in the cluster, up to 50. Set the same value on all members.");
    static final Flag<String> FORCE_NEW_CLUSTER = define(CLUSTERING, "force-new-cluster", FlagType.FORCE, "false")
            .help("Create a one-member cluster from this member's data, to recover from permanent quorum loss."
                    + " The other members must never be restarted. If the backup has later changes, the member"
                    + " exits and prints a value, at-INDEX, with which you confirm that they may be lost.");
    static final Flag<String> SET_ASIDE = define(CLUSTERING, "set-aside", STRING, "")
            .help("A value that an outdated member has logged, which names its history and the one to continue. A"
                    + " member that has only the former renames its directory to member.removed, and starts as an"
                    + " empty member. A value applies once.");
    static final Flag<String> BUMP_REVISION = define(CLUSTERING, "bump-revision", STRING, "")
            .help("The number to add to the revision at a start that may have discarded history: the first one after a"
                    + " restore, or with --force-new-cluster. 0 keeps the revision. The default is a billion, plus 10,000"
                    + " for each second since the newest change. 'clock' takes the revision from the clock instead, also"
                    + " for a new cluster, so that fencing tokens rise even if all data is lost.");
    static final Flag<Duration> CORRUPT_CHECK_TIME = define(CLUSTERING, "corrupt-check-time", DURATION, "0s")
            .help("Interval between full hash comparisons across members. 0 disables them. No effect in a"
                    + " one-member cluster.");
    static final Flag<Duration> COMPACT_HASH_CHECK_TIME = define(
                    CLUSTERING, "compact-hash-check-time", DURATION, "1m0s")
            .help("Interval between comparisons of compaction hashes across members (feature gate"
                    + " CompactHashCheck). No effect in a one-member cluster.");
    static final Flag<Duration> DOWNGRADE_CHECK_TIME = define(CLUSTERING, "downgrade-check-time", DURATION, "5s")
            .help("Interval between downgrade status checks. No effect in a one-member cluster.");

    static final Flag<List<String>> DISCOVERY_ENDPOINTS = define(DISCOVERY, "discovery-endpoints", SORTED_SET, "")
            .fileKey("discovery-config.client.endpoints")
            .help("Comma-separated endpoints of an existing cluster that acts as the discovery service.");
    static final Flag<String> DISCOVERY_TOKEN = define(DISCOVERY, "discovery-token", STRING, "")
            .fileKey("discovery-config.token")
            .help("Token that identifies the new cluster in the discovery service.");
    static final Flag<Duration> DISCOVERY_DIAL_TIMEOUT = define(DISCOVERY, "discovery-dial-timeout", DURATION, "2s")
            .fileKey("discovery-config.client.dial-timeout")
            .help("No effect: --discovery-request-timeout includes the time to connect.");
    static final Flag<Duration> DISCOVERY_REQUEST_TIMEOUT = define(
                    DISCOVERY, "discovery-request-timeout", DURATION, "5s")
            .fileKey("discovery-config.client.request-timeout")
            .help("Timeout for a discovery request, after which the next endpoint is tried.");
    static final Flag<Duration> DISCOVERY_KEEPALIVE_TIME = define(DISCOVERY, "discovery-keepalive-time", DURATION, "2s")
            .fileKey("discovery-config.client.keepalive-time")
            .help("Idle time after which a discovery connection is pinged.");
    static final Flag<Duration> DISCOVERY_KEEPALIVE_TIMEOUT = define(
                    DISCOVERY, "discovery-keepalive-timeout", DURATION, "6s")
            .fileKey("discovery-config.client.keepalive-timeout")
            .help("Timeout for a keepalive ping on a discovery connection.");
    static final Flag<Boolean> DISCOVERY_INSECURE_TRANSPORT = define(
                    DISCOVERY, "discovery-insecure-transport", BOOL, "true")
            .fileKey("discovery-config.client.secure.insecure-transport")
            .help("Connect to the discovery service without TLS.");
    static final Flag<Boolean> DISCOVERY_INSECURE_SKIP_TLS_VERIFY = define(
                    DISCOVERY, "discovery-insecure-skip-tls-verify", BOOL, "false")
            .fileKey("discovery-config.client.secure.insecure-skip-tls-verify")
            .help("Skip verification of the discovery service's certificate.");
    static final Flag<String> DISCOVERY_CERT = define(DISCOVERY, "discovery-cert", STRING, "")
            .fileKey("discovery-config.client.secure.cert")
            .help("Client certificate file for the discovery service.");
    static final Flag<String> DISCOVERY_KEY = define(DISCOVERY, "discovery-key", STRING, "")
            .fileKey("discovery-config.client.secure.key")
            .help("Private key file for --discovery-cert.");
    static final Flag<String> DISCOVERY_CACERT = define(DISCOVERY, "discovery-cacert", STRING, "")
            .fileKey("discovery-config.client.secure.cacert")
            .help("CA bundle for verifying the discovery service's certificate.");
    static final Flag<String> DISCOVERY_USER = define(DISCOVERY, "discovery-user", STRING, "")
            .fileKey("discovery-config.client.auth.username")
            .help("User name for the discovery service.");
    static final Flag<String> DISCOVERY_PASSWORD = define(DISCOVERY, "discovery-password", STRING, "")
            .fileKey("discovery-config.client.auth.password")
            .help("Password for --discovery-user.");
    static final Flag<String> DISCOVERY_SRV = define(DISCOVERY, "discovery-srv", STRING, "")
            .help("DNS domain whose SRV records list the initial members. Without --peer-trusted-ca-file, peer"
                    + " certificates must be valid for this domain instead of the host name.");
    static final Flag<String> DISCOVERY_SRV_NAME =
            define(DISCOVERY, "discovery-srv-name", STRING, "").help("Suffix of the service name in the SRV records.");
    static final Flag<String> DISCOVERY_FALLBACK = define(
                    DISCOVERY, "discovery-fallback", FlagType.choice("exit", "proxy"), "exit")
            .noFileKey()
            .help("Action to take if discovery fails. Only 'exit' is supported.");

    static final Flag<Long> HEARTBEAT_INTERVAL = define(RAFT, "heartbeat-interval", UINT, "100")
            .help("Interval between leader heartbeats, in milliseconds.");
    static final Flag<Long> ELECTION_TIMEOUT = define(RAFT, "election-timeout", UINT, "1000")
            .help("Time without a heartbeat after which a follower starts an election, in milliseconds. Must be"
                    + " at least five heartbeat intervals and at most 50000.");
    static final Flag<Boolean> INITIAL_ELECTION_TICK_ADVANCE = define(
                    RAFT, "initial-election-tick-advance", BOOL, "true")
            .help("No effect: members that start together always hold their first election without delay.");
    static final Flag<Boolean> PRE_VOTE =
            define(RAFT, "pre-vote", BOOL, "true").help("No effect: the Raft pre-vote phase is always enabled.");
    static final Flag<Long> SNAPSHOT_COUNT =
            define(RAFT, "snapshot-count", UINT, "10000").help("Number of applied entries between Raft snapshots.");
    static final Flag<Long> SNAPSHOT_CATCHUP_ENTRIES = define(RAFT, "snapshot-catchup-entries", UINT, "5000")
            .help("No effect: all entries since the previous snapshot are retained for slow followers.");
    static final Flag<Long> MAX_SNAPSHOTS = define(RAFT, "max-snapshots", UINT, "5")
            .help("No effect: snapshots are deleted as soon as they are no longer needed.");
    static final Flag<Long> MAX_WALS = define(RAFT, "max-wals", UINT, "5")
            .help("No effect: Raft log files are deleted as soon as they are no longer needed.");
    static final Flag<Duration> RAFT_READ_TIMEOUT = define(RAFT, "raft-read-timeout", DURATION, "5s")
            .noFileKey()
            .help("Time without data from a peer after which its connections are reopened. The minimum is 5s.");
    static final Flag<Duration> RAFT_WRITE_TIMEOUT = define(RAFT, "raft-write-timeout", DURATION, "5s")
            .noFileKey()
            .help("No effect: --raft-read-timeout also detects a peer that has stopped reading.");

    static final Flag<Long> QUOTA_BACKEND_BYTES = define(STORAGE, "quota-backend-bytes", INT64, "0")
            .help("Store size at which writes that add data are rejected. 0 means 2 GiB; a negative value"
                    + " disables the quota.");

    static final Flag<Boolean> AUTO_DISARM_NOSPACE = define(STORAGE, "auto-disarm-nospace", BOOL, "false")
            .help("Clear the NOSPACE alarm automatically once compaction has brought the store below 90% of its"
                    + " quota and the disk has free space. Set it on every member. Not an etcd flag.");

    static final Flag<Boolean> UNSAFE_NO_FSYNC = define(STORAGE, "unsafe-no-fsync", BOOL, "false")
            .help("Acknowledge writes without fsync. A machine crash can then lose acknowledged writes.");
    static final Flag<Long> BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES = define(
                    STORAGE, "bootstrap-defrag-threshold-megabytes", UINT, "0")
            .help("Defragment in the background after startup if at least this many megabytes can be freed. 0"
                    + " disables this.");
    static final Flag<Duration> SCRUB_INTERVAL = define(STORAGE, "scrub-interval", DURATION, "1h0m0s")
            .help("Interval between scrubs, which verify all checksums of the store in the background; the"
                    + " first starts one second after startup. 0 disables scrubbing; reads always verify checksums."
                    + " Not an etcd flag.");
    static final Flag<Duration> BACKEND_BATCH_INTERVAL = define(STORAGE, "backend-batch-interval", DURATION, "0s")
            .help("No effect: the store does not buffer applied writes.");
    static final Flag<Long> BACKEND_BATCH_LIMIT = define(STORAGE, "backend-batch-limit", INT64, "0")
            .help("No effect: the store does not buffer applied writes.");
    static final Flag<String> BACKEND_BBOLT_FREELIST_TYPE = define(STORAGE, "backend-bbolt-freelist-type", STRING, "")
            .help("No effect: the store is not based on bbolt.");
    static final Flag<Boolean> MEMORY_MLOCK = define(STORAGE, "memory-mlock", BOOL, "false")
            .help("No effect except for a warning: the store relies on the page cache.");

    static final Flag<String> AUTO_COMPACTION_MODE = define(COMPACTION, "auto-compaction-mode", STRING, "periodic")
            .help("Unit of --auto-compaction-retention: 'periodic' for time, 'revision' for revisions.");
    static final Flag<String> AUTO_COMPACTION_RETENTION = define(COMPACTION, "auto-compaction-retention", STRING, "0")
            .help(
                    "History to retain. In periodic mode, a duration such as 7d, or a number of hours; compaction runs hourly,"
                            + " or once per retention period if that is shorter. In revision mode, a number of revisions;"
                            + " compaction runs every five minutes. 0 disables automatic compaction.");
    static final Flag<Long> COMPACTION_BATCH_LIMIT = define(COMPACTION, "compaction-batch-limit", INT64, "0")
            .help("Maximum number of records removed in one compaction batch. 0 means 1000.");
    static final Flag<Duration> COMPACTION_SLEEP_INTERVAL = define(
                    COMPACTION, "compaction-sleep-interval", DURATION, "0s")
            .help("Delay between compaction batches. 0 means 1ms, which is also the minimum.");

    static final Flag<String> BACKUP_URL = define(BACKUP, "backup-url", STRING, "")
            .help("Archive for the continuous backup: file:///path or s3://bucket/prefix, with ?endpoint=URL"
                    + " for other S3 servers. Must not contain credentials. Members with the same URL choose one of"
                    + " them to upload. The other backup flags require this one, and none of them is an etcd flag.");
    static final Flag<Duration> BACKUP_INTERVAL = define(BACKUP, "backup-interval", DURATION, "5s")
            .help("Interval between uploads of changes; at least 100ms.");
    static final Flag<Duration> BACKUP_BASE_INTERVAL = define(BACKUP, "backup-base-interval", DURATION, "24h0m0s")
            .help("Interval between base (full) backups. One is also taken when the uploaded changes are larger"
                    + " than the last base backup, and at least once per retention period.");
    static final Flag<String> BACKUP_RETENTION = define(BACKUP, "backup-retention", STRING, "7d")
            .help("How far back a restore must remain possible, as a duration.");
    static final Flag<String> BACKUP_KEY_FILE = define(BACKUP, "backup-key-file", STRING, "")
            .help("File with the key that encrypts the archive. A restore needs the same key. Without a key,"
                    + " nothing is uploaded to an encrypted archive, unless the value is the word 'none'.");
    static final Flag<List<String>> BACKUP_OLD_KEY_FILES = define(BACKUP, "backup-old-key-files", LIST, "")
            .help("Files with earlier encryption keys, which --backup-restore needs after the key has changed."
                    + " The word 'none' accepts unencrypted files, such as those from before encryption was"
                    + " enabled.");
    static final Flag<Duration> BACKUP_SHUTDOWN_TIMEOUT = define(BACKUP, "backup-shutdown-timeout", DURATION, "20s")
            .help("How long the uploading member retries at shutdown. If it cannot confirm that the archive"
                    + " holds all changes, it exits with code 1. Keep it 10 seconds below the grace period of"
                    + " the pod or service.");
    static final Flag<String> BACKUP_RESTORE = define(
                    BACKUP, "backup-restore", FlagType.choice("never", "if-exists", "always"), "never")
            .help("Whether a member with an empty data directory restores the newest backup at startup. If the"
                    + " archive holds no backup, 'always' fails, and 'if-exists' starts empty provided that the"
                    + " directory or bucket exists. Both fail if the archive cannot be read. A cluster needs"
                    + " --initial-cluster-state=auto, and is restored only if all of its members are empty. A new"
                    + " history starts beside an existing backup only if 'never' is set explicitly.");
    static final Flag<String> BACKUP_RESTORE_HISTORY = define(BACKUP, "backup-restore-history", STRING, "")
            .help("The history to restore when --backup-restore cannot choose one safely, and therefore waits"
                    + " or fails. The log lists the possible values. A value applies to one restore, and is ignored"
                    + " afterwards.");
    static final Flag<String> BACKUP_RESTORE_BUMP_REVISION = define(BACKUP, "backup-restore-bump-revision", STRING, "")
            .help("The number that --backup-restore adds to the revision; 0 keeps the revision and the history."
                    + " The default is that of --bump-revision.");

    static final Flag<List<String>> STANDBY_OF = define(STANDBY, "standby-of", LIST, "")
            .help("Client URLs of an etcd or Nightjar cluster (the source) that this cluster follows as a"
                    + " read-only standby. The standby must start empty. Only 'nightjar ctl standby promote' makes"
                    + " it accept writes.");
    static final Flag<String> STANDBY_CACERT = define(STANDBY, "standby-cacert", STRING, "")
            .help("CA certificates that verify the source. Defaults to those of the Java runtime.");
    static final Flag<String> STANDBY_CERT =
            define(STANDBY, "standby-cert", STRING, "").help("Client certificate for the source.");
    static final Flag<String> STANDBY_KEY =
            define(STANDBY, "standby-key", STRING, "").help("Private key of --standby-cert.");
    static final Flag<String> STANDBY_USER = define(STANDBY, "standby-user", STRING, "")
            .help("User name for the source. This user, or the one that --standby-cert identifies, needs the"
                    + " root role.");
    static final Flag<String> STANDBY_PASSWORD_FILE =
            define(STANDBY, "standby-password-file", STRING, "").help("File with the password of --standby-user.");

    static final Flag<String> CERT_FILE = define(TLS, "cert-file", STRING, "")
            .fileKey("client-transport-security.cert-file")
            .help("Server certificate chain for client connections (PEM). All TLS files are reloaded on change.");
    static final Flag<String> KEY_FILE = define(TLS, "key-file", STRING, "")
            .fileKey("client-transport-security.key-file")
            .help("Private key for --cert-file (PEM, unencrypted).");
    static final Flag<Boolean> CLIENT_CERT_AUTH = define(TLS, "client-cert-auth", BOOL, "false")
            .fileKey("client-transport-security.client-cert-auth")
            .help("Require a valid certificate from every client. Needs --trusted-ca-file.");
    static final Flag<String> TRUSTED_CA_FILE = define(TLS, "trusted-ca-file", STRING, "")
            .fileKey("client-transport-security.trusted-ca-file")
            .help("CA bundle for verifying client certificates (PEM). If set, clients must present a certificate.");
    static final Flag<String> CLIENT_CRL_FILE = define(TLS, "client-crl-file", STRING, "")
            .noFileKey()
            .help("Revocation list for client certificates (DER).");
    static final Flag<List<String>> CLIENT_CERT_ALLOWED_HOSTNAME = define(TLS, "client-cert-allowed-hostname", LIST, "")
            .fileKey("client-transport-security.allowed-hostname")
            .help("Comma-separated host names. If set, a client certificate must be valid for one of them.");

    static final Flag<List<String>> CLIENT_CERT_ALLOWED_CN = define(TLS, "client-cert-allowed-cn", LIST, "")
            .fileKey("client-transport-security.allowed-cn")
            .help("Comma-separated common names. If set, a client certificate must have one of them. Cannot be"
                    + " combined with --client-cert-allowed-hostname. In etcd, this can be set only in a"
                    + " configuration file.");

    static final Flag<Boolean> AUTO_TLS = define(TLS, "auto-tls", BOOL, "false")
            .fileKey("client-transport-security.auto-tls")
            .help("Generate a self-signed certificate for client connections if none is configured. It is stored"
                    + " under fixtures/client in the data directory.");
    static final Flag<String> CLIENT_CERT_FILE = define(TLS, "client-cert-file", STRING, "")
            .fileKey("client-transport-security.client-cert-file")
            .help("No effect: the server does not connect to its own client port.");
    static final Flag<String> CLIENT_KEY_FILE = define(TLS, "client-key-file", STRING, "")
            .fileKey("client-transport-security.client-key-file")
            .help("No effect: the server does not connect to its own client port.");
    static final Flag<String> PEER_CERT_FILE = define(TLS, "peer-cert-file", STRING, "")
            .fileKey("peer-transport-security.cert-file")
            .help("Certificate chain for peer connections (PEM).");
    static final Flag<String> PEER_KEY_FILE = define(TLS, "peer-key-file", STRING, "")
            .fileKey("peer-transport-security.key-file")
            .help("Private key for --peer-cert-file (PEM, unencrypted).");
    static final Flag<Boolean> PEER_CLIENT_CERT_AUTH = define(TLS, "peer-client-cert-auth", BOOL, "false")
            .fileKey("peer-transport-security.client-cert-auth")
            .help("Require a valid certificate on every incoming peer connection. Needs --peer-trusted-ca-file.");
    static final Flag<String> PEER_TRUSTED_CA_FILE = define(TLS, "peer-trusted-ca-file", STRING, "")
            .fileKey("peer-transport-security.trusted-ca-file")
            .help("Like --trusted-ca-file, for peer connections.");
    static final Flag<String> PEER_CRL_FILE =
            define(TLS, "peer-crl-file", STRING, "").noFileKey().help("Revocation list for peer certificates (DER).");
    static final Flag<List<String>> PEER_CERT_ALLOWED_CN = define(TLS, "peer-cert-allowed-cn", LIST, "")
            .fileKey("peer-transport-security.allowed-cn")
            .help("Comma-separated common names. If set, a peer certificate must have one of them.");
    static final Flag<List<String>> PEER_CERT_ALLOWED_HOSTNAME = define(TLS, "peer-cert-allowed-hostname", LIST, "")
            .fileKey("peer-transport-security.allowed-hostname")
            .help("Comma-separated host names. If set, a peer certificate must be valid for one of them. Cannot"
                    + " be combined with --peer-cert-allowed-cn.");
    static final Flag<Boolean> PEER_AUTO_TLS = define(TLS, "peer-auto-tls", BOOL, "false")
            .fileKey("peer-transport-security.auto-tls")
            .help("Like --auto-tls, for peer connections. The certificate is stored under fixtures/peer.");
    static final Flag<String> PEER_CLIENT_CERT_FILE = define(TLS, "peer-client-cert-file", STRING, "")
            .fileKey("peer-transport-security.client-cert-file")
            .help("Certificate for outgoing peer connections. Defaults to --peer-cert-file.");
    static final Flag<String> PEER_CLIENT_KEY_FILE = define(TLS, "peer-client-key-file", STRING, "")
            .fileKey("peer-transport-security.client-key-file")
            .help("Private key for --peer-client-cert-file.");
    static final Flag<Boolean> PEER_SKIP_CLIENT_SAN_VERIFICATION = define(
                    TLS, "peer-skip-client-san-verification", BOOL, "false")
            .fileKey("peer-transport-security.skip-client-san-verification")
            .help("Do not verify that a connecting peer's certificate is valid for its remote address.");
    static final Flag<Long> SELF_SIGNED_CERT_VALIDITY = define(TLS, "self-signed-cert-validity", UINT, "1")
            .help("Validity of certificates generated by --auto-tls and --peer-auto-tls, in years.");
    static final Flag<List<String>> CIPHER_SUITES = define(TLS, "cipher-suites", LIST, "")
            .help("Comma-separated TLS 1.2 cipher suites, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256. Defaults"
                    + " to those recommended for HTTP/2. TLS 1.3 suites are not configurable.");
    static final Flag<String> TLS_MIN_VERSION =
            define(TLS, "tls-min-version", STRING, "TLS1.2").help("Minimum TLS version: TLS1.2 or TLS1.3.");
    static final Flag<String> TLS_MAX_VERSION = define(TLS, "tls-max-version", STRING, "")
            .help("Maximum TLS version: TLS1.2 or TLS1.3. Defaults to TLS1.3.");
    static final Flag<String> TLS_PROVIDER = define(TLS, "tls-provider", STRING, "auto")
            .help("TLS implementation: auto or jdk. auto prefers BoringSSL. Use jdk if a client or peer has a"
                    + " certificate with an Ed25519 or P-521 key, or without the digitalSignature key usage."
                    + " Not an etcd flag.");

    static final Flag<List<ServerUrl>> LISTEN_CLIENT_HTTP_URLS = define(HTTP, "listen-client-http-urls", URLS, "")
            .help("URLs to listen on for HTTP-only client traffic. If set, --listen-client-urls serves only gRPC.");
    static final Flag<List<ServerUrl>> LISTEN_METRICS_URLS = define(HTTP, "listen-metrics-urls", URLS, "")
            .help("Additional URLs that serve only the metrics and health endpoints.");
    static final Flag<List<String>> CORS = define(HTTP, "cors", ORIGINS, "none")
            .help("Comma-separated origins of other web pages that may use the API, such as"
                    + " https://example.com:443. * allows all.");
    static final Flag<List<String>> HOST_WHITELIST = define(HTTP, "host-whitelist", SORTED_SET, "")
            .help("Comma-separated Host header values accepted in HTTP requests without TLS. * allows all. If"
                    + " empty, only requests from browsers are checked: they may use IP addresses, localhost, and"
                    + " the hosts of the advertised URLs and of --cors.");
    static final Flag<Boolean> ENABLE_GRPC_GATEWAY =
            define(HTTP, "enable-grpc-gateway", BOOL, "true").help("Serve the API as JSON under /v3/.");
    static final Flag<Boolean> ENABLE_CONSOLE = define(HTTP, "enable-console", BOOL, "true")
            .help("Serve the web console at /console/. Has no effect without --enable-grpc-gateway. Not an etcd flag.");
    static final Flag<Boolean> ENABLE_GRPC_REFLECTION = define(HTTP, "enable-grpc-reflection", BOOL, "true")
            .help("Enable gRPC server reflection for tools such as grpcurl. Not an etcd flag.");
    static final Flag<Boolean> ENABLE_PPROF = define(HTTP, "enable-pprof", BOOL, "false")
            .help("Serve JVM profiles at /debug/pprof/, on the client port and without authentication. Implied by"
                    + " --log-level=debug.");

    static final Flag<Long> MEMORY_BUDGET_BYTES = define(LIMITS, "memory-budget-bytes", UINT, "0")
            .help("Heap that the server may use; at least 40 MiB. Network buffers and the key index together"
                    + " may use the same amount outside the heap. 0 means all memory of the JVM. Not an etcd flag.");
    static final Flag<Long> EVENT_LOOPS = define(LIMITS, "event-loops", UINT, "0")
            .help("Number of threads that serve client connections and their watchers; at most 1024. 0 means half of"
                    + " the processors, but more than 8 only with 64 MiB of heap for each. Not an etcd flag.");
    static final Flag<Long> MAX_REQUEST_BYTES =
            define(LIMITS, "max-request-bytes", UINT, "1572864").help("Maximum size of a client request, in bytes.");
    static final Flag<Long> MAX_TXN_OPS =
            define(LIMITS, "max-txn-ops", UINT, "128").help("Maximum number of operations in a transaction.");
    static final Flag<Long> MAX_CONCURRENT_STREAMS = define(LIMITS, "max-concurrent-streams", UINT32, "4294967295")
            .help("Maximum number of concurrent streams per client connection.");
    static final Flag<Long> MAX_UNREAD_BYTES = define(LIMITS, "max-unread-bytes", UINT, "0")
            .help("Maximum memory for responses that clients have not read yet, across all connections; at"
                    + " least 4 MiB. 0 means the highest allowed value, which is half of the free off-heap memory."
                    + " At the limit, calls wait, and clients that have stopped reading are evicted. Not an etcd"
                    + " flag.");
    static final Flag<Duration> WATCH_PROGRESS_NOTIFY_INTERVAL = define(
                    LIMITS, "watch-progress-notify-interval", DURATION, "0s")
            .help("Interval between progress notifications for idle watchers that requested them. 0 means 10m;"
                    + " the minimum is 100ms.");
    static final Flag<Duration> GRPC_KEEPALIVE_MIN_TIME = define(LIMITS, "grpc-keepalive-min-time", DURATION, "5s")
            .help("Minimum interval between client pings. A client that pings more often is disconnected."
                    + " As in etcd, applies to TLS connections only if --listen-client-http-urls is set.");
    static final Flag<Duration> GRPC_KEEPALIVE_INTERVAL = define(LIMITS, "grpc-keepalive-interval", DURATION, "2h0m0s")
            .help("Idle time after which the server pings a client. 0 disables server pings.");
    static final Flag<Duration> GRPC_KEEPALIVE_TIMEOUT = define(LIMITS, "grpc-keepalive-timeout", DURATION, "20s")
            .help("Time to wait for a ping response before closing the connection. 0 disables server pings.");
    static final Flag<Duration> MAX_THROTTLE_DELAY = define(
                    LIMITS, "max-throttle-delay", DURATION, GoDuration.format(Throttle.DEFAULT_MAX_DELAY))
            .help("Maximum delay by which background work is throttled while clients are writing. Applies to"
                    + " watch delivery under load, watcher catch-up, compaction and snapshot transfers. 0 disables"
                    + " throttling. Not an etcd flag.");

    static final Flag<String> AUTH_TOKEN = define(AUTH, "auth-token", STRING, "simple")
            .help("Token type. 'simple' issues random tokens that the members store. 'jwt' issues signed tokens,"
                    + " for example jwt,sign-method=RS256,pub-key=path,priv-key=path,ttl=5m; all members need the"
                    + " same keys, which are reloaded on change. Signing methods: HS, RS, PS and ES with 256, 384 or"
                    + " 512, and EdDSA. For HS, priv-key is the secret. Without priv-key, tokens are verified but not"
                    + " issued.");
    static final Flag<Long> AUTH_TOKEN_TTL = define(AUTH, "auth-token-ttl", UINT, "300")
            .help("Idle time after which a simple token expires, in seconds. 0 means 300.");
    static final Flag<Long> BCRYPT_COST = define(AUTH, "bcrypt-cost", INT64, "10")
            .help("Bcrypt cost for password hashes, from 4 to 31; other values mean 10. Each increment doubles"
                    + " the time to authenticate.");
    static final Flag<String> ROOT_PASSWORD_FILE = define(AUTH, "root-password-file", STRING, "")
            .help("File with a password for the user root. If authentication is disabled at startup, the member"
                    + " sets this password and enables authentication before it serves clients. Otherwise nothing"
                    + " changes. Not an etcd flag.");
    static final Flag<Boolean> RESET_ROOT_PASSWORD = define(AUTH, "reset-root-password", BOOL, "false")
            .help(
                    "Reset the password of root to the one in --root-password-file at startup, even if"
                            + " authentication is enabled. Use it if the password is lost. Each password is applied only once. Not an etcd flag.");

    static final Flag<String> LOGGER =
            define(LOGGING, "logger", STRING, "zap").help("Only 'zap' is accepted, as in etcd.");
    static final Flag<String> LOG_LEVEL = define(LOGGING, "log-level", STRING, "info")
            .help("Minimum log level: debug, info, warn, error, panic or fatal.");
    static final Flag<String> LOG_FORMAT = define(LOGGING, "log-format", STRING, "json")
            .help("Log format: json or console. If it is not set and the log goes to a terminal, plain lines"
                    + " are printed instead.");
    static final Flag<List<String>> LOG_OUTPUTS = define(LOGGING, "log-outputs", SORTED_SET, "default")
            .help("Comma-separated log targets: stderr, stdout or file paths; or systemd/journal alone. 'default'"
                    + " means stderr.");
    static final Flag<String> AUDIT_LOG = define(LOGGING, "audit-log", STRING, "")
            .help("File for the audit log, which has one JSON line for each login, denied request, change of"
                    + " users, roles, members or alarms, compaction, snapshot and defragmentation. Not an etcd"
                    + " flag.");
    static final Flag<Boolean> ENABLE_LOG_ROTATION = define(LOGGING, "enable-log-rotation", BOOL, "false")
            .help(
                    "Rotate the log file and the audit log. Requires exactly one file in --log-outputs, or none if only the file of"
                            + " --audit-log is to be rotated.");
    static final Flag<String> LOG_ROTATION_CONFIG_JSON = define(
                    LOGGING,
                    "log-rotation-config-json",
                    STRING,
                    "{\"maxsize\": 100, \"maxage\": 0, \"maxbackups\": 0, \"localtime\": false, \"compress\": false}")
            .help("Log rotation settings. maxsize: file size in megabytes. maxage and maxbackups: retention of"
                    + " rotated files in days and as a count, 0 for unlimited. localtime: use local time instead of"
                    + " UTC in file names. compress: compress rotated files.");

    static final Flag<String> METRICS = define(MONITORING, "metrics", STRING, "basic")
            .help("'basic', or 'extensive' to add gRPC latency histograms per method.");
    static final Flag<Duration> WARNING_APPLY_DURATION = define(MONITORING, "warning-apply-duration", DURATION, "100ms")
            .help("Log a warning if applying a request takes longer than this.");
    static final Flag<Duration> WARNING_UNARY_REQUEST_DURATION = define(
                    MONITORING, "warning-unary-request-duration", DURATION, "300ms")
            .help("Log a warning if a unary request takes longer than this. 0 means 300ms.");
    static final Flag<Boolean> ENABLE_DISTRIBUTED_TRACING = define(
                    MONITORING, "enable-distributed-tracing", BOOL, "false")
            .help("Export request traces to an OpenTelemetry collector.");
    static final Flag<String> DISTRIBUTED_TRACING_ADDRESS = define(
                    MONITORING, "distributed-tracing-address", STRING, "localhost:4317")
            .help("Address of the collector (OTLP over gRPC, without TLS).");
    static final Flag<String> DISTRIBUTED_TRACING_SERVICE_NAME = define(
                    MONITORING, "distributed-tracing-service-name", STRING, "etcd")
            .help("Service name in traces. Should be the same on all members.");
    static final Flag<String> DISTRIBUTED_TRACING_INSTANCE_ID = define(
                    MONITORING, "distributed-tracing-instance-id", STRING, "")
            .help("Instance ID of this member in traces.");
    static final Flag<Long> DISTRIBUTED_TRACING_SAMPLING_RATE = define(
                    MONITORING, "distributed-tracing-sampling-rate", INT64, "0")
            .help("Number of requests to sample per million, in addition to those sampled by the client.");

    static final Flag<String> CONFIG_FILE = define(PROCESS, "config-file", STRING, "")
            .noFileKey()
            .help("Path to a YAML configuration file. Flags and variables can add to it, but not contradict it.");
    static final Flag<FeatureGates> FEATURE_GATES = define(PROCESS, "feature-gates", GATES, "")
            .help("etcd feature gates, such as InitialCorruptCheck=true,AllBeta=false. All of etcd's gates are"
                    + " accepted, but only InitialCorruptCheck and CompactHashCheck have an effect.");
    static final Flag<String> V2_DEPRECATION = define(
                    PROCESS,
                    "v2-deprecation",
                    FlagType.choices("write-only", "write-only-skip-check", "write-only-drop-data", "gone"),
                    "write-only")
            .help("No effect: there is no v2 store.");
    static final Flag<Boolean> VERSION =
            define(PROCESS, "version", BOOL, "false").noFileKey().help("Print the version and exit.");

    /** All flags in definition order. {@code -h} and {@code --help} are handled by {@link CommandLine}. */
    static final List<Flag<?>> ALL = List.copyOf(DEFINED);

    static final Map<String, Flag<?>> BY_NAME =
            ALL.stream().collect(Collectors.toUnmodifiableMap(Flag::name, Function.identity()));

    /** Flags of old etcd versions, which are accepted with or without a value and ignored with a warning. */
    static final Set<String> IGNORED = Set.of(
            "cluster-active-size",
            "cluster-remove-delay",
            "cluster-sync-interval",
            "force",
            "max-result-buffer",
            "max-retry-attempts",
            "peer-heartbeat-interval",
            "peer-election-timeout",
            "retry-interval",
            "snapshot",
            "v",
            "vv",
            "test.coverprofile",
            "test.outputdir");

    private Flags() {}

    static List<Flag<?>> in(Flag.Section section) {
        return ALL.stream().filter(flag -> flag.section() == section).toList();
    }

    private static <T> Builder<T> define(Flag.Section section, String name, FlagType<T> type, String defaultText) {
        return new Builder<>(section, name, type, defaultText, name);
    }

    private record Builder<T>(Flag.Section section, String name, FlagType<T> type, String defaultText, String key) {
        Builder<T> fileKey(String fileKey) {
            return new Builder<>(section, name, type, defaultText, fileKey);
        }

        Builder<T> noFileKey() {
            return fileKey("");
        }

        /** Completes the definition and adds the flag to the table. */
        Flag<T> help(String help) {
            Flag<T> flag = new Flag<>(section, name, type, defaultText, help, key);
            DEFINED.add(flag);
            return flag;
        }
    }
}
