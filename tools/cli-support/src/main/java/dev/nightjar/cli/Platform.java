/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The operating system and the CPU that this process runs on. Thread-safe. */
public final class Platform {

    private Platform() {}

    /** Returns the operating system under its Go name, such as {@code linux}, {@code darwin} or {@code windows}. */
    public static String os() {
        String name = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        return name.startsWith("windows") ? "windows" : name.startsWith("mac") ? "darwin" : name;
    }

    /** Returns the CPU architecture under its Go name, such as {@code amd64} or {@code arm64}. */
    public static String architecture() {
        String name = System.getProperty("os.arch");
        return name.equals("aarch64") ? "arm64" : name.equals("x86_64") ? "amd64" : name;
    }

    public static boolean isWindows() {
        return os().equals("windows");
    }

    /**
     * Returns the arguments of this Windows process as they were typed. Before {@code java.exe} passes them to
     * {@code main}, it replaces characters outside the system's code page by question marks, and expands wildcards.
     *
     * @param decoded the arguments of {@code main}, which are returned if the command line does not name its class
     */
    public static List<String> windowsArguments(Class<?> mainClass, List<String> decoded) {
        List<String> command = windowsCommandLine();
        int position = command.indexOf(mainClass.getName());
        return position < 0 ? decoded : command.subList(position + 1, command.size());
    }

    @SuppressWarnings("restricted")
    private static List<String> windowsCommandLine() {
        try (Arena arena = Arena.ofConfined()) {
            SymbolLookup system =
                    SymbolLookup.libraryLookup("kernel32", arena).or(SymbolLookup.libraryLookup("shell32", arena));
            Linker linker = Linker.nativeLinker();
            var line = (MemorySegment)
                    linker.downcallHandle(system.findOrThrow("GetCommandLineW"), FunctionDescriptor.of(ADDRESS))
                            .invokeExact();
            MemorySegment count = arena.allocate(JAVA_INT);
            var words = (MemorySegment) linker.downcallHandle(
                            system.findOrThrow("CommandLineToArgvW"), FunctionDescriptor.of(ADDRESS, ADDRESS, ADDRESS))
                    .invokeExact(line, count); // allocated once per process, and never freed
            List<String> command = new ArrayList<>();
            for (int i = 0; i < count.get(JAVA_INT, 0); i++) {
                MemorySegment word = words.reinterpret(Long.MAX_VALUE).getAtIndex(ADDRESS, i);
                command.add(word.reinterpret(Long.MAX_VALUE).getString(0, StandardCharsets.UTF_16LE));
            }
            return command;
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException("a native function threw a checked exception", e);
        }
    }
}
