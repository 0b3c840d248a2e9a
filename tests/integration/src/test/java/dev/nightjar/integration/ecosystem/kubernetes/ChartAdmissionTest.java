/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Helm;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Submits the Helm chart and the plain manifest to kube-apiserver. */
@Tag("operations")
class ChartAdmissionTest {
    /** Pod Security admission enforces its level only on pods. It reports violations in pod templates as warnings. */
    @Test
    void objects_pass_strict_validation_at_the_restricted_security_level(@TempDir Path directory) throws IOException {
        String plain = Files.readString(Path.of(Helm.CHART, "../kubernetes/nightjar.yaml"));
        try (ControlPlane controlPlane = ControlPlane.start(ServerKind.NIGHTJAR, directory)) {
            KubeClient kube = controlPlane.apiServer().client();

            assertThat(findings(kube, "plain", plain)).isEmpty();
            assertThat(findings(kube, "defaults", Helm.template("defaults", Helm.RENDER_ONCE)))
                    .isEmpty();
            assertThat(findings(kube, "all", Helm.template("all", Helm.ALL_FEATURES)))
                    .isEmpty();
            assertThat(findings(
                            kube,
                            "long",
                            Helm.template("long", Helm.ALL_FEATURES, "--set=nameOverride=" + "x".repeat(70))))
                    .isEmpty();

            assertThat(findings(kube, "typo", plain.replace("replicas:", "replica:")))
                    .anyMatch(finding -> finding.contains("unknown field"));
            assertThat(findings(kube, "root", plain.replace("runAsNonRoot: true", "runAsNonRoot: false")))
                    .anyMatch(finding -> finding.contains("would violate PodSecurity"));
        }
    }

    /** Creates the objects in a new namespace, and returns the errors and warnings. */
    private static List<String> findings(KubeClient kube, String namespace, String manifests) {
        var _ = kube.create("/api/v1/namespaces", """
            metadata:
              name: %s
              labels:
                pod-security.kubernetes.io/enforce: restricted
                pod-security.kubernetes.io/warn: restricted
            """.formatted(namespace));
        List<String> findings = new ArrayList<>();
        for (String manifest : manifests.split("(?m)^---$", -1)) {
            if (!manifest.isBlank()) {
                HttpResponse<String> response = kube.submit(namespace, manifest);
                findings.addAll(response.headers().allValues("Warning"));
                if (response.statusCode() != 201) {
                    findings.add(response.body());
                }
            }
        }
        return findings;
    }
}
