/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.S3Server;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A server process of a {@link RecoveryEpisode}, as its operator and its clients see it. Not thread-safe. */
final class EpisodeMember implements AutoCloseable {
    /** Detects a hang, also while other episodes use the CPUs. */
    static final Duration TIMEOUT = Duration.ofMinutes(3);

    private static final List<String> FLAGS =
            List.of("--heartbeat-interval=50", "--election-timeout=500", "--strict-reconfig-check=false");

    final String name;
    final NightjarProcess process;
    final ApiClient api;
    private boolean started;
    private boolean restoresAtStart;
    private int movedAside;

    EpisodeMember(Path parent, String name) {
        this.name = name;
        process = new NightjarProcess(parent.resolve(name), S3Server.JAVA_OPTIONS);
        api = new ApiClient(process.endpoint());
    }

    String peerUrl() {
        return "http://127.0.0.1:" + process.peerPort();
    }

    Path volume() {
        return process.dataDirectory();
    }

    static String initialCluster(List<EpisodeMember> members) {
        return members.stream()
                .map(member -> member.name + "=" + member.peerUrl())
                .collect(Collectors.joining(",", "--initial-cluster=", ""));
    }

    /** Does not wait. A later flag overrides an earlier one. */
    void start(List<String> flags) {
        process.launchWith(Stream.of(List.of("--name=" + name), FLAGS, flags)
                .flatMap(List::stream)
                .toArray(String[]::new));
        started = true;
        restoresAtStart = flags.contains("--backup-restore=if-exists") && !flags.contains("--backup-restore=never");
    }

    boolean restoresAtStart() {
        return restoresAtStart;
    }

    /** Whether it is meant to run, even if it has exited. */
    boolean isStarted() {
        return started;
    }

    void stop(boolean gracefully) {
        if (gracefully && process.isAlive()) {
            var _ = process.terminate();
        }
        process.close();
        started = false;
    }

    /** Stops it, and empties it without deleting anything. */
    void moveDataAside() {
        stop(false);
        FileTrees.move(volume().resolve("member"), process.logFile().resolveSibling("aside-" + ++movedAside));
    }

    /** Returns the keys, if it serves a linearizable read. */
    Optional<Set<String>> read() {
        RangeRequest all = RangeRequest.newBuilder()
                .setKey(ApiClient.ZERO)
                .setRangeEnd(ApiClient.ZERO)
                .build();
        try {
            api.resetBackoff();
            return Optional.of(api.kv().withDeadlineAfter(2, TimeUnit.SECONDS).range(all).getKvsList().stream()
                    .map(entry -> entry.getKey().toStringUtf8())
                    .collect(Collectors.toCollection(TreeSet::new)));
        } catch (StatusRuntimeException _) {
            return Optional.empty();
        }
    }

    long put(String key) {
        long[] revision = {0};
        Await.untilSuccess("a put on " + name, TIMEOUT, () -> {
            api.resetBackoff();
            revision[0] = api.put(key, "");
        });
        return revision[0];
    }

    /** Returns why it has exited by itself, or the last reason for waiting in this run that matches a pattern. */
    Optional<String> complaint(Pattern reason) {
        if (!started) {
            return Optional.empty();
        } else if (process.isAlive()) {
            return lastLine(line -> line.contains("waits for its cluster")
                    && reason.matcher(line).find());
        }
        assertThat(process.awaitExit(TIMEOUT))
                .as("the exit code of %s after %s", name, process.output().tail())
                .isEqualTo(1);
        return lastLine(line -> line.contains("\"level\":\"fatal\""))
                .or(() -> Optional.of(process.output().tail()));
    }

    boolean hasNotWaitedForArchive() {
        return lastLine(line -> line.contains("serving before the history has been compared"))
                .isPresent();
    }

    private Optional<String> lastLine(Predicate<String> filter) {
        return process.output().lines().reversed().stream().filter(filter).findFirst();
    }

    @Override
    public void close() {
        api.close();
        process.close();
    }

    @Override
    public String toString() {
        return name;
    }
}
