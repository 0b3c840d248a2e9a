/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToDoubleFunction;

/** What the JVM tells of its memory, and the same under the names that a Go program has for it. Stateless. */
public final class MemoryFigures {
    private MemoryFigures() {}

    /** Bytes, counts and nanoseconds, by the names that tools for Go know; without those that a JVM has not. */
    public static Map<String, Object> all() {
        Map<String, Object> all = new LinkedHashMap<>();
        MemoryUsage heap = heap();
        all.put("Alloc", heap.getUsed());
        all.put("TotalAlloc", allocated());
        all.put("Sys", heap.getCommitted() + otherCommitted());
        all.put("HeapAlloc", heap.getUsed());
        all.put("HeapSys", heap.getCommitted());
        all.put("HeapIdle", heap.getCommitted() - heap.getUsed());
        all.put("HeapInuse", heap.getUsed());
        all.put("OtherSys", otherCommitted());
        all.put("NextGC", heap.getMax());
        all.put("LastGC", (long) (lastCollection() * 1e9));
        all.put("PauseTotalNs", (long) (collectors(GarbageCollectorMXBean::getCollectionTime) * 1e6));
        all.put("NumGC", (long) collectors(GarbageCollectorMXBean::getCollectionCount));
        return all;
    }

    static MemoryUsage heap() {
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
    }

    static long otherCommitted() {
        return ManagementFactory.getMemoryMXBean().getNonHeapMemoryUsage().getCommitted();
    }

    static long allocated() {
        return ManagementFactory.getThreadMXBean() instanceof com.sun.management.ThreadMXBean bean
                ? bean.getTotalThreadAllocatedBytes()
                : 0;
    }

    static double collectors(ToDoubleFunction<GarbageCollectorMXBean> figure) {
        return ManagementFactory.getGarbageCollectorMXBeans().stream()
                .mapToDouble(figure)
                .filter(number -> number > 0)
                .sum();
    }

    /** Unix time in seconds, 0 if there was none. */
    static double lastCollection() {
        double started = ManagementFactory.getRuntimeMXBean().getStartTime() / 1e3;
        return ManagementFactory.getGarbageCollectorMXBeans().stream()
                .filter(com.sun.management.GarbageCollectorMXBean.class::isInstance)
                .map(bean -> ((com.sun.management.GarbageCollectorMXBean) bean).getLastGcInfo())
                .filter(Objects::nonNull)
                .mapToDouble(info -> started + info.getEndTime() / 1e3)
                .max()
                .orElse(0);
    }
}
