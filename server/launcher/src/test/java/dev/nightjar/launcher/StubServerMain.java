/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.launcher.logging.Logging;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

/** Runs {@link Main} with a stub server that opens no ports or files. */
final class StubServerMain {
    private StubServerMain() {}

    public static void main(String[] arguments) throws InterruptedException {
        ServerProcess.Launcher launcher = config -> {
            config.cluster().initial().checkListed(config.member().name());
            java.util.logging.Logger.getLogger("some.library").warning("a line through java.util.logging");
            PrintStream redirected = System.out; // as a library would use it
            redirected.println("a printed line");
            List<ServerUrl> clientUrls = List.of(new ServerUrl(ServerUrl.Scheme.HTTP, "127.0.0.1", 1, ""));
            return new ServerProcess.RunningServer(
                    "1", clientUrls, List.of(), List.of(), List.of(), new CompletableFuture<>(), () -> true);
        };
        Logging.flushOnExit();
        Main main = new Main(launcher, System.out, System.err);
        Logging.redirectStandardStreams();
        int code = main.run(List.of(arguments), System.getenv());
        if (code != Main.KEEP_RUNNING) {
            System.exit(code);
        }
        new CountDownLatch(1).await();
    }
}
