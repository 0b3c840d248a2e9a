/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import io.netty.buffer.ByteBufAllocator;
import jdk.jfr.FlightRecorder;
import jdk.jfr.FlightRecorderListener;
import org.jspecify.annotations.Nullable;

/**
 * Removes the Flight Recorder listener that Netty's allocators register since 4.2.20. It is JVM-wide, and would keep the
 * class loader of an embedded server alive. Only the allocation events of our own copy of Netty are lost.
 *
 * <p>Netty does not expose the listener, and its switch is a system property, which only the launcher may set. An instance of
 * this class therefore stands in for it, by being equal to it.
 */
final class NettyJfrListener implements FlightRecorderListener {
    /** Reading the default allocator also registers the listener. */
    private final Package nettyPackage = ByteBufAllocator.DEFAULT.getClass().getPackage();

    private NettyJfrListener() {}

    static void remove() {
        boolean _ = FlightRecorder.removeListener(new NettyJfrListener());
    }

    /** Each class loader has its own {@link Package} objects, so another copy of Netty does not match. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof NettyJfrListener
                || (other != null && nettyPackage.equals(other.getClass().getPackage()));
    }

    @Override
    public int hashCode() {
        return nettyPackage.hashCode();
    }
}
