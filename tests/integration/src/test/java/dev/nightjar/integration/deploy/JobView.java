/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.awaitility.Awaitility;

/** What an operator sees of one cluster: the dashboard with its job selected, and the job's alerts. Thread-safe. */
record JobView(Prometheus prometheus, String job) {
    /** Shorter than the ranges in the rules, so that a false alert cannot end by itself during a wait. */
    private static final Duration TIMEOUT = Duration.ofSeconds(100);

    /** Waits until tiles, given by their titles, show these {@linkplain Tile#display colors and texts} together. */
    void awaitTiles(Map<String, String> expected) {
        eventually(() -> assertThat(tiles(UnaryOperator.identity())).containsAllEntriesOf(expected));
    }

    void awaitTile(String title, String expected) {
        awaitTiles(Map.of(title, expected));
    }

    /** Waits until all these alerts are pending or firing. */
    void awaitAlerts(String... names) {
        eventually(() -> assertThat(prometheus.activeAlerts(job)).contains(names));
    }

    /** Waits until these alerts, and no others, are pending or firing. */
    void awaitOnlyAlerts(String... names) {
        eventually(() -> assertThat(prometheus.activeAlerts(job)).containsExactlyInAnyOrder(names));
    }

    /** Waits until each tile is green, or gray for a feature that is not in use, and no alert is pending or firing. */
    void awaitHealthy() {
        eventually(() -> {
            assertHealthy(tiles(UnaryOperator.identity()));
            assertThat(prometheus.activeAlerts(job)).isEmpty();
        });
    }

    /**
     * Like {@link #awaitHealthy}, after a fault. A query with a range remembers the fault for minutes or hours, so it is
     * evaluated over the last five seconds instead.
     */
    void awaitRecovery() {
        eventually(() -> {
            assertHealthy(tiles(JobView::shortenRanges));
            assertThat(prometheus.activeAlerts(job)).filteredOn(this::isCurrent).isEmpty();
        });
    }

    private static void assertHealthy(Map<String, String> tiles) {
        assertThat(tiles)
                .allSatisfy((_, display) -> assertThat(display).as("%s", tiles).matches("(green|gray).*"));
    }

    private boolean isCurrent(String activeAlert) {
        String expression = Query.ofAlerts().stream()
                .filter(alert -> alert.name().equals(activeAlert))
                .findFirst()
                .orElseThrow()
                .expression();
        String shortened = shortenRanges(expression);
        return shortened.equals(expression)
                || prometheus.query(shortened).stream()
                        .anyMatch(sample -> job.equals(sample.labels().get("job")));
    }

    private static String shortenRanges(String expression) {
        return expression.replaceAll("\\[\\d+[mh]]", "[5s]");
    }

    /** Returns what each tile shows. Fails if one is blank or has several values. */
    Map<String, String> tiles(UnaryOperator<String> rewriteQuery) {
        Map<String, String> tiles = new LinkedHashMap<>();
        for (Tile tile : Tile.all()) {
            List<Prometheus.Sample> samples =
                    query(rewriteQuery.apply(tile.query().expression()));
            assertThat(samples).as(tile.query().name()).hasSize(1);
            tiles.put(tile.query().name(), tile.display(samples.getFirst()));
        }
        return tiles;
    }

    /** Returns the titles of the panels that have a query without a number in its result. */
    List<String> emptyPanels() {
        return Query.ofDashboard().stream()
                .filter(query ->
                        query(query.expression()).stream().noneMatch(sample -> Double.isFinite(sample.value())))
                .map(Query::name)
                .toList();
    }

    List<Prometheus.Sample> query(String expression) {
        return prometheus.query(expression.replace("$job", job));
    }

    /** Repeats assertions until they hold. A timeout reports the last failure. */
    static void eventually(Runnable assertions) {
        Awaitility.await()
                .pollInSameThread()
                .dontCatchUncaughtExceptions()
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(250))
                .atMost(TIMEOUT)
                .untilAsserted(assertions::run);
    }
}
