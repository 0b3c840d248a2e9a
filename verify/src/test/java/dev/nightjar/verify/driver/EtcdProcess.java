/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A real etcd of the version that Nightjar answers for; owned by the test's thread. */
public class EtcdProcess extends ServerUnderTest {
    private final Path program = Peers.etcd();

    EtcdProcess(Path directory, List<String> flags) {
        super(directory, flags);
    }

    @Override
    protected List<String> program() {
        return List.of(program.toString());
    }

    @Override
    public void settleMemory() {
        // The Go runtime returns memory by itself and offers no request for it.
    }

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }

    /**
     * One of three members of a real etcd, which does not lead: the others start before it, and have a leader when it
     * comes. Owned by the test's thread.
     */
    static final class EtcdFollower extends EtcdProcess {
        private static final String VERSION_KNOWN = "updated cluster version";

        private final List<EtcdProcess> others;

        private EtcdFollower(Path directory, List<String> flags, List<EtcdProcess> others) {
            super(directory, flags);
            this.others = others;
        }

        /** @param flags of all three */
        static EtcdFollower of(Path directory, List<String> flags) {
            List<String> names = List.of("verify", "second", "third");
            List<String> urls =
                    names.stream().map(_ -> "http://127.0.0.1:" + Ports.free()).toList();
            String all = IntStream.range(0, names.size())
                    .mapToObj(i -> names.get(i) + "=" + urls.get(i))
                    .collect(Collectors.joining(","));
            List<List<String>> own = new ArrayList<>();
            for (int i = 0; i < names.size(); i++) {
                Stream<String> place = Stream.of(
                        "--name=" + names.get(i),
                        "--listen-peer-urls=" + urls.get(i),
                        "--initial-advertise-peer-urls=" + urls.get(i),
                        "--initial-cluster=" + all);
                own.add(Stream.concat(flags.stream(), place).toList());
            }
            return new EtcdFollower(
                    directory,
                    own.getFirst(),
                    List.of(
                            new EtcdProcess(directory.resolve("second"), own.get(1)),
                            new EtcdProcess(directory.resolve("third"), own.get(2))));
        }

        @Override
        public void start() {
            boolean isNew = others.stream().noneMatch(EtcdProcess::isAlive);
            if (isNew) {
                others.forEach(EtcdProcess::launch);
                others.forEach(other -> other.output().await(READY, START_LIMIT));
            }
            super.start();
            if (isNew) { // seconds later; before that a follower drops writes that come in a hurry
                var _ = output().await(VERSION_KNOWN, START_LIMIT);
            }
        }

        @Override
        public void close() {
            super.close();
            others.forEach(EtcdProcess::close);
        }
    }
}
