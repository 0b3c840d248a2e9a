/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.function.Consumer;

/**
 * Signals from outside. Handlers run on a thread that the JVM makes for each signal.
 *
 * <p>The JVM's own class for this has no supported replacement, and the compiler warns of each mention of it, so it is
 * reached by name.
 */
final class Signals {
    private Signals() {}

    /** The two that ask a server to stop. */
    enum Stop {
        TERM("terminated", 15),
        INT("interrupt", 2);

        private final String text;
        private final int number;

        Stop(String text, int number) {
            this.text = text;
            this.number = number;
        }

        /** As Go calls it, and so etcd's log. */
        String text() {
            return text;
        }

        /** What a shell sees of a process that died by it. */
        int exitCode() {
            return 128 + number;
        }
    }

    /** From now on hands stop signals to {@code handler}, in place of ending the process. */
    static void install(Consumer<Stop> handler) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> receiver = Class.forName("sun.misc.SignalHandler");
            for (Stop stop : Stop.values()) {
                InvocationHandler receive = (_, method, arguments) -> {
                    if (method.getDeclaringClass() == Object.class) {
                        return method.invoke(handler, arguments);
                    }
                    handler.accept(stop);
                    return null;
                };
                signal.getMethod("handle", signal, receiver)
                        .invoke(
                                null,
                                signal.getConstructor(String.class).newInstance(stop.name()),
                                Proxy.newProxyInstance(
                                        Signals.class.getClassLoader(), new Class<?>[] {receiver}, receive));
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this JVM has no signals", e);
        }
    }
}
