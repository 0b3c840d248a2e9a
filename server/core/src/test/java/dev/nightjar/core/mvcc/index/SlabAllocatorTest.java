/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class SlabAllocatorTest {
    private static final int BYTES = 8192;

    private final SlabAllocator allocator = new SlabAllocator(BYTES, 4096);
    private final Queue<Runnable> tasks = new ArrayDeque<>();

    private void runTasks() {
        for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
            task.run();
        }
    }

    @Test
    void slabs_are_distinct_aligned_and_zeroed() {
        allocator.startPreallocation(tasks::add);
        List<MemorySegment> slabs = new ArrayList<>();
        for (int i = 0; i < 3 * SlabAllocator.MAX_PREALLOCATED; i++) {
            if (i % 3 == 0) {
                runTasks();
            }
            MemorySegment slab = allocator.next();
            assertThat(slab.byteSize()).isEqualTo(BYTES);
            assertThat(slab.address() % 4096).isZero();
            assertThat(slab.mismatch(MemorySegment.ofArray(new byte[BYTES]))).isEqualTo(-1);
            slab.fill((byte) i);
            slabs.add(slab);
        }
        for (int i = 0; i < slabs.size(); i++) {
            assertThat(slabs.get(i).get(java.lang.foreign.ValueLayout.JAVA_BYTE, BYTES - 1))
                    .isEqualTo((byte) i);
        }
        allocator.close();
    }

    @Test
    void preallocation_is_bounded_and_can_be_stopped() {
        allocator.startPreallocation(tasks::add);
        runTasks();
        assertThat(allocator.preallocatedCount()).isEqualTo(SlabAllocator.MAX_PREALLOCATED);
        allocator.startPreallocation(tasks::add);
        runTasks();
        assertThat(allocator.preallocatedCount()).isEqualTo(SlabAllocator.MAX_PREALLOCATED);

        allocator.next();
        allocator.stopPreallocation();
        runTasks();
        assertThat(allocator.preallocatedCount()).isEqualTo(SlabAllocator.MAX_PREALLOCATED - 1);
        allocator.close();
    }

    @Test
    void preallocation_task_after_close_does_nothing() {
        allocator.startPreallocation(tasks::add);
        allocator.close();
        runTasks();
        assertThat(allocator.preallocatedCount()).isZero();
    }
}
