/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.base.GoDuration;
import dev.nightjar.cli.ProgressBar;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.cluster.LoadGenerator.LoadStats;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.MemberHttpClient;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code check} commands, which put a cluster under write load. */
@Command(name = "check", description = "Load test commands. They write keys to the cluster and delete them afterwards.")
public final class CheckCommand extends CommandGroup {

    private static final int PERF_KEY_BYTES = 256;
    private static final int PERF_VALUE_BYTES = 1024;
    private static final double MIN_THROUGHPUT_RATIO = 0.9;
    private static final double MAX_LATENCY_SECONDS = 0.5;
    private static final double MAX_STDDEV_SECONDS = 0.1;

    private static final int DATASCALE_KEY_BYTES = 512;
    private static final int DATASCALE_VALUE_BYTES = 512;
    private static final String MEMORY_METRIC = "process_resident_memory_bytes";
    private static final double MEGABYTE = 1 << 20;

    @Command(name = "perf", description = "Writes at a fixed rate and checks throughput and latency.")
    void perf(
            @Mixin CheckFlags flags,
            @Option(
                            names = "--prefix",
                            paramLabel = "PREFIX",
                            defaultValue = "/etcdctl-check-perf/",
                            description = "Key prefix, which must be unused. Default: ${DEFAULT-VALUE}.")
                    String prefix,
            @Option(
                            names = "--duration",
                            paramLabel = "TIME",
                            defaultValue = "60s",
                            description = "Duration of the check. Default: ${DEFAULT-VALUE}.")
                    Duration duration) {
        CheckFlags.Load load = flags.load();
        Console console = context().console();
        LoadStats stats;
        try (LoadGenerator generator = new LoadGenerator(console, context().connectionOptions(), prefix)) {
            console.err()
                    .print("Writing " + load.putsPerSecond() + " keys per second for "
                            + GoDuration.format(duration.toNanos()) + "\n");
            RateLimiter limiter = new RateLimiter(console, load.putsPerSecond(), duration);
            try (ProgressBar progress = ProgressBar.ofDuration(console.err(), "Writing", duration)) {
                stats = generator.put(load.clients(), PERF_KEY_BYTES, PERF_VALUE_BYTES, () -> {
                    boolean acquired = limiter.acquire();
                    progress.add(acquired ? 1 : 0);
                    return acquired;
                });
            }
            generator.delete(flags.compact, flags.defragment);
        }
        boolean passed = stats.printErrors(console.out());
        int perSecond = (int) stats.perSecond() + 1;
        passed &= report(
                stats.perSecond() > MIN_THROUGHPUT_RATIO * load.putsPerSecond(),
                "PASS: Throughput is " + perSecond + " writes/s",
                "FAIL: Throughput too low: " + perSecond + " writes/s");
        String slowest = seconds(stats.slowestSeconds());
        passed &= report(
                stats.slowestSeconds() <= MAX_LATENCY_SECONDS,
                "PASS: Slowest request took " + slowest,
                "Slowest request took too long: " + slowest);
        String stddev = seconds(stats.stddevSeconds());
        passed &= report(
                stats.stddevSeconds() <= MAX_STDDEV_SECONDS, "PASS: Stddev is " + stddev, "Stddev too high: " + stddev);
        if (!report(passed, "PASS", "FAIL")) {
            throw new CtlException(ExitCode.ERROR, "");
        }
    }

    @Command(
            name = "datascale",
            description = "Writes a fixed number of keys and reports the memory growth of the first endpoint.")
    void datascale(
            @Mixin CheckFlags flags,
            @Option(
                            names = "--prefix",
                            paramLabel = "PREFIX",
                            defaultValue = "/etcdctl-check-datascale/",
                            description = "Key prefix, which must be unused. Default: ${DEFAULT-VALUE}.")
                    String prefix) {
        CheckFlags.Load load = flags.load();
        Console console = context().console();
        ConnectionOptions options = context().connectionOptions();
        LoadStats stats;
        double bytes;
        try (LoadGenerator generator = new LoadGenerator(console, options, prefix)) {
            double before = MemberHttpClient.metric(options, options.endpoints().getFirst(), MEMORY_METRIC);
            console.out()
                    .print("Start data scale check for work load [" + load.keys() + " key-value pairs, "
                            + (DATASCALE_KEY_BYTES + DATASCALE_VALUE_BYTES) + " bytes per key-value, " + load.clients()
                            + " concurrent clients].\n");
            console.out().flush();
            AtomicInteger remaining = new AtomicInteger(load.keys());
            stats = generator.put(
                    load.clients(), DATASCALE_KEY_BYTES, DATASCALE_VALUE_BYTES, () -> remaining.getAndDecrement() > 0);
            bytes = MemberHttpClient.metric(options, options.endpoints().getFirst(), MEMORY_METRIC) - before;
            generator.delete(flags.compact, flags.defragment);
        }
        if (!stats.printErrors(console.out())) {
            throw new CtlException(ExitCode.ERROR, "");
        }
        console.out()
                .print(String.format(
                        Locale.ROOT, "PASS: Approximate system memory used : %.2f MB.%n", bytes / MEGABYTE));
    }

    private static String seconds(double seconds) {
        return String.format(Locale.ROOT, "%fs", seconds);
    }

    private boolean report(boolean passed, String passMessage, String failMessage) {
        context().console().out().print((passed ? passMessage : failMessage) + "\n");
        return passed;
    }

    /** Options shared by both checks. */
    static final class CheckFlags {

        @Option(
                names = "--load",
                paramLabel = "s|m|l|xl",
                defaultValue = "s",
                description = "Workload size: small, medium, large or extra large. Default: ${DEFAULT-VALUE}.")
        private String load = "s";

        @Option(names = "--auto-compact", description = "Compact the history after the check.")
        private boolean compact;

        @Option(names = "--auto-defrag", description = "Defragment each endpoint after the check.")
        private boolean defragment;

        /**
         * A workload size.
         *
         * @param putsPerSecond target rate of {@code check perf}
         * @param keys key count of {@code check datascale}
         */
        record Load(int clients, int putsPerSecond, int keys) {}

        /** Returns the workload selected by {@code --load}. */
        Load load() {
            return switch (load) {
                case "s", "small" -> new Load(50, 150, 10_000);
                case "m", "medium" -> new Load(200, 1000, 100_000);
                case "l", "large" -> new Load(500, 8000, 1_000_000);
                case "xl", "xLarge" -> new Load(1000, 15_000, 3_000_000);
                default -> throw new CtlException(ExitCode.UNSUPPORTED, "unknown load option " + load);
            };
        }
    }

    /**
     * Spaces operations evenly at a fixed rate for a fixed duration. Missed slots are skipped, so there are no bursts.
     * Thread-safe.
     */
    static final class RateLimiter {

        private final Console console;
        private final long intervalNanos;
        private final long endNanos;
        private long nextNanos; // guarded by this

        RateLimiter(Console console, int perSecond, Duration duration) {
            this.console = console;
            this.intervalNanos = Duration.ofSeconds(1).dividedBy(perSecond).toNanos();
            this.nextNanos = console.nanoTime().getAsLong();
            this.endNanos = nextNanos + duration.toNanos();
        }

        /** Blocks until the next slot. Returns false once the duration has elapsed. */
        boolean acquire() {
            long now = console.nanoTime().getAsLong();
            long slotNanos;
            synchronized (this) {
                slotNanos = nextNanos - now > 0 ? nextNanos : now;
                if (slotNanos - endNanos >= 0) {
                    return false;
                }
                nextNanos = slotNanos + intervalNanos;
            }
            for (long remaining = slotNanos - now;
                    remaining > 0;
                    remaining = slotNanos - console.nanoTime().getAsLong()) {
                console.pause().accept(Duration.ofNanos(remaining));
            }
            return true;
        }
    }
}
