/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** An etcd process of the version that Nightjar is compatible with, or of an earlier one. Not thread-safe. */
public class EtcdProcess extends ServerUnderTest {
    private final Path program;

    EtcdProcess(Path directory, List<String> flags) {
        this(EtcdBinaries.LATEST, directory, flags);
    }

    EtcdProcess(String version, Path directory, List<String> flags) {
        super(directory, flags);
        program = EtcdBinaries.etcd(version);
    }

    @Override
    protected List<String> program() {
        return List.of(program.toString());
    }

    @Override
    public void trimMemory() {
        // The Go runtime releases memory on its own and cannot be triggered externally.
    }

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }

    /**
     * A follower in a three-member etcd cluster. The other two members start first, so they have elected a leader when
     * it joins.
     */
    static final class EtcdFollower extends EtcdProcess {
        private static final String CLUSTER_VERSION_SET = "updated cluster version";

        private final List<EtcdProcess> others;

        private EtcdFollower(Path directory, List<String> flags, List<EtcdProcess> others) {
            super(directory, flags);
            this.others = others;
        }

        /**
         * @param flags flags for all three members, except that only the follower gets a quota: the files of etcd's
         *     members differ in size, so another one could raise an alarm first
         */
        static EtcdFollower of(Path directory, List<String> flags) {
            List<String> names = List.of("verify", "second", "third");
            List<String> urls =
                    names.stream().map(_ -> "http://127.0.0.1:" + Ports.free()).toList();
            String initialCluster = IntStream.range(0, names.size())
                    .mapToObj(i -> names.get(i) + "=" + urls.get(i))
                    .collect(Collectors.joining(","));
            List<List<String>> memberFlags = new ArrayList<>();
            for (int i = 0; i < names.size(); i++) {
                Stream<String> peerFlags = Stream.of(
                        "--name=" + names.get(i),
                        "--listen-peer-urls=" + urls.get(i),
                        "--initial-advertise-peer-urls=" + urls.get(i),
                        "--initial-cluster=" + initialCluster);
                boolean isFollower = i == 0;
                memberFlags.add(Stream.concat(flags.stream(), peerFlags)
                        .filter(flag -> isFollower || !flag.startsWith("--quota-backend-bytes="))
                        .toList());
            }
            return new EtcdFollower(
                    directory,
                    memberFlags.getFirst(),
                    List.of(
                            new EtcdProcess(directory.resolve("second"), memberFlags.get(1)),
                            new EtcdProcess(directory.resolve("third"), memberFlags.get(2))));
        }

        @Override
        public void start() {
            boolean isNew = others.stream().noneMatch(EtcdProcess::isAlive);
            if (isNew) {
                others.forEach(EtcdProcess::launch);
                others.forEach(other -> other.output().await(READY, START_TIMEOUT));
            }
            super.start();
            if (isNew) { // takes seconds; until then a follower drops proposals under load
                var _ = output().await(CLUSTER_VERSION_SET, START_TIMEOUT);
            }
        }

        @Override
        public void close() {
            super.close();
            others.forEach(EtcdProcess::close);
        }
    }
}
