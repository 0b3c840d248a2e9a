/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs the version of Helm that {@code tests/integration/clients/helm} pins. */
public final class Helm {
    public static final String CHART = ToolCache.module()
            .resolve("../../packaging/deploy/helm")
            .normalize()
            .toString();

    /** An option that turns on every object that needs no custom resource definition. */
    public static final String ALL_FEATURES = "--values=" + ToolCache.clients().resolve("helm/all-features.yaml");

    /** An option that lets {@code helm template} generate Secrets. */
    public static final String RENDER_ONCE = "--set=renderOnce=true";

    /** Longer than Helm's own timeout, whose message says more. */
    private static final Duration TIMEOUT = Duration.ofMinutes(6);

    private Helm() {}

    public static String program() {
        return ToolCache.condaPrograms("helm", "--no-deps").resolve("helm").toString();
    }

    /** Runs a command that must succeed, and returns its standard output. */
    public static String run(List<String> command, String... options) {
        List<String> arguments = new ArrayList<>(command);
        arguments.addFirst(program());
        arguments.addAll(List.of(options));
        return Commands.run(ToolCache.module(), TIMEOUT, arguments);
    }

    /** Renders the chart as the release {@code nightjar}. */
    public static String template(String namespace, String... options) {
        return run(List.of("template", "nightjar", CHART, "--namespace=" + namespace), options);
    }
}
