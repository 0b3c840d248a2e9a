/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/**
 * Handles SIGTERM and SIGINT. The JVM runs each handler on a new thread.
 *
 * <p>{@code sun.misc.Signal} has no supported replacement, and every direct use causes a compiler warning, so it is
 * accessed by reflection.
 */
final class Signals {
    private Signals() {}

    /** A signal that stops the server. */
    enum StopSignal {
        TERM("terminated", 15),
        INT("interrupt", 2);

        private final String text;
        private final int number;

        StopSignal(String text, int number) {
            this.text = text;
            this.number = number;
        }

        /** Returns the name that Go, and therefore etcd's log, uses. */
        String text() {
            return text;
        }
    }

    /**
     * Ends the process by the signal, as etcd does. systemd counts that as success, but not the JVM's exit code of 128
     * plus the signal's number. The JVM shuts down first, which writes recordings and removes its temporary files.
     *
     * <p>The exit code is 0 if the signal has no effect, as for PID 1, or cannot be raised.
     */
    static void exit(StopSignal signal) {
        try {
            if (Signals.class.getModule().isNativeAccessEnabled()) { // otherwise the JVM prints a warning
                Libc.raiseAtExit(signal.number);
            }
        } catch (IOException e) {
            LoggerFactory.getLogger(Signals.class).debug("cannot raise the signal again", e);
        } finally {
            System.exit(Main.EXIT_OK);
        }
    }

    /** Replaces the previous handler, or the JVM's default handling. */
    static void install(Consumer<StopSignal> handler) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handlerType = Class.forName("sun.misc.SignalHandler");
            for (StopSignal stop : StopSignal.values()) {
                InvocationHandler invocationHandler = (_, method, arguments) -> {
                    if (method.getDeclaringClass() == Object.class) {
                        return method.invoke(handler, arguments);
                    }
                    handler.accept(stop);
                    return null;
                };
                signal.getMethod("handle", signal, handlerType)
                        .invoke(
                                null,
                                signal.getConstructor(String.class).newInstance(stop.name()),
                                Proxy.newProxyInstance(
                                        Signals.class.getClassLoader(),
                                        new Class<?>[] {handlerType},
                                        invocationHandler));
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this JVM does not support signal handlers", e);
        }
    }
}
