/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@EnabledOnOs(OS.LINUX)
class SchedulerSlicesTest {

    /** Of the numbers behind the name in a thread's stat file, the one that says how nice it is. */
    private static final int NICE = 16;

    @Test
    void threadsGetAShortSliceAndCompilersASmallerShare() throws Exception {
        SchedulerSlices slices = SchedulerSlices.ofSystem();
        assertThat(slices).isNotNull();
        int least = SchedulerSlices.COMPILER_NICE;
        try (ExecutorService thread = threadNamed("earlier-test")) {
            long number = thread.submit(SchedulerSlicesTest::number).get();
            least = Math.max(least, niceOf("earlier-test").getFirst()); // whoever runs this may be nicer
            long before = slices.sliceNanos(number);
            slices.arrange();
            if (before != 0) { // Linux 6.12 or newer
                assertThat(slices.sliceNanos(number)).isEqualTo(SchedulerSlices.SLICE_NANOS);
                try (ExecutorService later = threadNamed("later-test")) {
                    long slice = thread.submit(() -> later.submit(() -> slices.sliceNanos(number()))
                                    .get())
                            .get();
                    assertThat(slice).as("of a thread that this one starts").isEqualTo(SchedulerSlices.SLICE_NANOS);
                }
            }
        }
        assertThat(niceOf("C1 Compiler")).isNotEmpty().containsOnly(least);
        assertThat(niceOf("C2 Compiler")).isNotEmpty().containsOnly(least);
    }

    @Test
    void aServiceWithAFilterThatMayKillLeavesItsThreadsAlone() {
        String filtered = "Name:\tjava\nSeccomp:\t2\nSeccomp_filters:\t1\n";
        Map<String, String> service = Map.of("INVOCATION_ID", "1f0a");
        assertThat(SchedulerSlices.mayBeKilled(filtered, service)).isTrue();
        assertThat(SchedulerSlices.mayBeKilled(filtered, Map.of())).isFalse();
        assertThat(SchedulerSlices.mayBeKilled(filtered.replace('2', '0'), service))
                .isFalse();
    }

    private static ExecutorService threadNamed(String name) {
        return Executors.newSingleThreadExecutor(Thread.ofPlatform().name(name).factory());
    }

    /** The system's number of the calling thread. */
    private static long number() throws IOException {
        return Long.parseLong(Files.readSymbolicLink(Path.of("/proc/thread-self"))
                .getFileName()
                .toString());
    }

    private static List<Integer> niceOf(String name) throws IOException {
        List<Integer> found = new ArrayList<>();
        try (var threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
            for (Path thread : threads) {
                String stat;
                try {
                    stat = Files.readString(thread.resolve("stat"));
                } catch (IOException e) {
                    continue; // it has ended since it was listed
                }
                if (stat.contains("(" + name)) {
                    found.add(Integer.parseInt(
                            stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[NICE]));
                }
            }
        }
        return found;
    }
}
