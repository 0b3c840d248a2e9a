/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.foreign.ValueLayout;

/**
 * Calls the C library for what the JDK does not offer. Unlike a JNI library, it need not be extracted to an executable
 * directory. Each call links its function again, which takes milliseconds. Thread-safe.
 */
@SuppressWarnings("restricted")
final class Libc {
    private static final int AF_UNIX = 1;
    private static final int SOCK_DGRAM = 2;
    private static final MemorySegment SIG_DFL = MemorySegment.NULL;

    private Libc() {}

    /** Sends a datagram to a Unix socket on Linux. The name of an abstract socket starts with a zero byte. */
    static void sendDatagram(byte[] socketName, byte[] datagram) throws IOException {
        var socketType = FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
        int socket = (int) call("socket", socketType, AF_UNIX, SOCK_DGRAM, 0);
        try (Arena arena = Arena.ofConfined()) {
            int addressBytes = Short.BYTES + socketName.length;
            MemorySegment address = arena.allocate(addressBytes, Short.BYTES); // a sockaddr_un
            address.set(JAVA_SHORT, 0, (short) AF_UNIX);
            address.asSlice(Short.BYTES).copyFrom(MemorySegment.ofArray(socketName));
            MemorySegment data = arena.allocateFrom(ValueLayout.JAVA_BYTE, datagram);
            var sendType = FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT);
            call("sendto", sendType, socket, data, data.byteSize(), 0, address, addressBytes);
        } finally {
            call("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT), socket);
        }
    }

    /** Restores the default action of a signal, and makes {@code exit} raise it after the JVM has shut down. */
    static void raiseAtExit(int signal) throws IOException {
        // Unlike atexit, this function passes an argument to the handler.
        var atExitType = FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, ADDRESS);
        call("__cxa_atexit", atExitType, find("raise"), (long) signal, MemorySegment.NULL);
        call("signal", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS), signal, SIG_DFL);
    }

    private static MemorySegment find(String name) throws IOException {
        return Linker.nativeLinker()
                .defaultLookup()
                .find(name)
                .orElseThrow(() -> new IOException("the C library lacks " + name));
    }

    /** Calls a function that returns -1 on failure. */
    private static long call(String name, FunctionDescriptor type, Object... arguments) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            StructLayout layout = Linker.Option.captureStateLayout();
            MemorySegment state = arena.allocate(layout);
            Number result = (Number) Linker.nativeLinker()
                    .downcallHandle(find(name), type, Linker.Option.captureCallState("errno"))
                    .bindTo(state)
                    .invokeWithArguments(arguments);
            if (result.longValue() == -1) {
                long offset = layout.byteOffset(MemoryLayout.PathElement.groupElement("errno"));
                throw new IOException(name + " failed with errno " + state.get(JAVA_INT, offset));
            }
            return result.longValue();
        } catch (IOException | RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException("a native function threw a checked exception", e);
        }
    }
}
