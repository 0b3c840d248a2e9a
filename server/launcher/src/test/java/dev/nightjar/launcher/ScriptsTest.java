/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.nightjar.config.Version;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code ./nightjar}, {@code build-support/find-jdk} and the scripts of the training run. */
class ScriptsTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Builds the jar of the module after {@code -pl}, once that has a file {@code unblocked}. */
    private static final String BLOCKING_MAVEN = """
            while [ "$1" != -pl ]; do shift; done
            mkdir -p "$2/target/dist"
            echo $$ >pid && mv pid "$2"
            until [ -e "$2/unblocked" ]; do sleep 0.05; done
            touch "$2/target/dist/nightjar-${2#*/}.jar"
            """;

    @TempDir
    Path directory;

    private final Map<String, String> environment = new HashMap<>();
    private final List<Process> processes = new ArrayList<>();

    /** Sets a PATH without {@code java}, and turns the download off. */
    @BeforeEach
    void hideJava() throws IOException {
        Path tools = Files.createDirectory(directory.resolve("tools"));
        Path readlink =
                Files.exists(Path.of("/usr/bin/readlink")) ? Path.of("/usr/bin/readlink") : Path.of("/bin/readlink");
        Files.createSymbolicLink(tools.resolve("readlink"), readlink);
        environment.put("PATH", tools.toString());
        environment.put("NIGHTJAR_JDK_MIRROR", "off");
    }

    @ParameterizedTest
    @ValueSource(strings = {"25.0.3", "25-ea", "26", "26-ea", "27.0.1.1", "100"})
    void java_home_is_used_from_version_25_on(String version) throws Exception {
        environment.put("JAVA_HOME", jdk("home", version).toString());
        jdk("jvms/other", "25.0.9");

        assertThat(findJdk()).isEqualTo(directory.resolve("home").toString());
    }

    @Test
    void java_home_of_an_older_version_is_skipped() throws Exception {
        environment.put("JAVA_HOME", jdk("home", "17.0.1").toString());
        jdk("jvms/java-21", "21.0.1");
        jdk("jvms/java-25", "25");

        assertThat(findJdk()).isEqualTo(directory.resolve("jvms/java-25").toString());
    }

    @Test
    void java_on_the_path_is_resolved_through_symlinks() throws Exception {
        Path home = jdk("real", "25.0.3");
        Path bin = Files.createDirectories(directory.resolve("bin"));
        Files.createSymbolicLink(bin.resolve("java"), home.resolve("bin/java"));
        environment.put("PATH", bin + ":" + environment.get("PATH"));

        assertThat(findJdk()).isEqualTo(home.toString());
    }

    @Test
    void newest_jdk_25_is_chosen() throws Exception {
        jdk("jvms/jdk-25.0.1", "25.0.1");
        jdk("jvms/jdk-25.0.3", "25.0.3");
        jdk("jvms/jdk-26", "26");
        jdk("jvms/jdk-250", "250.1");

        assertThat(findJdk()).isEqualTo(directory.resolve("jvms/jdk-25.0.3").toString());
    }

    @Test
    void jdk_25_is_preferred_to_a_later_one_on_the_path() throws Exception {
        environment.put("PATH", jdk("later", "26").resolve("bin") + ":" + environment.get("PATH"));
        Path home = jdk("jvms/jdk-25", "25");

        assertThat(findJdk()).isEqualTo(home.toString());
    }

    @Test
    void closest_later_version_is_chosen_without_a_jdk_25() throws Exception {
        jdk("jvms/a", "28-ea");
        Path home = jdk("jvms/b", "26.0.1");
        jdk("jvms/c", "27");
        jdk("jvms/d", "24.0.2");
        jdk("jvms/e", "1.8.0_452");

        assertThat(findJdk()).isEqualTo(home.toString());
    }

    /** Asks for a version that the machine's own JVM directories cannot have. */
    @Test
    void macos_directory_of_the_user_is_searched() throws Exception {
        environment.put("HOME", directory.toString());
        Path home = jdk("Library/Java/JavaVirtualMachines/some.jdk/Contents/Home", "999");

        assertThat(run(List.of("bash", "-c", ". build-support/find-jdk; search_jdk 999; echo \"$jdk\"")))
                .isEqualTo(home + "\n");
    }

    @Test
    void jre_without_a_compiler_is_skipped() throws Exception {
        Files.delete(jdk("jvms/jre-25", "25.0.3").resolve("bin/javac"));

        assertThat(findJdk()).isEqualTo("none");
    }

    @Test
    void directory_name_can_contain_spaces() throws Exception {
        jdk("jvms/my jdk 25", "25.0.3");

        assertThat(findJdk()).isEqualTo(directory.resolve("jvms/my jdk 25").toString());
    }

    @Test
    void macos_layout_is_supported() throws Exception {
        jdk("jvms/temurin-25.jdk/Contents/Home", "25.0.3");

        assertThat(findJdk())
                .isEqualTo(
                        directory.resolve("jvms/temurin-25.jdk/Contents/Home").toString());
    }

    @Test
    void find_jdk_prints_the_directory_when_executed() throws Exception {
        String home = jdk("home", "25.0.3").toString();
        environment.put("JAVA_HOME", home);

        assertThat(run(List.of("bash", "build-support/find-jdk"))).isEqualTo(home + "\n");
    }

    @Test
    void script_prints_the_same_version_as_main_without_a_jvm() throws Exception {
        environment.put("PATH", "/usr/bin:/bin");

        assertThat(run(List.of(ROOT.resolve("nightjar").toString(), "--version")))
                .isEqualTo(Main.version());
    }

    @Test
    void script_finds_its_directory_through_a_symlink() throws Exception {
        environment.put("PATH", "/usr/bin:/bin");
        Path link = Files.createSymbolicLink(directory.resolve("etcd"), ROOT.resolve("nightjar"));

        assertThat(run(List.of(link.toString(), "-version"))).startsWith("etcd Version: 3.7.3\n");
    }

    /** Runs a copy of the script with a fake build and a {@code java} stub that prints its arguments. */
    @Test
    void script_invoked_as_etcd_execs_the_server_without_output() throws Exception {
        Path java = jdk("jdk", "25.0.3").resolve("bin/java");
        Files.writeString(
                java, "#!/bin/sh\nfor word; do last=$last,$word; done\necho \"$$ ${HOME-none} ${last##*Main}\"\n");
        environment.put("PATH", java.getParent() + ":/usr/bin:/bin");
        Path home = checkout();
        Path build = Files.createDirectories(home.resolve(".build/1"));
        Files.createSymbolicLink(home.resolve(".build/current"), Path.of("1"));
        Files.createFile(build.resolve("server.jar"));
        Files.createFile(build.resolve("complete"));
        String release = directory.resolve("jdk/release").toString();
        String sum = run(List.of("sh", "-c", "cksum <" + release)).split(" ", 2)[0];
        Files.createFile(build.resolve("server-" + sum + ".aot"));
        Path etcd = Files.createSymbolicLink(directory.resolve("etcd"), home.resolve("nightjar"));

        // Equal process IDs show that the script used exec.
        String command = "echo $$; exec " + etcd;
        assertThat(run(List.of("sh", "-c", command + " --name=a --data-dir b")))
                .matches("(\\d+)\n\\1 none ,--name=a,--data-dir,b\n");
        assertThat(run(List.of("sh", "-c", command))).matches("(\\d+)\n\\1 none \n");

        Files.writeString(java, "#!/bin/sh\nfor word; do :; done\necho \"$word $NIGHTJAR_DEFAULT_DATA_DIR\"\n");
        assertThat(run(List.of(home.resolve("nightjar").toString())))
                .as("under its own name, the script passes a default and no flag")
                .endsWith("Main " + home.toRealPath().resolve("data") + "\n");

        if (Files.exists(Path.of("/proc/self/comm"))) {
            Files.writeString(java, "#!/bin/sh\nread -r name </proc/$$/comm\necho $name\n");
            assertThat(run(List.of(etcd.toString()))).isEqualTo("etcd\n");
        }
    }

    @Test
    void install_builds_every_library_and_shows_each_module_on_stderr() throws Exception {
        String script = scriptWithMaven("""
                echo "$@"
                echo '[INFO] Building Nightjar 1.2.3                  [1/12]'
                echo '[INFO] Building jar: target/nightjar.jar'
                echo '[INFO] Building Nightjar store API 1.0-SNAPSHOT [12/12]'
                """);
        for (String library : List.of("one", "two")) {
            Path module = Files.createDirectories(directory.resolve("home/libraries/" + library));
            Files.createFile(module.resolve("pom.xml"));
        }

        assertThat(run(List.of("sh", "-c", "\"$0\" install -Da=b 2>&1 >/dev/null", script)))
                .containsSubsequence("module 1 of 12: Nightjar (", "module 12 of 12: Nightjar store API (", "installed")
                .doesNotContain("nightjar.jar");
        assertThat(directory.resolve("home/.build/build.log"))
                .content()
                .contains("-pl libraries/one,libraries/two -am install -Da=b");
    }

    @ParameterizedTest
    @ValueSource(strings = {"install", "ctl get key"})
    void failed_build_shows_the_errors_and_leaves_stdout_empty(String command) throws Exception {
        String script = scriptWithMaven("echo '[INFO] noise'; echo '[ERROR] broken'; exit 1");

        assertThat(run(List.of("sh", "-c", "out=$(\"$0\" " + command + "); echo \"status $?, [$out]\"", script)))
                .endsWith("[ERROR] broken\nstatus 1, []\n")
                .doesNotContain("noise");
    }

    @Test
    void server_starts_before_ctl_is_built_and_its_exit_ends_that_build() throws Exception {
        String script = scriptWithMaven(BLOCKING_MAVEN);
        unblock("server/launcher");

        Process server = start(List.of(script, "--name=a"));
        awaitFile("served");
        ProcessHandle maven = awaitBlockedMaven("tools/ctl");
        server.destroyForcibly();

        assertThat(maven.onExit()).succeedsWithin(TIMEOUT);
        unblock("tools/ctl");
        assertThat(run(List.of(script, "ctl", "get", "key"))).endsWith("Ctl get key\n");
    }

    @Test
    void ctl_waits_for_the_build_beside_the_server_but_not_for_the_aot_caches() throws Exception {
        String script = scriptWithMaven(BLOCKING_MAVEN);
        Files.writeString(directory.resolve("home/build-support/train"), "train() { touch training; sleep 600; }");
        unblock("server/launcher");
        var _ = start(List.of("sh", "-c", "cd \"${0%/*}\" && exec \"$0\"", script));
        var _ = awaitBlockedMaven("tools/ctl");

        Process ctl = start(List.of(script, "ctl", "version"));
        unblock("tools/ctl");

        assertThat(outputOf(ctl)).endsWith("Ctl version\n");
        awaitFile("training");
    }

    @Test
    void build_creates_both_jars_and_the_aot_caches_once() throws Exception {
        String script = scriptWithMaven(BLOCKING_MAVEN);
        Files.writeString(
                directory.resolve("home/build-support/train"),
                "train() { ls \"$jars\"/{server,ctl}.jar; touch \"$server_aot_cache\"; }");
        unblock("server/launcher");
        unblock("tools/ctl");

        assertThat(run(List.of(script, "build"))).containsSubsequence("server.jar", "ctl.jar", "AOT caches");
        assertThat(run(List.of(script, "build"))).isEmpty();
    }

    @Test
    void failed_training_is_reported_and_repeated_at_the_next_start() throws Exception {
        String script = scriptAfterFailedTrainings(1);

        String notice = errorsOfServerStart(script);

        assertThat(notice).contains("AOT caches failed", "trying again");
        awaitFile("trained");
        assertThat(Path.of(notice.replaceAll("(?s).*\\(log: (.*)\\).*", "$1"))).hasContent("too slow");
    }

    @Test
    void training_that_keeps_failing_is_repeated_only_after_a_day() throws Exception {
        String script = scriptAfterFailedTrainings(3);
        assertThat(errorsOfServerStart(script)).contains("AOT caches failed", "build' to try again");

        var _ = run(List.of("sh", "-c", "touch -t 202001010000 \"${0%/*}\"/.build/current/*.failed", script));

        assertThat(errorsOfServerStart(script)).contains("trying again");
        awaitFile("trained");
    }

    /** The server logs one listener each time that the script pauses. */
    @ParameterizedTest
    @ValueSource(strings = {"securely:2 insecurely:1", "insecurely:1 securely:2"})
    void training_waits_for_both_ports(String listeners) throws Exception {
        environment.put("PATH", "/usr/bin:/bin");
        String script = """
                . build-support/train
                work=$0 listeners=($1)
                exec_server() { :; }
                kill() { :; }
                sleep() {
                  local next=${listeners[$(grep -c traffic "$work/log" || true)]}
                  echo '{"msg":"ready to serve client requests"}'
                  echo '{"msg":"serving client traffic '${next%:*}'","address":"127.0.0.1:'${next#*:}'"}'
                } >>"$work/log"
                start_server --listen-client-urls=http://127.0.0.1:0,https://localhost:0
                echo "$port $tls_port"
                """;

        assertThat(run(List.of("bash", "-ec", script, directory.toString(), listeners)))
                .isEqualTo("1 2\n");
    }

    @Test
    void archive_build_ends_at_the_first_failed_step_of_the_training() throws Exception {
        var _ = scriptWithMaven("");
        String script = """
                cp packaging/build "$0/home/packaging"
                cd "$0/home"
                mkdir -p packaging/tree/{bin,legal/META-INF/license} common/proto/src/main/proto/nightjar
                touch LICENSE CHANGELOG.md packaging/tree/legal/META-INF/{NOTICE,license/other}
                for module in server/launcher tools/ctl; do
                  mkdir -p $module/target/dist
                  touch $module/target/dist/{nightjar-${module#*/}.jar,libraries.txt}
                done
                for tool in "$JAVA_HOME"/bin/{jar,jdeps,jlink}; do echo 'echo java.base' >"$tool"; chmod +x "$tool"; done
                echo 'train() { echo first; false; echo second; }' >build-support/train
                packaging/build --skip-check || echo "status $?"
                """;

        assertThat(run(List.of("bash", "-ec", script, directory.toString()))).endsWith("first\nstatus 1\n");
    }

    /** Returns the script of a built checkout whose next training run creates the file {@code trained}. */
    private String scriptAfterFailedTrainings(int failures) throws Exception {
        String script = scriptWithMaven(BLOCKING_MAVEN);
        unblock("server/launcher");
        unblock("tools/ctl");
        Path train = directory.resolve("home/build-support/train");
        Files.writeString(train, "train() { echo too slow; false; }");
        for (int i = 0; i < failures; i++) {
            var _ = run(List.of("sh", "-c", "! \"$0\" build", script));
        }
        Files.writeString(train, "train() { touch \"$home/trained\"; }");
        return script;
    }

    private String errorsOfServerStart(String script) throws IOException {
        Path errors = directory.resolve("errors");
        var _ = start(List.of("sh", "-c", "exec \"$0\" 2>\"$1\"", script, errors.toString()));
        Files.delete(awaitFile("served"));
        return Files.readString(errors);
    }

    @ParameterizedTest
    @ValueSource(strings = {"TERM", "KILL"})
    void interrupted_build_ends_and_can_be_repeated(String signal) throws Exception {
        String script = scriptWithMaven(BLOCKING_MAVEN);
        Process first = start(List.of(script, "ctl", "version"));
        var _ = awaitBlockedMaven("tools/ctl");
        List<ProcessHandle> descendants = first.descendants().toList();

        var _ = run(List.of("sh", "-c", "kill -" + signal + " " + first.pid()));

        assertThat(descendants)
                .isNotEmpty()
                .allSatisfy(process -> assertThat(process.onExit()).succeedsWithin(TIMEOUT));
        unblock("tools/ctl");
        assertThat(run(List.of(script, "ctl", "version"))).endsWith("Ctl version\n");
    }

    @Test
    void both_jars_are_built_although_a_source_changes_between_them() throws Exception {
        String script = scriptWithMaven(BLOCKING_MAVEN);
        unblock("tools/ctl");
        Process help = start(List.of(script, "help", "ctl"));
        var _ = awaitBlockedMaven("server/launcher");

        Files.setLastModifiedTime(directory.resolve("home/pom.xml"), FileTime.from(Instant.now()));
        unblock("server/launcher");

        assertThat(outputOf(help)).endsWith("Ctl help\n");
        assertThat(directory.resolve("home/.build/current/server.jar")).exists();
        assertThat(directory.resolve("home/.build/current/ctl.jar")).exists();
    }

    private void unblock(String module) throws IOException {
        Files.createFile(
                Files.createDirectories(directory.resolve("home/" + module)).resolve("unblocked"));
    }

    private ProcessHandle awaitBlockedMaven(String module) throws IOException {
        String pid = Files.readString(awaitFile(module + "/pid")).strip();
        return ProcessHandle.of(Long.parseLong(pid)).orElseThrow();
    }

    private Path awaitFile(String name) {
        Path file = directory.resolve("home/" + name);
        await().atMost(TIMEOUT).until(() -> Files.exists(file));
        return file;
    }

    @AfterEach
    void stopProcesses() {
        processes.forEach(Process::destroyForcibly);
    }

    @Test
    void help_for_install_needs_no_jdk() throws Exception {
        assertThat(run(List.of("bash", "./nightjar", "install", "--help"))).contains("local Maven repository");
    }

    @Test
    void version_constant_matches_the_pom() throws IOException {
        assertThat(Files.readString(ROOT.resolve("pom.xml")))
                .contains("<artifactId>nightjar</artifactId>\n  <version>" + Version.NIGHTJAR + "</version>");
    }

    /** Copies the script and the files that it reads. */
    private Path checkout() throws IOException {
        Path home = Files.createDirectory(directory.resolve("home"));
        for (String file : List.of(
                "nightjar",
                "pom.xml",
                "build-support/find-jdk",
                "build-support/jobs",
                "packaging/tree/lib/launch.sh",
                "packaging/tree/lib/memory.sh")) {
            Files.createDirectories(home.resolve(file).getParent());
            Files.copy(ROOT.resolve(file), home.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
        }
        return home;
    }

    /** Returns the script of a checkout whose {@code mvnw} runs the given shell commands, and whose server idles. */
    private String scriptWithMaven(String commands) throws IOException {
        environment.put("PATH", "/usr/bin:/bin");
        environment.put("JAVA_HOME", jdk("jdk", "25").toString());
        Path home = checkout();
        Files.writeString(
                directory.resolve("jdk/bin/java"),
                "#!/bin/sh\ncase $* in *.Ctl*) echo \"$@\" ;; *) touch '%s/served'; exec sleep 600 ;; esac\n"
                        .formatted(home));
        Files.setPosixFilePermissions(
                Files.writeString(home.resolve("mvnw"), "#!/bin/sh\n" + commands),
                PosixFilePermissions.fromString("rwxr-xr-x"));
        return home.resolve("nightjar").toString();
    }

    /** Creates a fake JDK. */
    private Path jdk(String name, String version) throws IOException {
        Path home = directory.resolve(name);
        Files.createDirectories(home.resolve("bin"));
        for (String program : List.of("java", "javac")) {
            Files.createFile(
                    home.resolve("bin").resolve(program),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-xr-x")));
        }
        Files.writeString(home.resolve("release"), "IMPLEMENTOR=\"X\"\nJAVA_VERSION=\"" + version + "\"\n");
        return home;
    }

    /** Runs {@code find_jdk} on the test's directories only. */
    private String findJdk() throws Exception {
        String script =
                "set -euo pipefail; . build-support/find-jdk; if find_jdk \"$1\"; then echo \"$jdk\"; else echo none; fi";
        return run(List.of(
                        "bash", "-c", script, "find", directory.resolve("jvms").toString()))
                .strip();
    }

    private String run(List<String> command) throws Exception {
        return outputOf(start(command));
    }

    private Process start(List<String> command) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(ROOT.toFile())
                .redirectErrorStream(true)
                .redirectInput(new File("/dev/null"));
        builder.environment().clear();
        builder.environment().putAll(environment);
        processes.add(builder.start());
        return processes.getLast();
    }

    private static String outputOf(Process process) throws Exception {
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).as(output).isZero();
        return output;
    }
}
