/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import dev.nightjar.Bytes;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.recipes.Ownership;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Waits for a lock or for leadership, and holds it, until the user interrupts. Not thread-safe. */
final class Holder implements AutoCloseable {
    private final CompletableFuture<Boolean> interrupted = new CompletableFuture<>();
    private final JavaClient client;
    private final Console console;
    private final Ownership ownership;

    /** @param acquire blocks until it succeeds, or its thread is interrupted */
    Holder(JavaClient client, Console console, Callable<Ownership> acquire) throws InterruptedException {
        this.client = client;
        this.console = console;
        var task = new FutureTask<>(acquire);
        Thread waiter = Thread.ofVirtual().unstarted(task);
        console.onInterrupt().accept(() -> {
            interrupted.complete(true);
            waiter.interrupt();
        });
        waiter.start();
        try {
            ownership = task.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException failure && !interrupted.isDone()
                    ? failure
                    : new CtlException(ExitCode.ERROR, "context canceled", e);
        }
    }

    /** Reads the owner's key, unless the user has interrupted meanwhile. */
    RangeResponse key() {
        if (interrupted.isDone()) {
            throw new CtlException(ExitCode.ERROR, "context canceled");
        }
        RangeResponse key = client.range(RangeRequest.newBuilder().setKey(JavaClient.bytes(ownership.key())));
        if (key.getKvsCount() == 0) {
            throw expired();
        }
        return key;
    }

    /** Prints the key, and blocks until the user interrupts. Throws if ownership is lost first. */
    void printAndHold(Printer printer) {
        printer.range(key());
        console.out().flush();
        ownership.onLost(() -> interrupted.complete(false));
        if (!interrupted.join()) {
            throw expired();
        }
    }

    private static CtlException expired() {
        return new CtlException(ExitCode.ERROR, "session expired");
    }

    static Bytes name(String argument) {
        if (argument.isEmpty()) {
            throw CtlException.badArguments("the name is empty");
        }
        return JavaClient.bytes(RawText.bytes(argument));
    }

    @Override
    public void close() {
        ownership.close();
    }
}
