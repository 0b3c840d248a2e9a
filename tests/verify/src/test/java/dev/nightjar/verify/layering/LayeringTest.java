/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.layering;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.equivalentTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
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
import java.nio.file.Files;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Architecture rules: dependencies between modules, on libraries and between packages, and restricted APIs. */
class LayeringTest {
    private static final String ROOT = "dev.nightjar.";

    private static final Pattern STORE_CLASS = Pattern.compile(".*/dev/nightjar/(recipes/)?[^/]+\\.class");

    private static final int MAX_TYPES_PER_PACKAGE = 32;

    private static final List<String> MODULES = List.of(
            "api",
            "common",
            "wire",
            "consensus",
            "core",
            "backup",
            "standby",
            "gateway",
            "server",
            "cli",
            "launcher",
            "testkit",
            "ctl",
            "rpc",
            "client",
            "embedded");

    private static final JavaClasses ALL = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .withImportOption(location -> !location.contains("-tests.jar"))
            .importPackages(MODULES.stream().map(ROOT::concat).toList());

    private static final JavaClasses STORE = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .withImportOption(location -> location.matches(STORE_CLASS))
            .importPackages("dev.nightjar");

    @Test
    void every_module_is_on_the_class_path() {
        Set<String> modules = ALL.stream()
                .map(type -> type.getPackageName().substring(ROOT.length()).split("\\.", 2)[0])
                .collect(Collectors.toCollection(TreeSet::new));
        assertThat(modules).containsExactlyInAnyOrderElementsOf(MODULES);
    }

    @ParameterizedTest
    @CsvSource({
        "api, common wire consensus core backup standby gateway server launcher testkit ctl",
        "common, api wire consensus core backup standby gateway server launcher testkit ctl",
        "wire, api consensus core backup gateway server launcher testkit ctl",
        "consensus, api wire core backup gateway server launcher testkit ctl",
        "core, wire consensus backup standby gateway server launcher testkit ctl",
        "backup, wire consensus standby gateway server launcher testkit ctl rpc client",
        "standby, wire consensus backup gateway server launcher testkit ctl client",
        "gateway, consensus core backup standby server launcher testkit ctl rpc client",
        "server, launcher testkit ctl rpc client",
        "cli, api common wire consensus core backup gateway server launcher testkit ctl",
        "launcher, testkit ctl",
        "testkit, launcher ctl",
        "ctl, wire consensus core backup standby gateway server launcher testkit",
        "rpc, wire consensus core backup standby gateway server launcher testkit ctl client embedded",
        "client, wire consensus core backup gateway server launcher testkit ctl embedded"
    })
    void module_does_not_depend_on_forbidden_modules(String module, String others) {
        String[] forbidden = Arrays.stream(others.split(" "))
                .map(other -> ROOT + other + "..")
                .toArray(String[]::new);
        noClasses()
                .that()
                .resideInAPackage(ROOT + module + "..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(forbidden)
                .check(ALL);
    }

    @ParameterizedTest
    @CsvSource({
        "api, com.google.protobuf.. com.google.common.. com.google.api.. io.grpc.. javax.annotation..",
        "common, javax.security.auth.x500.. org.slf4j.. com.google.errorprone.annotations..",
        "wire, jdk.net.. io.netty.. io.grpc.. org.slf4j.. com.google.errorprone.annotations..",
        "consensus, com.alipay.sofa.jraft.. com.google.protobuf.. org.slf4j.. com.google.errorprone.annotations..",
        "backup, com.google.protobuf.. com.google.gson.. com.google.crypto.tink.. software.amazon.awssdk.. javax.crypto.."
                + " javax.xml.stream.. org.slf4j.. dev.nightjar.api.. dev.nightjar.core.. com.google.errorprone.annotations..",
        "core, com.google.protobuf.. com.google.gson.. org.slf4j.. dev.nightjar.api.. com.google.errorprone.annotations.."
    })
    void module_uses_only_allowed_libraries(String module, String libraries) {
        String[] allowed = (libraries + " java.. javax.net.ssl.. org.jspecify.annotations.. dev.nightjar.common.. "
                        + ROOT + module + "..")
                .split(" ");
        classes()
                .that()
                .resideInAPackage(ROOT + module + "..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(allowed)
                .check(ALL);
    }

    /** The recipes are in another package than the API, so the compiler limits them to its public part. */
    @Test
    void store_api_and_recipes_depend_on_no_implementation() {
        classes()
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage("dev.nightjar", "dev.nightjar.recipes", "java..", "org.slf4j", "..annotations..")
                .check(STORE);
    }

    @Test
    void rpc_and_recipes_read_the_clock_only_through_their_scheduler() {
        ArchRule rule = noClasses()
                .that()
                .resideInAnyPackage("dev.nightjar.rpc..", "dev.nightjar.recipes")
                .and()
                .doNotHaveSimpleName("SystemScheduler")
                .should()
                .accessTargetWhere(describe("is the system clock", LayeringTest::isSystemClock));
        rule.check(ALL);
        rule.check(STORE);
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
                .check(ALL);
    }

    /** The embedded jar leaves these classes out. */
    @Test
    void only_the_s3_adapter_depends_on_the_aws_sdk() {
        noClasses()
                .that()
                .haveNameNotMatching(".*\\.backup\\.storage\\.(S3Bucket|Aws).*")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("software.amazon..")
                .check(ALL);
    }

    /** Each row lists a module, one of its packages, and the allowed dependencies within that module. */
    @ParameterizedTest
    @CsvSource({
        "wire, wire.memory, ''",
        "wire, wire.transport, wire wire.memory",
        "wire, wire.http1, wire wire.memory wire.transport",
        "wire, wire.http2, wire wire.memory wire.transport",
        "wire, wire.grpc, wire wire.memory wire.transport wire.http2",
        "wire, wire.client, wire wire.memory wire.grpc",
        "wire, wire.inprocess, wire wire.memory wire.grpc",
        "core, core.stamp, ''",
        "core, core.storage, core.stamp",
        "core, core.bbolt, ''",
        "core, core.backup, core core.bbolt core.storage core.mvcc core.lease core.auth core.cluster core.apply core.stamp",
        "core, core.mvcc, core.storage core.stamp",
        "core, core.range, ''",
        "core, core.watch, core.mvcc core.range",
        "core, core.cluster, core core.mvcc",
        "core, core.apply, core core.mvcc core.watch core.cluster core.lease core.auth core.stamp",
        "core, core.lease, core core.mvcc",
        "core, core.auth, core core.mvcc core.range core.stamp",
        "backup, backup.storage, ''",
        "consensus, consensus.log, consensus",
        "server, server.budget, ''",
        "server, server.config, server.budget",
        "server, server.logging, server.config",
        "server, server.metrics, server.config server.logging server.node server.peer server.rpc",
        "server, server.http, server.budget server.config server.logging server.metrics server.node",
        "server, server.listener, server.config server.metrics server.node server.peer server.rpc"
                + " server.security server.budget server.audit",
        "server, server.dns, ''",
        "server, server.security, server.config server.dns server.logging",
        "server, server.peer, server.config server.logging",
        "server, server.node, server.budget server.logging server.peer",
        "server, server.integrity, server.node server.peer",
        "server, server.bootstrap, server.config server.dns server.http server.node server.security"
                + " server.budget server.listener server.metrics",
        "server, server.audit, server.logging server.node",
        "server, server.rpc, server.audit server.budget server.node server.config server.security",
        "server, server.trace, server.config server.dns server.rpc",
        "ctl, ctl.client, ''",
        "ctl, ctl.print, ctl.client",
        "ctl, ctl.command, ctl.client ctl.print",
        "rpc, rpc.remote, rpc",
        "rpc, rpc.store, rpc rpc.cache",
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
                .check(ALL);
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
                .check(ALL);
    }

    @Test
    void packages_do_not_exceed_the_size_limit() {
        Map<String, Long> typesPerPackage = ALL.stream()
                .filter(type -> type.isTopLevelClass() && !type.getSimpleName().equals("package-info"))
                .filter(type -> !type.getPackageName().startsWith(ROOT + "api.")) // generated from etcd's .proto files
                .collect(Collectors.groupingBy(JavaClass::getPackageName, Collectors.counting()));

        assertThat(typesPerPackage)
                .allSatisfy((name, count) ->
                        assertThat(count).as("top-level types in %s", name).isLessThanOrEqualTo(MAX_TYPES_PER_PACKAGE));
    }

    @Test
    void only_the_wiring_depends_on_the_node() {
        noClasses()
                .that()
                .haveNameNotMatching(".*\\.(Node|ServerStartup|NightjarServer|ClientServices)(\\$.*)?")
                .should()
                .dependOnClassesThat()
                .haveFullyQualifiedName(ALL.get("dev.nightjar.server.node.Node").getName())
                .check(ALL);
    }

    @Test
    void security_package_uses_only_the_auth_part_of_core() {
        noClasses()
                .that()
                .resideInAPackage("dev.nightjar.server.security..")
                .should()
                .dependOnClassesThat(resideInAPackage("dev.nightjar.core..")
                        .and(resideOutsideOfPackages("dev.nightjar.core", "dev.nightjar.core.auth")))
                .check(ALL);
    }

    @Test
    void only_the_command_line_modules_depend_on_picocli() {
        noClasses()
                .that()
                .resideOutsideOfPackages("dev.nightjar.cli..", "dev.nightjar.launcher..", "dev.nightjar.ctl..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("picocli..", "dev.nightjar.cli..")
                .check(ALL);
    }

    @Test
    void only_the_resource_budget_reads_the_memory_limits_of_the_jvm() {
        noClasses()
                .that()
                .doNotHaveSimpleName("ResourceBudget")
                .and()
                .doNotHaveFullyQualifiedName("dev.nightjar.rpc.Call") // a client has no budget
                .should()
                .accessTargetWhere(describe("is a memory limit", LayeringTest::isMemoryLimit))
                .check(ALL);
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
                .check(ALL);
    }

    private static boolean isProcessWide(JavaAccess<?> access) {
        String name = access.getName();
        return switch (access.getTargetOwner().getName()) {
            case "java.lang.System" -> name.matches("gc|exit|set(Out|Err|In)|(set|clear)Property|[gs]etProperties");
            case "java.lang.Runtime" -> name.matches("gc|exit|halt|addShutdownHook");
            case "java.security.Security" -> name.matches("setProperty|addProvider|insertProviderAt");
            case "java.lang.Thread" -> name.equals("setDefaultUncaughtExceptionHandler");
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
                .resideInAnyPackage(
                        "dev.nightjar.common..",
                        "dev.nightjar.wire..",
                        "dev.nightjar.consensus..",
                        "dev.nightjar.core..",
                        "dev.nightjar.backup..",
                        "dev.nightjar.standby..",
                        "dev.nightjar.gateway..",
                        "dev.nightjar.server..",
                        "dev.nightjar.embedded..")
                .and()
                .doNotHaveSimpleName("S3Store")
                .and()
                .doNotHaveSimpleName("ProfileHandler")
                .should()
                .accessTargetWhere(describe("uses a JVM-wide scheduler", LayeringTest::needsJvmScheduler))
                .check(ALL);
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
                        "dev.nightjar.core..",
                        "dev.nightjar.gateway..",
                        "dev.nightjar.server..",
                        "dev.nightjar.launcher..",
                        "dev.nightjar.consensus..")
                .and()
                .haveNameNotMatching(".*\\.(ProtoParser|PeerMessages)")
                .should()
                .accessTargetWhere(describe("parses protobuf", LayeringTest::parsesProtobuf))
                .check(ALL);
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
                .check(ALL);
    }

    @Test
    void main_code_does_not_depend_on_test_libraries() {
        noClasses()
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("org.junit..", "org.assertj..", "com.tngtech.archunit..")
                .check(ALL);
    }

    @Test
    void core_uses_no_clock_randomness_environment_or_threads() {
        determinismRule("dev.nightjar.core..").check(ALL);
    }

    @Test
    void determinism_rule_detects_clock_reads_and_thread_creation() {
        JavaClasses violators = new ClassFileImporter().importClasses(ClockReader.class, ThreadCreator.class);
        var result = determinismRule("dev.nightjar.verify.layering..").evaluate(violators);
        assertThat(result.getFailureReport().getDetails())
                .anyMatch(detail -> detail.contains("nanoTime"))
                .anyMatch(detail -> detail.contains("ThreadCreator"));
    }

    @Test
    void only_apply_and_restore_modify_keys() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.nightjar.core.apply..", "dev.nightjar.core.mvcc..", "dev.nightjar.core.backup..")
                .should()
                .callMethodWhere(StoreWrites.call(StoreWrites.KEYS))
                .check(ALL);
    }

    @Test
    void only_apply_and_the_core_registries_modify_rows() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.nightjar.core.apply..",
                        "dev.nightjar.core.mvcc..",
                        "dev.nightjar.core.lease..",
                        "dev.nightjar.core.auth..",
                        "dev.nightjar.core.cluster..")
                .should()
                .callMethodWhere(StoreWrites.call(StoreWrites.ROWS))
                .check(ALL);
    }

    @Test
    void store_write_methods_named_in_the_rules_exist() {
        assertThat(StoreWrites.missing(ALL))
                .as("methods listed in StoreWrites that do not exist")
                .isEmpty();
    }

    private static ArchRule determinismRule(String packages) {
        return noClasses()
                .that()
                .resideInAPackage(packages)
                .should()
                .callMethodWhere(NondeterministicCalls.methodCall())
                .orShould()
                .callConstructorWhere(NondeterministicCalls.constructorCall());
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
