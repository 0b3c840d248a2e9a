/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.config.Version;
import dev.nightjar.server.metrics.MetricRegistry.SetGauge;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.Histogram;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The metrics of one server, with etcd's names, types and buckets. Each server has its own registry, so several can
 * share a JVM. Thread-safe.
 *
 * <p>Events are recorded directly, as in {@code proposalsFailed.inc()}. Values that another component already maintains
 * are read at scrape time, as in {@code keysTotal.bind(store::keyCount)}. Some names that end in {@code _total} are
 * gauges, because they are in etcd.
 */
public final class Metrics {

    /** The media type of {@link #text}. */
    public static final String CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

    /** Limits label cardinality: further client versions count as unknown. */
    static final int MAX_CLIENT_VERSIONS = 32;

    /** Longer versions count as unknown, so that a client cannot inflate every scrape. */
    private static final int MAX_CLIENT_VERSION_LENGTH = 64;

    final MetricRegistry registry = new MetricRegistry();

    // Server and Raft

    final CallbackMetric hasLeader =
            registry.callbackGauge("etcd_server_has_leader", "1 if a leader exists, otherwise 0.");
    final CallbackMetric isLeader =
            registry.callbackGauge("etcd_server_is_leader", "1 if this member is the leader, otherwise 0.");
    final CallbackMetric isLearner = registry.callbackGauge(
            "etcd_server_is_learner", "1 if this member is a learner or read replica, otherwise 0.");
    final CallbackMetric isReadReplica = registry.callbackGauge(
            "nightjar_server_is_read_replica", "1 if this member is a read replica, otherwise 0.");
    final SetGauge peerUrls = registry.setGauge(
            "nightjar_server_peer_urls",
            "1 for each peer URL, with the role voter, learner (or read replica), or removed (by an operator).",
            "role",
            "url");
    final CallbackMetric stalled = registry.callbackGauge(
            "nightjar_server_stalled", "1 if a Raft log write, vote write or apply is stalled, otherwise 0.");
    final CallbackMetric diskFull = registry.callbackGauge(
            "nightjar_server_disk_full", "1 if the disk of the store or the Raft log is full, otherwise 0.");
    final CallbackMetric leaderChangesSeen = registry.callbackCounter(
            "etcd_server_leader_changes_seen_total", "Leader changes seen, including the first leader.");
    final CallbackMetric proposalsCommitted =
            registry.callbackGauge("etcd_server_proposals_committed_total", "The Raft commit index plus the revision.");
    final CallbackMetric proposalsApplied =
            registry.callbackGauge("etcd_server_proposals_applied_total", "The Raft applied index plus the revision.");
    final CallbackMetric proposalsPending =
            registry.callbackGauge("etcd_server_proposals_pending", "Proposals awaiting a result.");
    final Counter proposalsFailed =
            registry.counter("etcd_server_proposals_failed_total", "Proposals that were rejected or timed out.");
    final Counter slowApplies = registry.counter(
            "etcd_server_slow_apply_total", "Applies and reads that exceeded --warning-apply-duration.");
    final CallbackMetric slowReadIndexes =
            registry.callbackCounter("etcd_server_slow_read_indexes_total", "Read index requests that timed out.");
    final CallbackMetric readIndexesFailed = registry.callbackCounter(
            "etcd_server_read_indexes_failed_total", "Read index requests that failed and were retried.");
    final Counter lateHeartbeats = registry.counter(
            "etcd_server_heartbeat_send_failures_total", "Leader heartbeats sent more than one interval late.");
    final Counter learnersPromoted = registry.counter(
            "etcd_server_learner_promote_successes", "Successful learner promotions requested through this member.");
    final Counter promotionFailures = registry.counter(
            "etcd_server_learner_promote_failures",
            "Failed learner promotions requested through this member.",
            "Reason");
    final Gauge installingSnapshots = registry.gauge(
            "etcd_server_snapshot_apply_in_progress_total",
            "1 while a received snapshot is being installed, otherwise 0.");
    final CallbackMetric quotaBackendBytes =
            registry.callbackGauge("etcd_server_quota_backend_bytes", "The storage quota in bytes.");
    final CallbackMetric authRevision =
            registry.callbackGauge("etcd_debugging_auth_revision", "The current revision of the auth store.");
    final Gauge serverId = registry.gauge("etcd_server_id", "The member ID as a label; always 1.", "server_id");
    final Gauge features = registry.gauge(
            "etcd_server_feature_enabled", "1 if the feature gate is enabled, otherwise 0.", "name", "stage");
    final SetGauge clusterVersion = registry.setGauge(
            "etcd_cluster_version", "1 for the current cluster version, 0 for previous ones.", "cluster_version");

    // Disk

    final Histogram walFsyncDuration =
            registry.histogram("etcd_disk_wal_fsync_duration_seconds", "Latency of Raft log fsyncs.", 0.001, 14);
    final Histogram walWriteDuration =
            registry.histogram("etcd_disk_wal_write_duration_seconds", "Latency of Raft log writes.", 0.001, 14);
    final CallbackMetric walWriteBytes =
            registry.callbackGauge("etcd_disk_wal_write_bytes_total", "Bytes written to the Raft log.");
    final Histogram backendCommitDuration =
            registry.histogram("etcd_disk_backend_commit_duration_seconds", "Latency of store commits.", 0.001, 14);
    final Histogram backendSnapshotDuration = registry.histogram(
            "etcd_disk_backend_snapshot_duration_seconds", "Duration of snapshot downloads by clients.", 0.01, 17);
    final Histogram snapshotSaveDuration = registry.histogram(
            "etcd_debugging_snap_save_total_duration_seconds", "Time to save a Raft snapshot.", 0.001, 14);
    final Counter snapshotSaveFailures = registry.counter(
            "nightjar_server_snapshot_save_failures_total",
            "Raft snapshots that could not be saved. The Raft log grows until one succeeds.");
    final Histogram snapshotInstallDuration = registry.histogram(
            "etcd_snap_db_save_total_duration_seconds", "Time to install a received snapshot.", 0.1, 10);
    final Histogram defragDuration =
            registry.histogram("etcd_disk_backend_defrag_duration_seconds", "Duration of defragmentations.", 0.1, 13);
    final Gauge defragInFlight = registry.gauge("etcd_disk_defrag_inflight", "Defragmentations in progress.");

    // Store

    final CallbackMetric dbTotalSize =
            registry.callbackGauge("etcd_mvcc_db_total_size_in_bytes", "Size of the store on disk.");
    final CallbackMetric dbTotalSizeInUse =
            registry.callbackGauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Size of the live data in the store.");
    final CallbackMetric indexBytes = registry.callbackGauge(
            "nightjar_store_index_bytes",
            "Off-heap memory of the key index, including the reserve that deleting all keys would need.");
    final CallbackMetric deletedBytes = registry.callbackGauge(
            "nightjar_store_removed_bytes", "Disk space held by deleted files that are still in use by readers.");
    public final CallbackMetric scrubbedBytes =
            registry.callbackCounter("nightjar_store_scrubbed_bytes_total", "Bytes verified by the scrubber.");
    public final CallbackMetric scrubFailures = registry.callbackCounter(
            "nightjar_store_scrub_failures_total", "Scrub passes that found a corrupt or unreadable file.");
    public final CallbackMetric lastScrub = registry.callbackGauge(
            "nightjar_store_last_scrub_timestamp_seconds", "Unix time of the last completed scrub pass, or 0.");
    final CallbackMetric clockSkew = registry.callbackGauge(
            "nightjar_clock_skew_seconds", "How far this member's clock is ahead of the median of the voters' clocks.");
    final CallbackMetric ranges = registry.callbackCounter("etcd_mvcc_range_total", "Range operations.");
    final CallbackMetric puts = registry.callbackCounter("etcd_mvcc_put_total", "Put operations.");
    final CallbackMetric deletes = registry.callbackCounter("etcd_mvcc_delete_total", "Delete operations.");
    final CallbackMetric txns =
            registry.callbackCounter("etcd_mvcc_txn_total", "Transactions with more than one operation.");
    final Histogram hashDuration =
            registry.histogram("etcd_mvcc_hash_duration_seconds", "Time to hash all replicated state.", 0.01, 15);
    final Histogram hashRevDuration = registry.histogram(
            "etcd_mvcc_hash_rev_duration_seconds", "Time to hash the keys up to a revision.", 0.01, 15);
    final CallbackMetric keysTotal = registry.callbackGauge("etcd_debugging_mvcc_keys_total", "Live keys.");
    final CallbackMetric currentRevision =
            registry.callbackGauge("etcd_debugging_mvcc_current_revision", "The current revision.");
    final CallbackMetric compactRevision =
            registry.callbackGauge("etcd_debugging_mvcc_compact_revision", "The compacted revision, or -1.");
    final CallbackMetric totalPutSize = registry.callbackGauge(
            "etcd_debugging_mvcc_total_put_size_in_bytes", "Bytes of keys and values put since startup.");
    final CallbackMetric compactedKeys = registry.callbackCounter(
            "etcd_debugging_mvcc_db_compaction_keys_total", "Key revisions removed by compaction.");
    final CallbackMetric lastCompaction =
            registry.callbackGauge("etcd_debugging_mvcc_db_compaction_last", "Unix time of the last compaction, or 0.");
    final Histogram compactionDuration = registry.histogram(
            "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", "Duration of compactions.", 100, 14);
    final Histogram compactionPause = registry.histogram(
            "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
            "Duration of one index compaction step.",
            0.5,
            14);
    final Histogram mergePause = registry.histogram(
            "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
            "Duration of one segment merge step, which reclaims disk space after compaction.",
            1,
            13);
    final CallbackMetric openReads =
            registry.callbackGauge("etcd_mvcc_db_open_read_transactions", "Revisions that open reads are still using.");

    // Leases

    final CallbackMetric leasesGranted =
            registry.callbackCounter("etcd_debugging_lease_granted_total", "Leases granted.");
    final CallbackMetric leasesRevoked =
            registry.callbackCounter("etcd_debugging_lease_revoked_total", "Leases revoked.");
    final CallbackMetric leasesExpired = registry.callbackCounter(
            "etcd_debugging_server_lease_expired_total", "Expired leases revoked by this member.");
    final Counter leasesRenewed =
            registry.counter("etcd_debugging_lease_renewed_total", "Lease renewals served by this member.");
    final Histogram leaseTtl = registry.histogram(
            "etcd_debugging_lease_ttl_total", "TTLs of the leases granted via this member, in seconds.", 1, 24);
    final CallbackMetric leases = registry.callbackGauge("nightjar_lease_leases", "Live leases.");

    // Watches

    final CallbackMetric watchStreams =
            registry.callbackGauge("etcd_debugging_mvcc_watch_stream_total", "Open watch streams.");
    final CallbackMetric watchers = registry.callbackGauge("etcd_debugging_mvcc_watcher_total", "Watchers.");
    final CallbackMetric slowWatchers = registry.callbackGauge(
            "etcd_debugging_mvcc_slow_watcher_total", "Watchers that are behind: unsynced watchers and victims.");
    final CallbackMetric events =
            registry.callbackCounter("etcd_debugging_mvcc_events_total", "Events sent to watchers.");
    final CallbackMetric watcherStates = registry.callbackGauge(
            "nightjar_watch_watchers",
            "Watchers by state: synced, unsynced (catching up) or victim (blocked by a slow client).",
            "state");
    final CallbackMetric watchLag = registry.callbackGauge(
            "nightjar_watch_lag_revisions",
            "Revisions by which unsynced and victim watchers are behind: median, 99th percentile and maximum.",
            "quantile");
    final CallbackMetric watchQueuedBytes =
            registry.callbackGauge("nightjar_watch_queued_bytes", "Bytes queued on watch streams.");
    final CallbackMetric stalledStreams = registry.callbackGauge(
            "nightjar_watch_stalled_streams",
            "Watch streams whose client has not read its pending events for 30 seconds.");
    final Gauge subscriptions = registry.gauge(
            "nightjar_subscriptions", "Open subscriptions. Each also counts as a watch stream with one watcher.");
    final Counter subscriptionResets = registry.counter(
            "nightjar_subscription_resets_total",
            "Snapshots started by subscriptions, by reason: initial, compacted or diverged.",
            "reason");
    final Counter watchBytesSent =
            registry.counter("nightjar_watch_sent_bytes_total", "Bytes of watch responses sent.");
    final CallbackMetric catchUpScans =
            registry.callbackCounter("nightjar_watch_catch_up_scans_total", "History scans for unsynced watchers.");
    final CallbackMetric catchUpChanges = registry.callbackCounter(
            "nightjar_watch_catch_up_changes_total", "Changes that history scans have read for unsynced watchers.");

    // Client requests

    final Counter clientBytesSent =
            registry.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of messages sent to clients.");
    final Counter clientBytesReceived = registry.counter(
            "etcd_network_client_grpc_received_bytes_total", "Bytes of messages received from clients.");
    final Counter streamFailures = registry.counter(
            "etcd_network_server_stream_failures_total",
            "Streams that failed while sending a response or receiving a request.",
            "API",
            "Type");
    final Histogram requestDuration = registry.histogram(
            "etcd_server_request_duration_seconds", "Request latency.", 0.001, 14, "success", "type");
    final Histogram applyDuration = registry.histogram(
            "etcd_server_apply_duration_seconds", "Apply latency.", 0.0001, 20, "op", "success", "version");
    final Histogram rangeDuration =
            registry.histogram("etcd_server_range_duration_seconds", "Range read latency.", 0.0001, 20, "success");
    final CallbackMetric resourceUsed = registry.callbackGauge(
            "nightjar_resource_used",
            "Heap bytes, off-heap bytes or file descriptors in use by clients and the replicated state.",
            "resource",
            "use");
    final CallbackMetric resourceLimit =
            registry.callbackGauge("nightjar_resource_limit", "The limit on the total use of a resource.", "resource");
    final CallbackMetric resourceLongLivedLimit = registry.callbackGauge(
            "nightjar_resource_long_lived_limit",
            "The part of that limit that connections, streams and the replicated state may use together.",
            "resource");
    final CallbackMetric stateMemory = registry.callbackGauge(
            "nightjar_state_memory_bytes",
            "Memory of the replicated state: heap for leases and long keys, off-heap for the key index.",
            "resource");
    final CallbackMetric stateMemoryLimit = registry.callbackGauge(
            "nightjar_state_memory_limit_bytes",
            "The lowest memory limit for the replicated state among this member and the voters.",
            "resource");
    final CallbackMetric resourceRejections = registry.callbackCounter(
            "nightjar_resource_rejections_total", "Calls and watchers rejected for lack of a resource.", "use");
    final CallbackMetric resourceEvictions = registry.callbackCounter(
            "nightjar_resource_evictions_total",
            "Calls and connections that were ended because their client was stalled or used too much of a"
                    + " resource.",
            "use");
    public final CallbackMetric auditDropped = registry.callbackCounter(
            "nightjar_audit_dropped_total",
            "Audit log lines dropped because of a slow or full disk, or a flood of denials.");
    public final CallbackMetric backupLag = registry.callbackGauge(
            "nightjar_backup_lag_seconds",
            "Age of the oldest change that is not backed up; 0 if there is none, or without --backup-url.");
    public final CallbackMetric backupRevision = registry.callbackGauge(
            "nightjar_backup_revision", "Newest revision that can be restored from the backup; 0 if none is known.");
    public final CallbackMetric backupForked = registry.callbackGauge(
            "nightjar_backup_forked",
            "1 if this member uploads the backup and another server has written a competing history to the archive.");
    public final CallbackMetric backupUploadedBytes = registry.callbackCounter(
            "nightjar_backup_uploaded_bytes_total", "Bytes that this member has uploaded to the backup archive.");
    public final CallbackMetric backupFailures =
            registry.callbackCounter("nightjar_backup_failures_total", "Failed backup attempts of this member.");
    final CallbackMetric standbyState = registry.callbackGauge(
            "nightjar_standby_state",
            "1 for the current state of a standby or former standby, and 0 for the other states.",
            "state");
    final CallbackMetric standbySourceUp = registry.callbackGauge(
            "nightjar_standby_source_up", "1 while this cluster is a standby that follows its source.");
    final CallbackMetric standbyLag = registry.callbackGauge(
            "nightjar_standby_lag_seconds",
            "How long the standby has been, or may have been, behind its source. Accurate to one second"
                    + " on the leader.");
    final CallbackMetric standbyVerifiedRevision = registry.callbackGauge(
            "nightjar_standby_verified_revision",
            "Last revision at which the hashes of the standby and its source were equal.");
    final CallbackMetric standbyVerifiedTime = registry.callbackGauge(
            "nightjar_standby_verified_timestamp_seconds",
            "Unix time when the hashes of the standby and its source were last equal, or 0.");
    final CallbackMetric standbySnapshots = registry.callbackCounter(
            "nightjar_standby_snapshots_total", "Snapshots of the source that this member has downloaded.");
    final CallbackMetric standbyHeldLeases = registry.callbackGauge(
            "nightjar_standby_held_leases", "Leases copied from the source whose TTL is not counting down yet.");
    final CallbackMetric standbyConflict = registry.callbackGauge(
            "nightjar_standby_conflict",
            "1 if the source has revisions that this promoted cluster lacks. Removing --standby-of resets it.");
    private final Counter clientRequests = registry.counter(
            "etcd_server_client_requests_total", "Accepted calls by client version.", "client_api_version", "type");
    private final Map<String, ClientRequests> requestsByVersion = new ConcurrentHashMap<>();
    private final ClientRequests unknownVersion = new ClientRequests("unknown");

    // Peers; the label values are member IDs

    final Counter peerBytesSent =
            registry.counter("etcd_network_peer_sent_bytes_total", "Bytes of messages sent to a peer.", "To");
    final Counter peerBytesReceived = registry.counter(
            "etcd_network_peer_received_bytes_total", "Bytes of messages received from a peer.", "From");
    final Counter peerSendFailures = registry.counter(
            "etcd_network_peer_sent_failures_total", "Requests to a peer that were not sent or got no response.", "To");
    final Counter peerReceiveFailures = registry.counter(
            "etcd_network_peer_received_failures_total", "Rejected or malformed messages from a peer.", "From");
    final Counter peerDisconnects =
            registry.counter("etcd_network_disconnected_peers_total", "Lost peer connections.", "Local", "Remote");
    final Histogram peerRoundTrip = registry.histogram(
            "etcd_network_peer_round_trip_time_seconds", "Round-trip time of pings to a peer.", 0.0001, 16, "To");
    final SetGauge knownPeers = registry.setGauge(
            "etcd_network_known_peers", "1 for each cluster member, including this one.", "Local", "Remote");
    final SetGauge alarms = registry.setGauge(
            "etcd_debugging_server_alarms",
            "1 for each active alarm and the member that raised it.",
            "server_id",
            "alarm_type");
    final SetGauge activePeers =
            registry.setGauge("etcd_network_active_peers", "1 for each connected peer.", "Local", "Remote");
    final SnapshotTransfers snapshotSends = snapshotTransfers("send", "To");
    final SnapshotTransfers snapshotReceives = snapshotTransfers("receive", "From");

    // HTTP endpoints

    public final Counter healthSuccess = registry.counter("etcd_server_health_success", "Successful /health checks.");
    public final Counter healthFailures = registry.counter("etcd_server_health_failures", "Failed /health checks.");
    public final Gauge scrapesInFlight =
            registry.gauge("promhttp_metric_handler_requests_in_flight", "Scrapes in progress.");
    private final Counter scrapes =
            registry.counter("promhttp_metric_handler_requests_total", "Scrapes by HTTP status code.", "code");
    private final Gauge healthCheck = registry.gauge(
            "etcd_server_healthcheck", "1 if the last run of the check passed, otherwise 0.", "name", "type");
    private final Counter healthChecks = registry.counter(
            "etcd_server_healthchecks_total", "Health check runs by result.", "name", "status", "type");

    private volatile Runnable beforeScrape = () -> {};

    public Metrics() {
        registry.gauge("etcd_server_version", "The etcd version as a label; always 1.", "server_version")
                .labelValues(Version.ETCD)
                .set(1);
        registry.gauge("nightjar_build_info", "The Nightjar version as a label; always 1.", "version")
                .labelValues(Version.NIGHTJAR)
                .set(1);
        for (String code : List.of("200", "500", "503")) {
            scrapes.initLabelValues(code);
        }
        compactRevision.bind(() -> -1);
        RuntimeMetrics.register(registry);
        PlaceholderMetrics.register(registry);
    }

    /** Returns all metrics in the Prometheus text format. May block, so it must not be called on an event loop. */
    public String text() {
        beforeScrape.run();
        return MetricsText.write(registry.scrape());
    }

    /** Returns the series of the families whose names match. May block like {@link #text}. */
    public List<MetricSample> samples(Predicate<String> names) {
        beforeScrape.run();
        return registry.scrape().stream()
                .filter(family -> names.test(family.getMetadata().getOriginalName()))
                .flatMap(family ->
                        family.getDataPoints().stream().map(point -> MetricSample.of(family.getMetadata(), point)))
                .toList();
    }

    /** Sets a task that runs on the scraping thread before each scrape. It may block briefly. */
    void beforeScrape(Runnable task) {
        beforeScrape = task;
    }

    /** Counts an accepted call under the API version from the client's metadata. */
    public void recordClientRequest(boolean stream, @Nullable String apiVersion) {
        ClientRequests requests = unknownVersion;
        if (apiVersion != null && apiVersion.length() <= MAX_CLIENT_VERSION_LENGTH) {
            ClientRequests known = requestsByVersion.get(apiVersion);
            if (known == null && requestsByVersion.size() < MAX_CLIENT_VERSIONS) {
                known = requestsByVersion.computeIfAbsent(apiVersion, ClientRequests::new);
            }
            requests = known == null ? unknownVersion : known;
        }
        (stream ? requests.stream : requests.unary).inc();
    }

    /** Records the result of one check; {@code type} is {@code livez} or {@code readyz}. */
    public void recordHealthCheck(String type, String name, boolean passed) {
        healthCheck.labelValues(name, type).set(passed ? 1 : 0);
        healthChecks.labelValues(name, passed ? "success" : "error", type).inc();
    }

    public void recordScrape(int httpStatus) {
        scrapes.labelValues(Integer.toString(httpStatus)).inc();
    }

    static double seconds(long nanos) {
        return nanos / 1e9;
    }

    private SnapshotTransfers snapshotTransfers(String direction, String label) {
        String prefix = "etcd_network_snapshot_" + direction + "_";
        String operations = "snapshot " + direction + "s";
        return new SnapshotTransfers(
                registry.counter(prefix + "success", "Successful " + operations + ".", label),
                registry.counter(prefix + "failures", "Failed " + operations + ".", label),
                registry.gauge(prefix + "inflights_total", "In-flight " + operations + ".", label),
                registry.histogram(
                        prefix + "total_duration_seconds",
                        "Duration of successful " + operations + ".",
                        0.1,
                        10,
                        label));
    }

    /** The metrics of Raft snapshot transfers in one direction. */
    record SnapshotTransfers(Counter successes, Counter failures, Gauge inFlight, Histogram duration) {}

    /** The series of one client version. */
    private final class ClientRequests {
        final CounterDataPoint unary;
        final CounterDataPoint stream;

        ClientRequests(String version) {
            unary = clientRequests.labelValues(version, "unary");
            stream = clientRequests.labelValues(version, "stream");
        }
    }
}
