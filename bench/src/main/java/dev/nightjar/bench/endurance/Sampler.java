/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Disk;
import dev.nightjar.bench.driver.DiskIo;
import dev.nightjar.bench.driver.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Samples the resources of a cluster's first member. Rates cover the time since the last sample. Not thread-safe. */
final class Sampler {
    private static final double MIB = 1 << 20;

    private final List<Member> members;
    private final Member member;
    private DiskIo lastIo;
    private long lastRevision;
    private long lastNanos = System.nanoTime();

    Sampler(Cluster cluster) throws IOException {
        members = cluster.members();
        member = members.getFirst();
        lastIo = DiskIo.of(member.pid());
    }

    /** Returns a mutable map of values by name and unit. */
    Map<String, Double> sample(long revision) throws IOException {
        DiskIo io = DiskIo.of(member.pid());
        long nanos = System.nanoTime();
        double revisions = (double) (revision - lastRevision);
        Map<String, Double> values = new LinkedHashMap<>();
        values.put("Memory, anonymous (MiB)", anonymousMib(member));
        values.put("Memory, file-backed (MiB)", member.memory().orElseThrow().fileBytes() / MIB);
        values.put("Memory of a follower (MiB)", Math.max(anonymousMib(members.get(1)), anonymousMib(members.get(2))));
        values.put("Data directory (MiB)", Disk.usedBytes(member.dataDirectory()) / MIB);
        values.put("Bytes read per revision", io.minus(lastIo).readBytes() / revisions);
        values.put("Bytes written per revision", io.minus(lastIo).writtenBytes() / revisions);
        values.put("Descriptors", countEntries("fd"));
        values.put("Threads", countEntries("task"));
        values.put("Watchers", member.metric("etcd_debugging_mvcc_watcher_total"));
        values.put("Store in use (MiB)", metricMib("etcd_mvcc_db_total_size_in_use_in_bytes"));
        values.put("Revisions per second", revisions * 1e9 / (nanos - lastNanos));
        lastIo = io;
        lastRevision = revision;
        lastNanos = nanos;
        return values;
    }

    double metricMib(String name) throws IOException {
        return member.metric(name) / MIB;
    }

    private static double anonymousMib(Member process) {
        return process.memory().orElseThrow().anonymousBytes() / MIB;
    }

    private double countEntries(String directory) throws IOException {
        try (Stream<Path> entries = Files.list(Path.of("/proc/" + member.pid(), directory))) {
            return (double) entries.count();
        }
    }
}
