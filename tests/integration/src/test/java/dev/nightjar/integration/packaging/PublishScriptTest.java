/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Helm;
import dev.nightjar.integration.support.driver.ToolCache;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code packaging/publish} with the real chart, and with fakes for the commands that upload. */
@Tag("packaging")
class PublishScriptTest {
    private static final String PUBLISH = "packaging/publish Acme/Night-Jar registry.test amd64 arm64";

    /** The directory {@code assets} is the GitHub release. A command that matches the pattern {@code FAIL} fails. */
    private static final String FAKES = """
            set -e
            podman() {
              if [ "$2" = push ]; then echo "${!#}" >>pushed; fi
              for arg; do case $arg in --digestfile=*) echo sha256:1 >"${arg#*=}" ;; esac; done
            }
            helm() { if [ "$1" = push ]; then echo "$3" >>pushed; else "$HELM" "$@"; fi; }
            gh() {
              case $* in
                ${FAIL:-}) echo unavailable >&2 && return 1 ;;
                api*) [ ! -d assets ] || ls assets | jq -nR --argjson draft "$(<draft)" \
                  '[{tag_name: "v1.2.3", $draft, assets: [{name: inputs, state: "uploaded"}]}]' | jq -r "${!#}" ;;
                'release create v1.2.3 --draft'*) mkdir assets && echo true >draft ;;
                'release upload v1.2.3 --clobber'*) cp "${@:5}" assets ;;
                'release edit v1.2.3 --draft=false'*) echo false >draft ;;
                *) return 2 ;;
              esac
            }
            export -f podman helm gh
            """;

    @TempDir
    Path checkout;

    @BeforeEach
    void createReleaseFiles() {
        run("""
                cp -RL "$PROJECT/packaging" .
                echo '  <version>1.2.3</version>' >pom.xml
                git init && git -c user.name=Test -c user.email=test@example.com commit --allow-empty -m Test
                for arch in amd64 arm64; do (
                  mkdir -p $arch/maven && cd $arch
                  touch $arch{.tar.gz,.cdx.json,-image.tar} maven/$arch.jar
                  git rev-parse HEAD >RELEASE_NOTES.md
                  sha256sum *.* maven/* >SHA256SUMS
                ) done
                """);
    }

    @Test
    void published_chart_uses_the_published_image() {
        run(PUBLISH);

        assertComplete();
        assertThat(run("cat pushed").lines())
                .containsExactly(
                        "docker://registry.test/acme/night-jar:1.2.3", "oci://registry.test/acme/night-jar/charts");
        assertThat(run("helm template --set renderOnce=true assets/*.tgz"))
                .contains("registry.test/acme/night-jar:1.2.3");
    }

    @Test
    void second_run_changes_nothing() {
        run(PUBLISH);

        run("rm pushed; FAIL='release*' " + PUBLISH);

        assertThat(checkout.resolve("pushed")).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"create", "upload", "edit"})
    void interrupted_run_is_completed_by_the_next(String step) {
        assertThat(shell("FAIL='release " + step + "*' " + PUBLISH).exitCode()).isEqualTo(1);

        run(PUBLISH);

        assertComplete();
    }

    @Test
    void release_that_was_created_by_hand_gets_its_files() {
        run("mkdir assets; echo false >draft; " + PUBLISH);

        assertComplete();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            export FAIL=api*                                         | unavailable
            echo damage >arm64/arm64.tar.gz                          | arm64 does not match its checksums
            echo other >arm64/RELEASE_NOTES.md                       | arm64 is not a release of commit
            sed -i /image/d arm64/SHA256SUMS                         | arm64 has no image
            echo image: other >packaging/deploy/helm/templates/a.yml | the chart must use only
            """)
    void nothing_is_pushed_if_a_check_fails(String fault, String message) {
        Commands.Result result = shell(fault + "; " + PUBLISH);

        assertThat(result.exitCode()).isEqualTo(1);
        assertThat(result.errors()).contains(message);
        assertThat(checkout.resolve("pushed")).doesNotExist();
    }

    private void assertComplete() {
        assertThat(checkout.resolve("draft")).hasContent("false");
        assertThat(run("cd assets; LC_ALL=C sha256sum --check SHA256SUMS").lines())
                .containsExactlyInAnyOrder(
                        "amd64.tar.gz: OK",
                        "amd64.cdx.json: OK",
                        "arm64.tar.gz: OK",
                        "arm64.cdx.json: OK",
                        "nightjar-1.2.3.tgz: OK",
                        "nightjar-1.2.3-maven.tar.gz: OK");
        assertThat(run("tar -tf assets/*-maven.tar.gz")).contains("maven/amd64.jar", "maven/arm64.jar");
    }

    private String run(String script) {
        Commands.Result result = shell(script);
        assertThat(result.exitCode()).as(result.errors()).isZero();
        return result.output();
    }

    private Commands.Result shell(String script) {
        Map<String, String> environment = Map.ofEntries(
                Map.entry("PROJECT", ToolCache.module().resolve("../..").toString()),
                Map.entry("HELM", Helm.program()),
                Map.entry("GIT_CONFIG_GLOBAL", "/dev/null"),
                Map.entry("GIT_CONFIG_SYSTEM", "/dev/null"));
        return Commands.tryRun(checkout, Duration.ofMinutes(5), List.of("bash", "-c", FAKES + script), environment);
    }
}
