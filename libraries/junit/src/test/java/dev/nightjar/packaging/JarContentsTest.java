/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.nightjar.Nightjar;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.config.Version;
import dev.nightjar.junit.NightjarTest;
import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleFinder;
import java.lang.module.ModuleReference;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Nothing in the published jars may collide with a host's libraries or depend on them. */
@Tag("packaging")
class JarContentsTest {
    private static final String INTERNAL = "dev/nightjar/internal/";
    private static final String CLIENT_INTERNAL = "dev/nightjar/client/internal/";
    private static final Path API = jarOf(Nightjar.class);
    private static final Path CLIENT = jarOf(NightjarClient.class);
    private static final Path EMBEDDED = jarOf(ServiceLoader.load(Nightjar.Provider.class)
            .findFirst()
            .orElseThrow()
            .getClass());
    private static final Path JUNIT = jarOf(NightjarTest.class);

    /** The constant pools of all jars, by class name. */
    private static final Map<String, ConstantPool> CLASSES = new TreeMap<>();

    private static Path jarOf(Class<?> type) {
        return Path.of(URI.create(
                type.getProtectionDomain().getCodeSource().getLocation().toString()));
    }

    @BeforeAll
    static void readClasses() throws IOException {
        for (Path jar : List.of(API, CLIENT, EMBEDDED, JUNIT)) {
            try (ZipFile zip = new ZipFile(jar.toFile())) {
                for (ZipEntry entry : Collections.list(zip.entries())) {
                    if (entry.getName().endsWith(".class")) {
                        ConstantPool pool =
                                ConstantPool.parse(zip.getInputStream(entry).readAllBytes());
                        assertThat(CLASSES.put(entry.getName().replace(".class", ""), pool))
                                .as(entry.getName())
                                .isNull();
                    }
                }
            }
        }
    }

    private static List<String> files(Path jar) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            return zip.stream()
                    .filter(entry -> !entry.isDirectory())
                    .map(ZipEntry::getName)
                    .toList();
        }
    }

    private static String text(Path jar, String name) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            return new String(zip.getInputStream(zip.getEntry(name)).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void api_jar_bundles_nothing() throws IOException {
        assertThat(files(API))
                .filteredOn(name -> !name.matches("dev/nightjar/(recipes/|internal/logging/)?[^/]*\\.class"))
                .containsExactlyInAnyOrder("META-INF/MANIFEST.MF", "META-INF/LICENSE");
    }

    @Test
    void client_jar_has_one_public_package_and_no_foreign_names() throws IOException {
        assertThat(files(CLIENT))
                .filteredOn(name -> !name.matches("dev/nightjar/client/(internal/.*|[^/]*)\\.class"))
                .filteredOn(name -> !name.startsWith("META-INF/services/dev.nightjar.client.internal."))
                .containsExactlyInAnyOrder("META-INF/MANIFEST.MF", "META-INF/LICENSE", "META-INF/NOTICE");
    }

    @Test
    void only_the_server_and_the_test_kit_need_a_java_newer_than_17() {
        assertThat(CLASSES.entrySet())
                .filteredOn(entry -> entry.getValue().javaVersion() > 17)
                .extracting(Map.Entry::getKey)
                .isNotEmpty()
                .allMatch(name -> name.matches(INTERNAL + "(?!logging/).*"));
    }

    @Test
    void embedded_jar_has_no_foreign_names() throws IOException {
        assertThat(files(EMBEDDED))
                .filteredOn(name -> !name.matches("dev/nightjar/internal/.*\\.class"))
                .filteredOn(name -> !name.startsWith("META-INF/services/dev.nightjar.internal."))
                .containsExactlyInAnyOrder(
                        "META-INF/MANIFEST.MF",
                        "META-INF/LICENSE",
                        "META-INF/NOTICE",
                        "META-INF/services/dev.nightjar.Nightjar$Provider");
        assertThat(files(EMBEDDED))
                .filteredOn(name -> name.matches(".*/(testkit|launcher|junit|logback|epoll|tcnative|awssdk)/.*"))
                .isEmpty();
    }

    @Test
    void junit_jar_adds_only_its_own_classes_and_the_test_kit() throws IOException {
        assertThat(files(JUNIT))
                .contains(INTERNAL + "testkit/LocalCluster.class")
                .filteredOn(name -> !name.matches("dev/nightjar/(junit|internal/testkit)/.*"))
                .containsExactlyInAnyOrder("META-INF/MANIFEST.MF", "META-INF/LICENSE");
    }

    @Test
    void classes_refer_only_to_the_jdk_slf4j_and_junit() {
        Set<String> foreign = new TreeSet<>();
        CLASSES.forEach((name, pool) -> pool.classes().stream()
                .filter(type -> !type.matches("(dev/nightjar|java|javax|jdk|sun|com/sun)/.*|\\[.*"))
                .filter(type -> !type.startsWith("org/jetbrains/annotations/"))
                .filter(type -> !(name.startsWith("dev/nightjar/junit/") && type.matches("org/(junit|opentest4j)/.*")))
                .forEach(foreign::add));
        // Both are in SLF4J 1.7 too.
        assertThat(foreign).containsExactly("org/slf4j/Logger", "org/slf4j/LoggerFactory");
    }

    @Test
    void nothing_logs_through_the_hosts_java_util_logging() {
        assertThat(CLASSES.entrySet())
                .filteredOn(entry -> entry.getValue().classes().contains("java/util/logging/Logger"))
                .extracting(Map.Entry::getKey)
                .containsExactly(INTERNAL + "logging/JulLogger");
    }

    /**
     * The original libraries are on the class path, which distinguishes a dropped class from one that never existed.
     */
    @ParameterizedTest
    @ValueSource(strings = {INTERNAL, CLIENT_INTERNAL})
    void no_class_that_is_linked_or_loaded_by_name_was_dropped(String prefix) {
        Set<String> dropped = new TreeSet<>();
        for (ConstantPool pool : CLASSES.values()) {
            Stream.concat(pool.classes().stream(), pool.strings().stream().map(text -> text.replace('.', '/')))
                    .filter(type -> type.startsWith(prefix) && !CLASSES.containsKey(type))
                    .map(type -> type.substring(prefix.length()))
                    .filter(type -> ClassLoader.getSystemResource(type + ".class") != null)
                    .forEach(dropped::add);
        }
        assertThat(dropped)
                .filteredOn(type -> !type.matches(".*/(epoll|tcnative|annotations)/.*"))
                // See libraries/client/pom.xml.
                .filteredOn(type -> !(prefix.equals(CLIENT_INTERNAL) && type.endsWith("/Slf4JLoggerFactory")))
                // gRPC only compares a class name with this one.
                .filteredOn(type -> !(prefix.equals(CLIENT_INTERNAL) && type.equals("com/google/protobuf/Any")))
                // The libraries work without these.
                .filteredOn(type ->
                        !type.matches(".*/(JavaTimeTypeAdapters|JndiResourceResolverFactory|VarHandleStringEncoder)"))
                .isEmpty();
    }

    private static boolean isThirdParty(String name) {
        return name.matches("dev/nightjar/(client/)?internal/(at|com|io|org)/.*");
    }

    @Test
    void sources_jars_have_every_class_of_this_project_under_its_relocated_name() throws IOException {
        for (Path jar : List.of(API, CLIENT, EMBEDDED, JUNIT)) {
            try (ZipFile sources = new ZipFile(jar.toString().replaceFirst("\\.jar$", "-sources.jar"))) {
                for (String name : files(jar)) {
                    if (name.matches("[^$]*\\.class") && !isThirdParty(name)) {
                        ZipEntry source = sources.getEntry(name.replace(".class", ".java"));
                        assertThat(source).as(name).isNotNull();
                        String packageName = name.replaceFirst("/[^/]*$", "").replace('/', '.');
                        assertThat(new String(sources.getInputStream(source).readAllBytes(), StandardCharsets.UTF_8))
                                .contains("package " + packageName + ";")
                                .doesNotContain("import io.", "import dev.nightjar.base.");
                    }
                }
            }
        }
    }

    @Test
    void relocated_source_has_the_line_numbers_of_its_class() throws IOException {
        Path sources = Path.of(CLIENT.toString().replaceFirst("\\.jar$", "-sources.jar"));
        StackTraceElement frame = catchThrowable(() -> NightjarClient.connect("ann:secret@host:1"))
                .getStackTrace()[0];

        assertThat(frame.getClassName()).startsWith("dev.nightjar.client.internal.");
        assertThat(text(sources, frame.getClassName().replace('.', '/') + ".java")
                        .lines())
                .element(frame.getLineNumber() - 1)
                .asString()
                .contains("throw new IllegalArgumentException");
    }

    @Test
    void bom_manages_the_published_artifacts_and_nothing_else() throws IOException {
        String bom = Files.readString(Path.of("../bom/target/published-pom.xml"));
        String runtime = runtimeJar().getFileName().toString();
        List<String> expected = new ArrayList<>();
        for (String group : List.of("common", "libraries")) {
            try (var modules = Files.newDirectoryStream(Path.of("../..", group))) {
                for (Path module : modules) {
                    Path pom = module.resolve("pom.xml");
                    if (Files.exists(pom) && Files.readString(pom).contains("nightjar-published")) {
                        expected.add("nightjar-" + module.getFileName());
                    }
                }
            }
        }

        assertThat(elements(bom, "artifactId")).hasSameElementsAs(expected);
        assertThat(elements(bom, "version")).containsOnly(Version.NIGHTJAR, "${project.version}");
        assertThat(elements(bom, "classifier")).anyMatch(name -> runtime.endsWith("-" + name + ".jar"));
        assertThat(bom)
                .contains("<dependencyManagement>", "<license>", "<developer>")
                .doesNotContain("<parent>");
    }

    private static List<String> elements(String pom, String name) {
        return Pattern.compile("<" + name + ">(.*)</")
                .matcher(pom)
                .results()
                .map(found -> found.group(1))
                .toList();
    }

    @Test
    void notice_names_every_library() throws IOException {
        assertNoticeIsComplete(EMBEDDED, INTERNAL);
        assertNoticeIsComplete(CLIENT, CLIENT_INTERNAL);
    }

    private static void assertNoticeIsComplete(Path jar, String prefix) throws IOException {
        List<String> named = Pattern.compile("\\[([a-z0-9.]+)]")
                .matcher(text(jar, "META-INF/NOTICE"))
                .results()
                .map(found -> prefix + found.group(1).replace('.', '/') + "/")
                .toList();
        assertThat(CLASSES.keySet())
                .filteredOn(name -> name.startsWith(prefix) && isThirdParty(name))
                .isNotEmpty()
                .filteredOn(name -> named.stream().noneMatch(name::startsWith))
                .isEmpty();
    }

    @Test
    void runtime_has_the_modules_that_the_server_refers_to_and_their_licenses() throws IOException {
        Set<String> packages = new TreeSet<>();
        CLASSES.forEach((name, pool) -> pool.classes().stream()
                .filter(type -> !name.startsWith("dev/nightjar/client/"))
                .forEach(type -> packages.add(type.replaceFirst("/[^/]*$", "").replace('/', '.'))));
        List<String> needed = ModuleFinder.ofSystem().findAll().stream()
                .map(ModuleReference::descriptor)
                .filter(module -> !Collections.disjoint(module.packages(), packages))
                .map(ModuleDescriptor::name)
                // Only optional features of the libraries use these; packaging/build leaves them out too.
                .filter(module -> !module.matches("java\\.(desktop|sql)"))
                .toList();
        Path jar = runtimeJar();
        String home = "META-INF/nightjar/"
                + text(jar, "META-INF/nightjar/runtime.index")
                        .lines()
                        .findFirst()
                        .orElseThrow();

        assertThat(text(jar, home + "/release").split("[\" ]"))
                .contains("java.base")
                .containsAll(needed);
        // jlink writes this one as a symbolic link, or on Windows as a reference.
        assertThat(text(jar, home + "/legal/java.logging/ASSEMBLY_EXCEPTION"))
                .containsAnyOf("General Public License", "Please see");
    }

    private static Path runtimeJar() throws IOException {
        try (var jars = Files.newDirectoryStream(Path.of("../runtime/target"), "*-" + Version.NIGHTJAR + "-*.jar")) {
            return jars.iterator().next();
        }
    }

    /** Deriving a module also checks that each service provider is in the jar. */
    @Test
    void jars_are_automatic_modules_that_share_no_package() throws IOException {
        var modules = ModuleFinder.of(API, CLIENT, EMBEDDED, JUNIT).findAll();

        assertThat(modules)
                .extracting(module -> module.descriptor().name())
                .containsExactlyInAnyOrder(
                        "dev.nightjar", "dev.nightjar.client", "dev.nightjar.embedded", "dev.nightjar.junit");
        assertThat(ModuleFinder.of(runtimeJar()).findAll())
                .singleElement()
                .matches(module -> module.descriptor().name().startsWith("dev.nightjar.runtime."));
        assertThat(modules.stream().flatMap(module -> module.descriptor().packages().stream()))
                .doesNotHaveDuplicates();
    }

    @ParameterizedTest
    @CsvSource({
        "common, api, slf4j-api",
        "libraries, client, nightjar-api slf4j-api",
        "libraries, embedded, nightjar-api slf4j-api",
        "libraries, junit, nightjar-embedded",
        "libraries, runtime, ''"
    })
    void published_pom_omits_bundled_dependencies_and_describes_the_project(
            String group, String module, String dependencies) throws IOException {
        String pom = Files.readString(Path.of("../..", group, module, "target", "published-pom.xml"));

        assertThat(elements(pom, "artifactId")).containsExactly(("nightjar-" + module + " " + dependencies).split(" "));
        assertThat(pom)
                .contains("<name>", "<description>", "<license>", "<developer>")
                .doesNotContain("<parent>", "<classifier>", "${");
    }
}
