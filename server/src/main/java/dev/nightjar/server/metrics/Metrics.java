/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.server.config.Version;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import io.prometheus.metrics.core.datapoints.GaugeDataPoint;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.Histogram;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Every metric of a server, under etcd's names. Any thread; one instance for each server, so that several in one
 * process do not mix.
 *
 * <p>What happens in the server layer is counted here: {@code metrics.proposalsFailed.inc()}. What other layers know is
 * read from them at each scrape: {@code metrics.keysTotal.follow(store::keyCount)}. A metric with labels is resolved to
 * its series once, by the methods at the end, and the series kept by the caller. Times are observed in seconds, see
 * {@link #seconds}. Names ending in {@code _total} are gauges where etcd has gauges.
 */
public final class Metrics extends MetricFamilies {
    /** The media type of {@link #text}. */
    public static final String CONTENT_TYPE = MetricsText.CONTENT_TYPE;

    /** Distinct versions that clients may claim before further ones are counted together: each is a series for good. */
    static final int MAX_CLIENT_VERSIONS = 32;

    /** A longer version counts as unknown, or any client could add megabytes to every scrape. */
    private static final int MAX_CLIENT_VERSION_LENGTH = 64;

    private static final String PENDING_EVENTS =
            "Always 0: events are queued for no stream, they wait in the history that all share.";

    // Server and log

    public final LiveGauge hasLeader = live("etcd_server_has_leader", "1 if this member knows a leader, else 0.");
    public final LiveGauge isLeader = live("etcd_server_is_leader", "1 while this member leads, else 0.");
    public final LiveGauge isLearner = live("etcd_server_is_learner", "1 while this member is a learner, else 0.");
    public final LiveGauge stalled = live(
            "nightjar_server_stalled", "1 while this member is blocked writing its log or vote, or applying, else 0.");
    public final LiveGauge diskFull =
            live("nightjar_server_disk_full", "1 while the disk of this member's store or log is full, else 0.");
    public final LiveCounter leaderChangesSeen = read(
            "etcd_server_leader_changes_seen_total", "Times that a leader appeared, the first one of a run included.");
    public final LiveGauge proposalsCommitted =
            live("etcd_server_proposals_committed_total", "Index up to which log entries are committed.");
    public final LiveGauge proposalsApplied =
            live("etcd_server_proposals_applied_total", "Index up to which log entries are applied.");
    public final LiveGauge proposalsPending =
            live("etcd_server_proposals_pending", "Proposals that wait for their result.");
    public final CounterDataPoint proposalsFailed =
            counter("etcd_server_proposals_failed_total", "Proposals that were refused or timed out.");
    public final CounterDataPoint slowApplies =
            counter("etcd_server_slow_apply_total", "Applies and reads that took longer than they should.");
    public final LiveCounter slowReadIndexes =
            read("etcd_server_slow_read_indexes_total", "Reads that no leader has confirmed in time.");
    public final LiveCounter readIndexesFailed = read(
            "etcd_server_read_indexes_failed_total",
            "Times that a read was not confirmed by a leader, and asked again.");
    public final CounterDataPoint lateHeartbeats = counter(
            "etcd_server_heartbeat_send_failures_total",
            "Heartbeats that this member, as leader, has sent more than an interval too late.");
    public final CounterDataPoint learnersPromoted = counter(
            "etcd_server_learner_promote_successes", "Learners that became voters because a client asked this member.");
    public final GaugeDataPoint installingSnapshots = Gauge.builder()
            .withoutExemplars()
            .name("etcd_server_snapshot_apply_in_progress_total")
            .help("1 while a snapshot of another member takes the place of the store, else 0.")
            .register(registry);
    public final LiveGauge quotaBackendBytes =
            live("etcd_server_quota_backend_bytes", "Size of the store at which writes are refused, in bytes.");
    public final CounterDataPoint healthSuccess =
            counter("etcd_server_health_success", "Requests of /health that found the server healthy.");
    public final CounterDataPoint healthFailures =
            counter("etcd_server_health_failures", "Requests of /health that found the server unhealthy.");

    // Disk

    public final DistributionDataPoint walFsyncDuration =
            histogram("etcd_disk_wal_fsync_duration_seconds", "Time of one fsync of the log.", 0.001, 14);
    public final DistributionDataPoint walWriteDuration =
            histogram("etcd_disk_wal_write_duration_seconds", "Time of one write to the log.", 0.001, 14);
    public final LiveGauge walWriteBytes = live("etcd_disk_wal_write_bytes_total", "Bytes written to the log.");
    public final DistributionDataPoint backendCommitDuration =
            histogram("etcd_disk_backend_commit_duration_seconds", "Time of one commit to the store.", 0.001, 14);
    public final DistributionDataPoint backendSnapshotDuration = histogram(
            "etcd_disk_backend_snapshot_duration_seconds", "Time to send the whole store to a client.", 0.01, 17);
    public final DistributionDataPoint snapshotSaveDuration = histogram(
            "etcd_debugging_snap_save_total_duration_seconds",
            "Time to save a snapshot of the log, which is links to the store's files.",
            0.001,
            14);
    public final DistributionDataPoint snapshotInstallDuration = histogram(
            "etcd_snap_db_save_total_duration_seconds",
            "Time in which a snapshot of another member took the place of the store.",
            0.1,
            10);
    public final DistributionDataPoint defragDuration =
            histogram("etcd_disk_backend_defrag_duration_seconds", "Time of one defragmentation.", 0.1, 13);
    public final GaugeDataPoint defragInFlight = Gauge.builder()
            .withoutExemplars()
            .name("etcd_disk_defrag_inflight")
            .help("Defragmentations that are under way.")
            .register(registry);

    // Keys and revisions

    public final LiveGauge dbTotalSize =
            live("etcd_mvcc_db_total_size_in_bytes", "Bytes that the store takes on disk.");
    public final LiveGauge dbTotalSizeInUse =
            live("etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes of the store that hold live data.");
    public final LiveGauge removedBytes = live(
            "nightjar_store_removed_bytes",
            "Bytes of deleted files that may still be read, so that the disk keeps them.");
    public final CounterDataPoint scrubbedBytes =
            counter("nightjar_store_scrubbed_bytes_total", "Bytes of the store verified in the background.");
    public final CounterDataPoint scrubFailures =
            counter("nightjar_store_scrub_failures_total", "Scrub passes that ended at a corrupt or unreadable file.");
    public final LiveGauge lastScrub = live(
            "nightjar_store_last_scrub_timestamp_seconds",
            "Unix time at which the last complete scrub pass ended, 0 if there was none.");
    public final LiveGauge requestBudgetUsed = live(
            "nightjar_request_budget_used_bytes", "Memory reserved for client connections, open calls and requests.");
    public final LiveGauge requestBudgetLimit = live(
            "nightjar_request_budget_limit_bytes",
            "Size of the budget for client connections, open calls and requests.");
    public final LiveCounter requestBudgetRejections = read(
            "nightjar_request_budget_rejections_total",
            "Calls, requests and connections that were rejected or evicted because the budget was exhausted.");
    public final LiveCounter ranges = read("etcd_mvcc_range_total", "Range operations.");
    public final LiveCounter puts = read("etcd_mvcc_put_total", "Put operations.");
    public final LiveCounter deletes = read("etcd_mvcc_delete_total", "Delete operations.");
    public final LiveCounter txns = read("etcd_mvcc_txn_total", "Transactions of more than one operation.");
    public final DistributionDataPoint hashDuration =
            histogram("etcd_mvcc_hash_duration_seconds", "Time of one hash of all that is replicated.", 0.01, 15);
    public final DistributionDataPoint hashRevDuration = histogram(
            "etcd_mvcc_hash_rev_duration_seconds", "Time of one hash of the keys up to a revision.", 0.01, 15);
    public final LiveGauge keysTotal = live("etcd_debugging_mvcc_keys_total", "Keys that exist now.");
    public final LiveGauge currentRevision = live("etcd_debugging_mvcc_current_revision", "The newest revision.");
    public final LiveGauge compactRevision =
            live("etcd_debugging_mvcc_compact_revision", "The compacted revision, -1 if there is none.");
    public final LiveGauge totalPutSize =
            live("etcd_debugging_mvcc_total_put_size_in_bytes", "Bytes of keys and values put since the start.");
    public final LiveCounter compactedKeys =
            read("etcd_debugging_mvcc_db_compaction_keys_total", "Changes that compaction has forgotten.");
    public final LiveGauge lastCompaction =
            live("etcd_debugging_mvcc_db_compaction_last", "Unix time of the last compaction, 0 if there was none.");
    public final DistributionDataPoint compactionDuration = histogram(
            "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", "Time of one compaction.", 100, 14);
    public final DistributionDataPoint compactionPause = histogram(
            "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
            "Time of one step of a compaction, in which it forgets what is superseded.",
            0.5,
            14);
    public final DistributionDataPoint packingPause = histogram(
            "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
            "Time of one step of giving back the disk space of what was forgotten.",
            1,
            13);
    public final LiveGauge openReads =
            live("etcd_mvcc_db_open_read_transactions", "Revisions that running reads keep from compaction.");

    // Leases

    public final LiveCounter leasesGranted = read("etcd_debugging_lease_granted_total", "Leases made.");
    public final LiveCounter leasesRevoked = read("etcd_debugging_lease_revoked_total", "Leases ended.");
    public final LiveCounter leasesExpired =
            read("etcd_debugging_server_lease_expired_total", "Leases that this member ended for want of renewal.");
    public final CounterDataPoint leasesRenewed =
            counter("etcd_debugging_lease_renewed_total", "Renewals that this member answered.");
    public final DistributionDataPoint leaseTtl =
            histogram("etcd_debugging_lease_ttl_total", "Seconds that leases were granted for.", 1, 24);
    public final LiveGauge leases = live("nightjar_lease_leases", "Leases that exist now.");

    public final LiveGauge authRevision = live("etcd_debugging_auth_revision", "The revision of users and roles.");

    // Watches

    public final LiveGauge watchStreams = live("etcd_debugging_mvcc_watch_stream_total", "Open watch streams.");
    public final LiveGauge watchers = live("etcd_debugging_mvcc_watcher_total", "Watchers.");
    public final LiveGauge slowWatchers =
            live("etcd_debugging_mvcc_slow_watcher_total", "Watchers that are behind the newest revision.");
    public final LiveCounter events = read("etcd_debugging_mvcc_events_total", "Events sent to watchers.");
    public final LiveGauge pendingEvents = live("etcd_debugging_mvcc_pending_events_total", PENDING_EVENTS);
    public final LiveGauges watcherStates = live(
            "nightjar_watch_watchers",
            "Watchers: synced, unsynced (being caught up), or victims of a client that does not read.",
            "state");
    public final LiveGauges watchLag = live(
            "nightjar_watch_lag_revisions",
            "Revisions that watchers are behind, over those that are not synced: median, 99th percentile, greatest.",
            "quantile");
    public final LiveGauge watchQueuedBytes =
            live("nightjar_watch_queued_bytes", "Bytes written to watch streams that clients have not taken yet.");
    public final LiveGauge stalledStreams = live(
            "nightjar_watch_stalled_streams",
            "Watch streams that have taken nothing for half a minute while events wait for them.");
    public final CounterDataPoint watchBytesSent =
            counter("nightjar_watch_sent_bytes_total", "Bytes of watch responses.");
    public final LiveCounter catchUpScans =
            read("nightjar_watch_catch_up_scans_total", "Scans of the history for watchers that lag.");
    public final LiveCounter catchUpChanges =
            read("nightjar_watch_catch_up_changes_total", "Changes that those scans looked at.");

    // Clients

    public final CounterDataPoint clientBytesSent =
            counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of messages sent to clients.");
    public final CounterDataPoint clientBytesReceived =
            counter("etcd_network_client_grpc_received_bytes_total", "Bytes of messages received from clients.");

    // Other members

    public final NetworkMetrics network = new NetworkMetrics(this);

    // Scrapes

    public final GaugeDataPoint scrapesInFlight = Gauge.builder()
            .withoutExemplars()
            .name("promhttp_metric_handler_requests_in_flight")
            .help("Scrapes that are being served.")
            .register(registry);

    // With labels

    private final Counter scrapes =
            labelled("promhttp_metric_handler_requests_total", "Scrapes by HTTP status code.", "code");
    private final Histogram requestDuration = labelled(
            "etcd_server_request_duration_seconds", "Time from request to result.", 0.001, 14, "success", "type");
    private final Histogram applyDuration = labelled(
            "etcd_server_apply_duration_seconds", "Time to apply a command.", 0.0001, 20, "op", "success", "version");
    private final Histogram rangeDuration =
            labelled("etcd_server_range_duration_seconds", "Time of one range read.", 0.0001, 20, "success");
    private final Counter clientRequests =
            labelled("etcd_server_client_requests_total", "Calls that were accepted.", "client_api_version", "type");
    private final Counter streamFailures = labelled(
            "etcd_network_server_stream_failures_total",
            "Streams ended for want of a response (send) or because of a request that cannot be read (receive).",
            "API",
            "Type");
    private final Gauge serverId = gauge("etcd_server_id", "This member's id; always 1.", "server_id");
    private final Gauge serverVersion = gauge("etcd_server_version", "Version; always 1.", "server_version");
    private final Gauge features = gauge(
            "etcd_server_feature_enabled", "1 if what the name stands for is switched on, else 0.", "name", "stage");
    private final Counter promotionFailures = labelled(
            "etcd_server_learner_promote_failures", "Promotions that this member has refused, by the error.", "Reason");
    private final Gauge goVersion =
            gauge("etcd_server_go_version", "What the program runs on; always 1.", "server_go_version");
    public final LiveLabel clusterVersion = new LiveLabel(
            registry, "etcd_cluster_version", "1 for the cluster's version, 0 for earlier ones.", "cluster_version");
    private final Gauge healthCheck =
            gauge("etcd_server_healthcheck", "1 if the check passed when it last ran, else 0.", "name", "type");
    private final Counter healthChecks =
            labelled("etcd_server_healthchecks_total", "Runs of a check.", "name", "status", "type");

    final LiveCounters grpcStarted = read("grpc_server_started_total", "Calls that began.", GrpcMetrics.LABELS);
    final LiveCounters grpcHandled =
            read("grpc_server_handled_total", "Calls that ended, by status code.", GrpcMetrics.LABELS_AND_CODE);
    final LiveCounters grpcReceived =
            read("grpc_server_msg_received_total", "Messages received from clients.", GrpcMetrics.LABELS);
    final LiveCounters grpcSent = read("grpc_server_msg_sent_total", "Messages sent to clients.", GrpcMetrics.LABELS);

    private volatile Runnable preparation = () -> {};
    private final ConcurrentHashMap<String, ClientRequests> requestsByVersion = new ConcurrentHashMap<>();
    private final ClientRequests unknownVersion = new ClientRequests("unknown");

    public Metrics() {
        serverVersion.labelValues(Version.ETCD).set(1);
        goVersion.labelValues("java" + Runtime.version().feature()).set(1);
        for (String code : new String[] {"200", "500", "503"}) {
            scrapes.initLabelValues(code);
        }
        labels.put("etcd_cluster_version", List.of("cluster_version"));
        compactRevision.follow(() -> -1);
        new RuntimeMetrics(registry).register();
        ForeignMetrics.register(registry);
    }

    /** Has something done before each scrape, by the thread that makes it; it may take some tenths of a second. */
    public void prepareWith(Runnable preparation) {
        this.preparation = preparation;
    }

    /** All of it, as Prometheus text of type {@link #CONTENT_TYPE}. Asks every source, so not on an event loop. */
    public String text() {
        preparation.run();
        return MetricsText.write(registry.scrape());
    }

    /** Nanoseconds as a histogram takes them. */
    public static double seconds(long nanos) {
        return nanos / 1e9;
    }

    /** The series of one kind of request: {@code Put}, {@code Range}, …. To be kept. */
    public DistributionDataPoint requestDuration(String type, boolean success) {
        return requestDuration.labelValues(Boolean.toString(success), type);
    }

    /** The series of one kind of command. To be kept. */
    public DistributionDataPoint applyDuration(String op, boolean success) {
        return applyDuration.labelValues(op, Boolean.toString(success), "v3");
    }

    /** The series of failures of one API's streams; {@code type} is send or receive. To be kept. */
    public CounterDataPoint streamFailures(String api, String type) {
        return streamFailures.labelValues(api, type);
    }

    /** The series of range reads. To be kept. */
    public DistributionDataPoint rangeDuration(boolean success) {
        return rangeDuration.labelValues(Boolean.toString(success));
    }

    /** Counts one accepted call; {@code apiVersion} is what the client said in its headers. */
    public void clientRequest(boolean stream, @Nullable String apiVersion) {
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

    /** Tells which member this is; the id's text form. */
    public void serverId(String id) {
        serverId.labelValues(id).set(1);
    }

    /** Counts a promotion that a client was refused. */
    public void promotionFailed(String error) {
        promotionFailures.labelValues(error).inc();
    }

    /** Tells whether a feature is on; {@code stage} is that of etcd: ALPHA, BETA, or empty once there is no doubt. */
    public void feature(String name, String stage, boolean on) {
        features.labelValues(name, stage).set(on ? 1 : 0);
    }

    /** The time that calls take, by method; there only once this is asked for, as few want so many series. */
    Histogram handlingSeconds() {
        String name = "grpc_server_handling_seconds";
        labels.put(name, List.of(GrpcMetrics.LABELS));
        return Histogram.builder()
                .withoutExemplars()
                .name(name)
                .help("Time from the beginning of a call to its end. Only with `--metrics=extensive`.")
                .classicOnly()
                .labelNames(GrpcMetrics.LABELS)
                .register(registry);
    }

    /** Counts one run of a check of {@code livez} or {@code readyz}. */
    public void healthCheck(String type, String name, boolean passed) {
        healthCheck.labelValues(name, type).set(passed ? 1 : 0);
        healthChecks.labelValues(name, passed ? "success" : "error", type).inc();
    }

    /** Counts one answered scrape. */
    public void scraped(int status) {
        scrapes.labelValues(Integer.toString(status)).inc();
    }

    /** The two series of one client version. */
    private final class ClientRequests {
        final CounterDataPoint unary;
        final CounterDataPoint stream;

        ClientRequests(String version) {
            unary = clientRequests.labelValues(version, "unary");
            stream = clientRequests.labelValues(version, "stream");
        }
    }
}
