/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import java.io.IOException;
import java.util.List;
import static dev.nightjar.bench.curator.Deployment.SIZE;
import static dev.nightjar.bench.curator.Deployment.ask;
import static dev.nightjar.bench.curator.Deployment.read;
import static dev.nightjar.bench.curator.Deployment.send;

/** Measures each recipe alone and under contention. All deployments stay up, and take turns at each row. */
final class RecipeComparison {
    private static final int THREADS = 4;
    private static final int WARM_UP_ROUNDS = 3;
    private static final int ROUNDS = 3;

    private final Results results = new Results();
    private final int millis;
    private int names;

    private RecipeComparison(int millis) {
        this.millis = millis;
    }

    static void run(boolean quick) throws IOException {
        var comparison = new RecipeComparison(quick ? 60 : 1500);
        try (var embedded = new Deployment(Deployment.Kind.EMBEDDED, 30);
                var client = new Deployment(Deployment.Kind.CLIENT, 30);
                var curator = new Deployment(Deployment.Kind.CURATOR, 30)) {
            for (int round = quick ? ROUNDS : 1 - WARM_UP_ROUNDS; round <= ROUNDS; round++) {
                for (Recipes.Kind recipe : Recipes.Kind.values()) {
                    for (Deployment deployment : List.of(embedded, client, curator)) {
                        comparison.measure(deployment, recipe, round > 0);
                    }
                }
            }
        }
        comparison.results.print("Embedded", "Client", "Curator");
    }

    private void measure(Deployment deployment, Recipes.Kind recipe, boolean counts) throws IOException {
        double latency = 0;
        for (Process instance : deployment.instances) {
            latency += Double.parseDouble(ask(instance, command(recipe, "n" + ++names, 1, millis / SIZE)).split(" ")[1]);
        }
        if (counts) {
            results.add(recipe + " alone, median (ms)", deployment.kind, latency / SIZE);
        }
        if (recipe != Recipes.Kind.GROUP) {
            double rate = contend(deployment, recipe, "n" + ++names);
            if (counts) {
                results.add(recipe + " contended (per second)", deployment.kind, rate);
            }
        }
    }

    private double contend(Deployment deployment, Recipes.Kind recipe, String name) throws IOException {
        String command = command(recipe, name, THREADS, millis);
        if (recipe == Recipes.Kind.QUEUE) {
            ask(deployment.instances[0], "fill " + name + " " + 2 * millis);
            command = "drain " + name + " " + THREADS + " " + millis;
        }
        for (Process instance : deployment.instances) {
            send(instance, command);
        }
        double rate = 0;
        for (Process instance : deployment.instances) {
            rate += Double.parseDouble(read(instance).split(" ")[0]);
        }
        return rate;
    }

    private static String command(Recipes.Kind recipe, String name, int threads, int millis) {
        return "run " + recipe + " " + name + " " + threads + " " + millis;
    }
}
