/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import static dev.nightjar.server.config.Flag.Section.LIMITS;

import dev.nightjar.common.Throttle;
import java.time.Duration;
import java.util.List;

/**
 * The flags that limit what clients may ask for and how long things take: their rows of the table, and what is made of
 * them. Stateless.
 */
final class RequestFlags {
    static final Flag<Long> MAX_REQUEST_BYTES =
            new Flag<>(LIMITS, "max-request-bytes", FlagType.UINT, "1572864", "Largest client request, in bytes.");
    static final Flag<Long> MAX_TXN_OPS =
            new Flag<>(LIMITS, "max-txn-ops", FlagType.UINT, "128", "Most operations in one transaction.");
    static final Flag<Long> MAX_CONCURRENT_STREAMS = new Flag<>(
            LIMITS,
            "max-concurrent-streams",
            FlagType.UINT32,
            "4294967295",
            "Most calls at a time on one client connection.");
    static final Flag<Long> MAX_UNREAD_BYTES = new Flag<>(
            LIMITS,
            "max-unread-bytes",
            FlagType.UINT,
            "134217728",
            "What may wait in memory for watchers and other streams that do not read, over all"
                    + " connections; at most an eighth of what the heap may have. The more of it is taken, the less"
                    + " a stream may queue; none ever loses an event by that.");
    static final Flag<Duration> WATCH_PROGRESS_NOTIFY_INTERVAL = new Flag<>(
            LIMITS,
            "watch-progress-notify-interval",
            FlagType.DURATION,
            "0s",
            "Time without events after which watchers that asked for it are told how far they are. 0"
                    + " means 10m, less than 100ms is taken as 100ms.");
    static final Flag<Duration> GRPC_KEEPALIVE_MIN_TIME = new Flag<>(
            LIMITS,
            "grpc-keepalive-min-time",
            FlagType.DURATION,
            "5s",
            "A client that pings more often than this is disconnected.");
    static final Flag<Duration> GRPC_KEEPALIVE_INTERVAL = new Flag<>(
            LIMITS,
            "grpc-keepalive-interval",
            FlagType.DURATION,
            "2h0m0s",
            "Time without traffic after which the server pings a client. 0 means never.");
    static final Flag<Duration> GRPC_KEEPALIVE_TIMEOUT = new Flag<>(
            LIMITS,
            "grpc-keepalive-timeout",
            FlagType.DURATION,
            "20s",
            "Time after such a ping within which the client must answer. 0 means that the server does not" + " ping.");

    static final Flag<Duration> MAX_THROTTLE_DELAY = new Flag<>(
            LIMITS,
            "max-throttle-delay",
            FlagType.DURATION,
            GoDuration.format(Throttle.DEFAULT_MAX_DELAY),
            "Maximum delay between slices of deferrable work (watch dispatch under load, watcher catch-up, compaction, snapshot transfer) while clients are writing. 0 disables throttling. Not an etcd flag.");

    static final List<Flag<?>> ALL = List.of(
            MAX_REQUEST_BYTES,
            MAX_TXN_OPS,
            MAX_CONCURRENT_STREAMS,
            MAX_UNREAD_BYTES,
            WATCH_PROGRESS_NOTIFY_INTERVAL,
            GRPC_KEEPALIVE_MIN_TIME,
            GRPC_KEEPALIVE_INTERVAL,
            GRPC_KEEPALIVE_TIMEOUT,
            MAX_THROTTLE_DELAY);

    private static final Duration DEFAULT_PROGRESS_INTERVAL = Duration.ofMinutes(10);
    private static final Duration MIN_PROGRESS_INTERVAL = Duration.ofMillis(100);

    private RequestFlags() {}

    static ServerConfig.Grpc grpc(FlagValues flags) {
        return new ServerConfig.Grpc(
                flags.get(GRPC_KEEPALIVE_MIN_TIME),
                flags.get(GRPC_KEEPALIVE_INTERVAL),
                flags.get(GRPC_KEEPALIVE_TIMEOUT),
                flags.get(MAX_CONCURRENT_STREAMS),
                flags.get(MAX_UNREAD_BYTES),
                flags.get(HttpFlags.ENABLE_GRPC_REFLECTION));
    }

    static ServerConfig.Requests read(FlagValues flags) throws ConfigException {
        Duration progress = flags.get(WATCH_PROGRESS_NOTIFY_INTERVAL);
        if (progress.isZero() || progress.isNegative()) {
            progress = DEFAULT_PROGRESS_INTERVAL;
        } else if (progress.compareTo(MIN_PROGRESS_INTERVAL) < 0) {
            progress = MIN_PROGRESS_INTERVAL;
        }
        return new ServerConfig.Requests(
                within(flags, MAX_REQUEST_BYTES, Integer.MAX_VALUE - ServerConfig.Requests.MESSAGE_OVERHEAD_BYTES),
                within(flags, MAX_TXN_OPS, Integer.MAX_VALUE),
                progress);
    }

    static Duration maxThrottleDelay(FlagValues flags) throws ConfigException {
        Duration delay = flags.get(MAX_THROTTLE_DELAY);
        if (delay.isNegative()) {
            throw new ConfigException(
                    "--max-throttle-delay must not be negative (set to " + GoDuration.format(delay) + ")");
        }
        return delay;
    }

    private static int within(FlagValues flags, Flag<Long> flag, int most) throws ConfigException {
        long value = flags.get(flag);
        if (value > most) {
            throw new ConfigException("--" + flag.name() + " must be at most " + most + " (set to " + value + ")");
        }
        return (int) value;
    }
}
