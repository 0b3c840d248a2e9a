/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.layering;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.equivalentTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.dependencies.SlicesRuleDefinition;
import dev.nightjar.mvcc.StoreWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Architecture rules: dependencies between modules, on libraries and between packages, and restricted APIs. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS) // static fields would slow down every later leak check in this JVM
class LayeringTest {
    private static final String ROOT = "dev.nightjar.";

    private static final Pattern API_CLASS = Pattern.compile(".*/dev/nightjar/(recipes/)?[^/]+\\.class");

    private static final int MAX_TYPES_PER_PACKAGE = 80;

    /** The root package of each module, and the modules that it may use together with their own dependencies. */
    private static final Map<String, List<String>> MODULES = Map.ofEntries(
            Map.entry("proto", List.of()),
            Map.entry("base", List.of()),
            Map.entry("fs", List.of("base")),
            Map.entry("cli", List.of()),
            Map.entry("clientcore", List.of("proto", "base")),
            Map.entry("client", List.of("clientcore")),
            Map.entry("ctl", List.of("clientcore", "fs", "cli")),
            Map.entry("wire", List.of("base")),
            Map.entry("consensus", List.of("fs")),
            Map.entry("mvcc", List.of("proto", "fs")),
            Map.entry("watch", List.of("mvcc")),
            Map.entry("state", List.of("watch")),
            Map.entry("formats", List.of("state")),
            Map.entry("config", List.of("base")),
            Map.entry("backup", List.of("formats", "config")),
            Map.entry("standby", List.of("formats", "config", "clientcore")),
            Map.entry("gateway", List.of("proto", "wire")),
            Map.entry("network", List.of("config", "fs", "wire")),
            Map.entry("peer", List.of("config", "consensus", "wire")),
            Map.entry("bootstrap", List.of("backup", "network", "peer")),
            Map.entry("replication", List.of("bootstrap", "standby")),
            Map.entry("services", List.of("replication")),
            Map.entry("server", List.of("services", "gateway")),
            Map.entry("launcher", List.of("server", "cli")),
            Map.entry("testkit", List.of("server")),
            Map.entry("embedded", List.of("server")));

    private final JavaClasses all = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .withImportOption(location -> !location.contains("-tests.jar"))
            .importPackages(modules().stream().map(ROOT::concat).toList());

    private final JavaClasses api = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .withImportOption(location -> location.matches(API_CLASS))
            .importPackages("dev.nightjar");

    @Test
    void every_module_is_on_the_class_path() {
        Set<String> modules = all.stream()
                .map(type -> type.getPackageName().substring(ROOT.length()).split("\\.", 2)[0])
                .collect(Collectors.toCollection(TreeSet::new));
        assertThat(modules).containsExactlyInAnyOrderElementsOf(modules());
    }

    private static Set<String> modules() {
        return new TreeSet<>(MODULES.keySet());
    }

    private static boolean mayUse(String module, String other) {
        return module.equals(other)
                || Objects.requireNonNull(MODULES.get(module)).stream().anyMatch(next -> mayUse(next, other));
    }

    /** Returns the patterns that match these packages and their sub-packages. */
    private static String[] packages(String names) {
        return Arrays.stream(names.split(" ")).map(name -> ROOT + name + "..").toArray(String[]::new);
    }

    @ParameterizedTest
    @MethodSource("modules")
    void module_does_not_depend_on_forbidden_modules(String module) {
        String forbidden =
                modules().stream().filter(other -> !mayUse(module, other)).collect(Collectors.joining(" "));
        noClasses()
                .that()
                .resideInAnyPackage(packages(module))
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(packages(forbidden))
                .check(all);
    }

    @Test
    void server_uses_the_java_client_only_through_the_standby() {
        noClasses()
                .that()
                .resideInAnyPackage(packages("replication services server"))
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(packages("clientcore"))
                .check(all);
    }

    @ParameterizedTest
    @CsvSource({
        "proto, com.google.protobuf.. com.google.common.. com.google.api.. io.grpc.. javax.annotation..",
        "base fs, javax.security.auth.x500.. org.slf4j.. com.google.errorprone.annotations..",
        "wire, jdk.net.. io.netty.. io.grpc.. org.slf4j.. com.google.errorprone.annotations..",
        "consensus, com.alipay.sofa.jraft.. com.lmax.disruptor.. com.google.protobuf.. org.slf4j.."
                + " com.google.errorprone.annotations..",
        "backup, com.google.protobuf.. com.google.gson.. com.google.crypto.tink.. software.amazon.awssdk.. javax.crypto.."
                + " javax.xml.stream.. org.slf4j.. com.google.errorprone.annotations..",
        "mvcc watch state formats, com.google.protobuf.. com.google.gson.. org.slf4j.. com.google.errorprone.annotations.."
    })
    void module_uses_only_allowed_libraries(String modules, String libraries) {
        String[] allowed =
                (libraries + " java.. javax.net.ssl.. org.jspecify.annotations.. dev.nightjar.*..").split(" ");
        classes()
                .that()
                .resideInAnyPackage(packages(modules))
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(allowed)
                .check(all);
    }

    /** The recipes are in another package than the API, so the compiler limits them to its public part. */
    @Test
    void store_api_and_recipes_depend_on_no_implementation() {
        classes()
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage("dev.nightjar", "dev.nightjar.recipes", "java..", "org.slf4j", "..annotations..")
                .check(api);
    }

    @Test
    void client_and_recipes_read_the_clock_only_through_their_scheduler() {
        ArchRule rule = noClasses()
                .that()
                .resideInAnyPackage("dev.nightjar.clientcore..", "dev.nightjar.recipes")
                .and()
                .doNotHaveSimpleName("SystemScheduler")
                .should()
                .accessTargetWhere(describe("is the system clock", LayeringTest::isSystemClock));
        rule.check(all);
        rule.check(api);
    }

    private static boolean isSystemClock(JavaAccess<?> access) {
        return access.getTargetOwner().isEquivalentTo(System.class)
                && access.getName().matches("nanoTime|currentTimeMillis");
    }

    @Test
    void only_the_jraft_adapter_depends_on_jraft() {
        noClasses()
                .that()
                .resideOutsideOfPackage("dev.nightjar.consensus.jraft..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("com.alipay..")
                .check(all);
    }

    /** The embedded jar leaves these classes out. */
    @Test
    void only_the_s3_adapter_depends_on_the_aws_sdk() {
        noClasses()
                .that()
                .haveNameNotMatching(".*\\.backup\\.objectstore\\.(S3Bucket|Aws).*")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("software.amazon..")
                .check(all);
    }

    /** Each row lists a module, one of its packages, and the allowed dependencies within that module. */
    @ParameterizedTest
    @CsvSource({
        "wire, wire.memory, ''",
        "wire, wire.transport, wire wire.memory",
        "wire, wire.http1, wire wire.memory wire.transport",
        "wire, wire.http2, wire wire.memory wire.transport",
        "wire, wire.grpc, wire wire.memory wire.transport wire.http2",
        "wire, wire.outbound, wire wire.memory wire.grpc",
        "wire, wire.inprocess, wire wire.memory wire.grpc",
        "mvcc, mvcc.stamp, ''",
        "mvcc, mvcc.range, ''",
        "mvcc, mvcc.storage, mvcc.stamp",
        "mvcc, mvcc.read, mvcc.stamp mvcc.range mvcc.storage mvcc.index mvcc.rows",
        "formats, formats.bbolt, ''",
        "state, state.cluster, state",
        "state, state.apply, state state.cluster state.lease state.auth",
        "state, state.lease, state",
        "state, state.auth, state",
        "backup, backup.objectstore, ''",
        "consensus, consensus.log, consensus",
        "network, network.dns, ''",
        "bootstrap, bootstrap.handshake, ''",
        "bootstrap, bootstrap.memory, ''",
        "bootstrap, bootstrap.datadir, bootstrap.handshake bootstrap.memory",
        "services, services.logging, ''",
        "services, services.audit, services.logging",
        "services, services.token, ''",
        "server, server.metrics, ''",
        "server, server.http, server.metrics",
        "server, server.listener, server.metrics",
        "server, server.trace, ''",
        "clientcore, clientcore.export, ''",
        "clientcore, clientcore.remote, clientcore",
        "clientcore, clientcore.store, clientcore clientcore.cache",
        "ctl, ctl.connection, ''",
        "ctl, ctl.print, ctl.connection",
        "ctl, ctl.command, ctl.connection ctl.print",
        "ctl, ctl.training, ''"
    })
    void package_uses_only_allowed_packages_of_its_module(String module, String name, String others) {
        String[] allowed = Arrays.stream((name + " " + others).strip().split(" "))
                .map(LayeringTest::packagePattern)
                .toArray(String[]::new);
        noClasses()
                .that()
                .resideInAPackage(packagePattern(name))
                .should()
                .dependOnClassesThat(resideInAPackage(ROOT + module + "..").and(resideOutsideOfPackages(allowed)))
                .check(all);
    }

    /** Matches a package with its sub-packages; the name of a module matches only its root package. */
    private static String packagePattern(String name) {
        return ROOT + name + (name.contains(".") ? ".." : "");
    }

    @Test
    void packages_are_free_of_cycles() {
        SlicesRuleDefinition.slices()
                .matching(ROOT + "(**)")
                .should()
                .beFreeOfCycles()
                .check(all);
    }

    @Test
    void packages_do_not_exceed_the_size_limit() {
        Map<String, Long> typesPerPackage = all.stream()
                .filter(type -> type.isTopLevelClass() && !type.getSimpleName().equals("package-info"))
                .filter(type ->
                        !type.getPackageName().startsWith(ROOT + "proto.")) // generated from etcd's .proto files
                .collect(Collectors.groupingBy(JavaClass::getPackageName, Collectors.counting()));

        assertThat(typesPerPackage)
                .allSatisfy((name, count) ->
                        assertThat(count).as("top-level types in %s", name).isLessThanOrEqualTo(MAX_TYPES_PER_PACKAGE));
    }

    /** These are public only because the store has several packages. */
    @Test
    void only_the_store_uses_its_internals() {
        noClasses()
                .that()
                .resideOutsideOfPackage(ROOT + "mvcc..")
                .should()
                .dependOnClassesThat()
                .haveNameMatching(
                        ".*\\.mvcc\\.\\w+\\.(PublishedState|ReadScope|RangeReader|StoreChanges|CompactionHashes)\\b.*")
                .check(all);
    }

    @Test
    void only_the_wiring_depends_on_the_parts_of_the_node() {
        String parts = "Node(State|Replication|Membership|Maintenance)";
        noClasses()
                .that()
                .haveNameNotMatching(".*\\.(" + parts + "|Node|ServerStartup|NightjarServer|ClientServices)(\\$.*)?")
                .should()
                .dependOnClassesThat()
                .haveNameMatching("dev\\.nightjar\\..*\\." + parts)
                .check(all);
    }

    @Test
    void only_the_wiring_depends_on_the_node() {
        noClasses()
                .that()
                .haveNameNotMatching(".*\\.(Node|ServerStartup|NightjarServer|ClientServices)(\\$.*)?")
                .should()
                .dependOnClassesThat()
                .haveFullyQualifiedName(all.get("dev.nightjar.replication.Node").getName())
                .check(all);
    }

    @Test
    void tokens_use_only_the_auth_part_of_the_state() {
        noClasses()
                .that()
                .resideInAnyPackage(packages("services.token"))
                .should()
                .dependOnClassesThat(resideInAnyPackage(packages("mvcc watch state formats bootstrap replication"))
                        .and(resideOutsideOfPackages("dev.nightjar.state", "dev.nightjar.state.auth")))
                .check(all);
    }

    @Test
    void only_the_command_line_modules_depend_on_picocli() {
        noClasses()
                .that()
                .resideOutsideOfPackages("dev.nightjar.cli..", "dev.nightjar.launcher..", "dev.nightjar.ctl..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("picocli..", "dev.nightjar.cli..")
                .check(all);
    }

    @Test
    void only_the_resource_budget_reads_the_memory_limits_of_the_jvm() {
        noClasses()
                .that()
                .haveNameNotMatching(".*\\.(ResourceBudget|MemoryPools)")
                .and()
                .doNotHaveFullyQualifiedName("dev.nightjar.clientcore.Call") // a client has no budget
                .should()
                .accessTargetWhere(describe("is a memory limit", LayeringTest::isMemoryLimit))
                .check(all);
    }

    private static boolean isMemoryLimit(JavaAccess<?> access) {
        return access.getName().matches("max(Direct)?Memory");
    }

    /** An embedded server must not change state that it shares with the host application. */
    @Test
    void only_launcher_and_ctl_touch_process_wide_state() {
        noClasses()
                .that()
                .resideOutsideOfPackages("dev.nightjar.launcher..", "dev.nightjar.ctl..")
                .should()
                .accessTargetWhere(describe("is process-wide", LayeringTest::isProcessWide))
                .orShould()
                .dependOnClassesThat()
                .resideInAnyPackage("ch.qos.logback..", "sun.misc..")
                .check(all);
    }

    private static boolean isProcessWide(JavaAccess<?> access) {
        String name = access.getName();
        return switch (access.getTargetOwner().getName()) {
            case "java.lang.System" -> name.matches("gc|exit|set(Out|Err|In)|(set|clear)Property|[gs]etProperties");
            case "java.lang.Runtime" -> name.matches("gc|exit|halt|addShutdownHook");
            case "java.security.Security" -> name.matches("setProperty|addProvider|insertProviderAt");
            case "java.lang.Thread" -> name.equals("setDefaultUncaughtExceptionHandler");
            case "dev.nightjar.fs.LockFile" -> name.equals("assumeDedicatedProcess");
            default -> false;
        };
    }

    /**
     * The threads of the JVM-wide schedulers would outlive an embedded server. Profiling is exempt, because Flight
     * Recorder starts such threads anyway, and so is S3, which an embedded server does not support.
     */
    @Test
    void server_uses_no_jvm_wide_schedulers() {
        noClasses()
                .that()
                .resideInAnyPackage(packages("base fs wire consensus mvcc watch state formats backup standby gateway"
                        + " config network peer bootstrap replication services server embedded"))
                .and()
                .doNotHaveSimpleName("S3Store")
                .and()
                .doNotHaveSimpleName("ProfileHandler")
                .should()
                .accessTargetWhere(describe("uses a JVM-wide scheduler", LayeringTest::needsJvmScheduler))
                .check(all);
    }

    private static boolean needsJvmScheduler(JavaAccess<?> access) {
        return access.getTargetOwner().getPackageName().startsWith("java.")
                && access.getName()
                        .matches("ofVirtual|startVirtualThread|newVirtualThreadPerTaskExecutor|commonPool"
                                + "|parallel(Stream)?|delayedExecutor|orTimeout|completeOnTimeout");
    }

    /** Protobuf's own parsers keep unknown fields and allocate without bound. */
    @Test
    void protobuf_is_parsed_only_by_the_bounded_parsers() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        packages("consensus mvcc watch state formats gateway config network peer bootstrap replication"
                                + " services server launcher"))
                .and()
                .haveNameNotMatching(".*\\.(ProtoParser|PeerMessages)")
                .should()
                .accessTargetWhere(describe("parses protobuf", LayeringTest::parsesProtobuf))
                .check(all);
    }

    private static boolean parsesProtobuf(JavaAccess<?> access) {
        return access.getName().matches("(parse|merge)(Partial)?(Delimited)?From");
    }

    @Test
    void files_and_directories_are_not_created_with_the_umask() {
        noClasses()
                .that()
                .doNotHaveSimpleName("OwnerOnlyFiles")
                .should()
                .callMethodWhere(target(owner(equivalentTo(Files.class)))
                        .and(target(nameMatching("createFile|createDirector(y|ies)"))))
                .check(all);
    }

    @Test
    void main_code_does_not_depend_on_test_libraries() {
        noClasses()
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("org.junit..", "org.assertj..", "com.tngtech.archunit..")
                .check(all);
    }

    @Test
    void state_machine_uses_no_clock_randomness_environment_or_threads() {
        determinismRule(packages("mvcc watch state formats")).check(all);
    }

    @Test
    void every_policy_is_pure() {
        ArchRule rule = purityRule(".*(Policy|UploadState)(\\$.*)?|.*\\.policy\\..*");
        rule.check(all);
        rule.check(api);
    }

    @Test
    void purity_rule_detects_clock_reads_and_files() {
        JavaClasses violators = new ClassFileImporter().importClasses(ClockReader.class, FileProbe.class);
        assertThat(purityRule(".*").evaluate(violators).getFailureReport().getDetails())
                .anyMatch(detail -> detail.contains("nanoTime"))
                .anyMatch(detail -> detail.contains("Files.exists"));
    }

    @Test
    void determinism_rule_detects_clock_reads_and_thread_creation() {
        JavaClasses violators = new ClassFileImporter().importClasses(ClockReader.class, ThreadCreator.class);
        var result = determinismRule("dev.nightjar.integration.layering..").evaluate(violators);
        assertThat(result.getFailureReport().getDetails())
                .anyMatch(detail -> detail.contains("nanoTime"))
                .anyMatch(detail -> detail.contains("ThreadCreator"));
    }

    @Test
    void only_the_state_machine_and_the_owners_of_a_store_have_its_writer() {
        noClasses()
                .that()
                .resideOutsideOfPackages(packages("mvcc state formats bootstrap.datadir"))
                .and()
                .haveNameNotMatching(".*\\.(NodeState|NodeStateMachine|StoreMaintenance|ScratchStore)")
                .should()
                .dependOnClassesThat()
                .areAssignableTo(StoreWriter.class)
                .check(all);
    }

    @Test
    void only_apply_and_restore_modify_keys() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.nightjar.state.apply..", "dev.nightjar.mvcc..", "dev.nightjar.formats.snapshot..")
                .should()
                .callMethodWhere(StoreWrites.call(StoreWrites.KEYS))
                .check(all);
    }

    @Test
    void only_apply_and_the_registries_modify_rows() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.nightjar.state.apply..",
                        "dev.nightjar.mvcc..",
                        "dev.nightjar.state.lease..",
                        "dev.nightjar.state.auth..",
                        "dev.nightjar.state.cluster..")
                .should()
                .callMethodWhere(StoreWrites.call(StoreWrites.ROWS))
                .check(all);
    }

    @Test
    void store_write_methods_named_in_the_rules_exist() {
        assertThat(StoreWrites.missing(all))
                .as("methods listed in StoreWrites that do not exist")
                .isEmpty();
    }

    private static ArchRule determinismRule(String... packages) {
        return noClasses()
                .that()
                .resideInAnyPackage(packages)
                .should()
                .callMethodWhere(NondeterministicCalls.methodCall())
                .orShould()
                .callConstructorWhere(NondeterministicCalls.constructorCall());
    }

    private static ArchRule purityRule(String classNames) {
        return noClasses()
                .that()
                .haveNameMatching(classNames)
                .should()
                .callMethodWhere(NondeterministicCalls.methodCall())
                .orShould()
                .callConstructorWhere(NondeterministicCalls.constructorCall())
                .orShould()
                .dependOnClassesThat(describe("do input, output or synchronization", LayeringTest::isImpure));
    }

    private static boolean isImpure(JavaClass type) {
        return type.getName()
                .matches(
                        "(org\\.slf4j|io\\.netty|java\\.nio\\.channels|java\\.util\\.concurrent(?!\\.TimeUnit))\\..*"
                                + "|.*\\.(Files|File|FileSystem|InetAddress|Socket|Clock|InstantSource|LongSupplier|RandomGenerator)");
    }

    private static final class FileProbe {
        @SuppressWarnings("unused")
        boolean exists(Path path) {
            return Files.exists(path);
        }
    }

    private static final class ClockReader {
        @SuppressWarnings("unused")
        long now() {
            return System.nanoTime();
        }
    }

    private static final class ThreadCreator {
        @SuppressWarnings("unused")
        Thread start() {
            return new Thread(() -> {});
        }
    }
}
