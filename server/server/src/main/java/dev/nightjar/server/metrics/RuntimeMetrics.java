/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import com.sun.management.UnixOperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleSupplier;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;

/**
 * Process and JVM statistics, under the names that Go programs use so that etcd's dashboards work. Values are read at
 * scrape time; those from {@code /proc} are 0 on systems other than Linux.
 */
public final class RuntimeMetrics {

    private static final Path PROC_SELF = Path.of("/proc/self");
    private static final Pattern WHITESPACE = Pattern.compile("\\s+");

    /** Go reports an unlimited resource as the largest unsigned 64-bit value. */
    private static final double UNLIMITED = 0x1p64;

    private final MetricRegistry registry;

    private RuntimeMetrics(MetricRegistry registry) {
        this.registry = registry;
    }

    static void register(MetricRegistry registry) {
        RuntimeMetrics runtime = new RuntimeMetrics(registry);
        runtime.registerProcess();
        runtime.registerJvm();
        runtime.registerMemory();
    }

    /** Returns the fields of Go's {@code runtime.MemStats} that have a JVM equivalent, for {@code /debug/vars}. */
    public static Map<String, Object> memStats() {
        Map<String, Object> stats = new LinkedHashMap<>();
        MemoryUsage heap = heapUsage();
        stats.put("Alloc", heap.getUsed());
        stats.put("TotalAlloc", allocatedBytes());
        stats.put("Sys", heap.getCommitted() + nonHeapBytes());
        stats.put("HeapAlloc", heap.getUsed());
        stats.put("HeapSys", heap.getCommitted());
        stats.put("HeapIdle", heap.getCommitted() - heap.getUsed());
        stats.put("HeapInuse", heap.getUsed());
        stats.put("OtherSys", nonHeapBytes());
        stats.put("NextGC", heap.getMax());
        stats.put("LastGC", (long) (lastGcEpochSeconds() * 1e9));
        stats.put("PauseTotalNs", TimeUnit.MILLISECONDS.toNanos(gcTotal(GarbageCollectorMXBean::getCollectionTime)));
        stats.put("NumGC", gcTotal(GarbageCollectorMXBean::getCollectionCount));
        return stats;
    }

    private void registerProcess() {
        DoubleSupplier openFiles = unix(UnixOperatingSystemMXBean::getOpenFileDescriptorCount);
        DoubleSupplier maxFiles = unix(UnixOperatingSystemMXBean::getMaxFileDescriptorCount);
        counter("process_cpu_seconds_total", "CPU time used.", unix(os -> os.getProcessCpuTime() / 1e9));
        gauge("process_open_fds", "Open file descriptors.", openFiles);
        gauge("process_max_fds", "File descriptor limit.", maxFiles);
        gauge("os_fd_used", "Open file descriptors.", openFiles);
        gauge("os_fd_limit", "File descriptor limit.", maxFiles);
        gauge("process_start_time_seconds", "Unix time of process start.", RuntimeMetrics::startEpochSeconds);
        gauge("process_resident_memory_bytes", "Resident memory size.", () -> statusBytes("VmRSS:"));
        gauge(
                "nightjar_resident_anonymous_bytes",
                "Resident memory that is not backed by files, such as the heap and the key index.",
                () -> statusBytes("RssAnon:"));
        gauge(
                "nightjar_resident_file_bytes",
                "Resident pages of mapped files, which the kernel can reclaim.",
                () -> statusBytes("RssFile:"));
        gauge("process_virtual_memory_bytes", "Virtual memory size.", () -> statusBytes("VmSize:"));
        gauge("process_virtual_memory_max_bytes", "Virtual memory limit.", RuntimeMetrics::addressSpaceLimit);
        counter("process_network_receive_bytes_total", "Bytes received by the host.", () -> netstat("InOctets"));
        counter("process_network_transmit_bytes_total", "Bytes sent by the host.", () -> netstat("OutOctets"));
    }

    private void registerJvm() {
        DoubleSupplier threads = () -> ManagementFactory.getThreadMXBean().getThreadCount();
        gauge("go_goroutines", "Live threads.", threads);
        gauge("go_threads", "Live threads.", threads);
        gauge("go_sched_gomaxprocs_threads", "Available processors.", Runtime.getRuntime()::availableProcessors);
        String version = "java" + Runtime.version().feature();
        String help = "The Java version as a label; always 1.";
        registry.callbackGauge("go_info", help, "version").bind(() -> 1, version);
        registry.callbackGauge("etcd_server_go_version", help, "server_go_version")
                .bind(() -> 1, version);
    }

    private void registerMemory() {
        gauge("go_memstats_alloc_bytes", "Used heap.", heap(MemoryUsage::getUsed));
        gauge("go_memstats_heap_alloc_bytes", "Used heap.", heap(MemoryUsage::getUsed));
        gauge("go_memstats_heap_inuse_bytes", "Used heap.", heap(MemoryUsage::getUsed));
        gauge("go_memstats_heap_sys_bytes", "Committed heap.", heap(MemoryUsage::getCommitted));
        gauge("go_memstats_heap_idle_bytes", "Committed but unused heap.", heap(h -> h.getCommitted() - h.getUsed()));
        gauge(
                "go_memstats_heap_released_bytes",
                "Uncommitted heap.",
                heap(h -> Math.max(0, h.getMax() - h.getCommitted())));
        gauge("go_memstats_next_gc_bytes", "Maximum heap size.", heap(MemoryUsage::getMax));
        gauge("go_gc_gomemlimit_bytes", "Maximum heap size.", heap(MemoryUsage::getMax));
        gauge("go_memstats_sys_bytes", "Committed JVM memory.", heap(h -> h.getCommitted() + nonHeapBytes()));
        gauge("go_memstats_other_sys_bytes", "Committed non-heap memory.", RuntimeMetrics::nonHeapBytes);
        counter("go_memstats_alloc_bytes_total", "Heap allocated since startup.", RuntimeMetrics::allocatedBytes);
        gauge("go_memstats_last_gc_time_seconds", "Unix time of the last GC.", RuntimeMetrics::lastGcEpochSeconds);
        registry.callbackSummary(
                "go_gc_duration_seconds",
                "Time spent in garbage collection.",
                () -> gcTotal(GarbageCollectorMXBean::getCollectionCount),
                () -> gcTotal(GarbageCollectorMXBean::getCollectionTime) / 1e3);
    }

    private void gauge(String name, String help, DoubleSupplier source) {
        registry.callbackGauge(name, help).bind(source);
    }

    private void counter(String name, String help, DoubleSupplier source) {
        registry.callbackCounter(name, help).bind(source);
    }

    private static DoubleSupplier unix(ToDoubleFunction<UnixOperatingSystemMXBean> statistic) {
        return () -> ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean os
                ? statistic.applyAsDouble(os)
                : 0;
    }

    private static DoubleSupplier heap(ToLongFunction<MemoryUsage> statistic) {
        return () -> statistic.applyAsLong(heapUsage());
    }

    private static MemoryUsage heapUsage() {
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
    }

    private static long nonHeapBytes() {
        return ManagementFactory.getMemoryMXBean().getNonHeapMemoryUsage().getCommitted();
    }

    private static long allocatedBytes() {
        return ManagementFactory.getThreadMXBean() instanceof com.sun.management.ThreadMXBean threads
                ? threads.getTotalThreadAllocatedBytes()
                : 0;
    }

    /** Sums a statistic over the collectors that support it; the others report -1. */
    private static long gcTotal(ToLongFunction<GarbageCollectorMXBean> statistic) {
        return ManagementFactory.getGarbageCollectorMXBeans().stream()
                .mapToLong(statistic)
                .filter(value -> value > 0)
                .sum();
    }

    private static double startEpochSeconds() {
        return ManagementFactory.getRuntimeMXBean().getStartTime() / 1e3;
    }

    /** Returns 0 before the first collection. */
    private static double lastGcEpochSeconds() {
        return ManagementFactory.getGarbageCollectorMXBeans().stream()
                .filter(com.sun.management.GarbageCollectorMXBean.class::isInstance)
                .map(bean -> ((com.sun.management.GarbageCollectorMXBean) bean).getLastGcInfo())
                .filter(Objects::nonNull)
                .mapToDouble(info -> startEpochSeconds() + info.getEndTime() / 1e3)
                .max()
                .orElse(0);
    }

    private static double statusBytes(String key) {
        List<List<String>> rows = readProc("status", key);
        return rows.isEmpty() ? 0 : Double.parseDouble(rows.getFirst().get(1)) * 1024;
    }

    private static double addressSpaceLimit() {
        List<List<String>> rows = readProc("limits", "Max address space");
        String softLimit = rows.isEmpty() ? "0" : rows.getFirst().get(3);
        return softLimit.equals("unlimited") ? UNLIMITED : Double.parseDouble(softLimit);
    }

    /** Reads one column of a section that consists of a header row and a value row. */
    private static double netstat(String column) {
        List<List<String>> rows = readProc("net/netstat", "IpExt:");
        int index = rows.size() < 2 ? -1 : rows.getFirst().indexOf(column);
        return index < 0 ? 0 : Double.parseDouble(rows.get(1).get(index));
    }

    /** Returns the fields of the lines that start with {@code prefix}, or no lines if the file is unreadable. */
    private static List<List<String>> readProc(String file, String prefix) {
        try {
            return Files.readAllLines(PROC_SELF.resolve(file)).stream()
                    .filter(line -> line.startsWith(prefix))
                    .map(line -> List.of(WHITESPACE.split(line, -1)))
                    .toList();
        } catch (IOException e) {
            return List.of();
        }
    }
}
