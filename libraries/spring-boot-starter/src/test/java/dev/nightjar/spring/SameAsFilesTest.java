/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.KeyRange;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cloud.context.encrypt.EncryptorFactory;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.context.ConfigurableApplicationContext;

/** Tests that imported documents give the same properties as files, at the start and after each kind of refresh. */
@NightjarTest(resetBeforeEach = true)
@Tag("packaging")
class SameAsFilesTest {
    private static final String KEY = "secret";
    private static final String PREFIX = "/config/";

    /** The application's own file has an encrypted value, which an import may override. */
    private static final String LOCAL = "app.password=" + encrypt("local") + "\napp.name=local\n";

    record Settings(
            @Nullable Integer maxSize,
            String name,
            String password,
            @Nullable List<String> hosts,
            @Nullable Map<String, String> labels) {}

    /** The expected value is what Spring makes of the files; {@code shown} only proves that the case tests something. */
    record Case(String name, List<String> imports, String arguments, Map<String, String> documents, String shown) {
        Case(String name, String arguments, String shown, String document) {
            this(name, List.of(""), arguments, Map.of("application.yaml", document), shown);
        }

        @Override
        public String toString() {
            return name;
        }
    }

    private static String encrypt(String value) {
        return "{cipher}" + new EncryptorFactory().create(KEY).encrypt(value);
    }

    static Stream<Case> sections() {
        String platform = """
                app.name: plain
                ---
                spring.config.activate.on-cloud-platform: heroku
                app.name: heroku
                """;
        return Stream.of(
                new Case("another platform", "", "name=plain", platform),
                new Case("this platform", "--spring.main.cloud-platform=heroku", "name=heroku", platform),
                new Case("spellings, lists and maps", "--spring.profiles.active=dev", "maxSize=2", """
                        app: {max-size: 1, hosts: [a, b], labels: {x: "1", y: "1"}}
                        ---
                        spring.config.activate.on-profile: dev & !eu
                        app: {maxSize: 2, hosts: c, labels: {y: "${app.max-size}"}}
                        """),
                new Case("default profile", "--stage=default", "name=default", """
                        spring.config.activate.onProfile: ${stage}
                        app.name: default
                        ---
                        spring.config.activate.on-profile: [dev, eu]
                        app.name: dev
                        """),
                new Case("cipher", "", "password=imported", "app.password: '" + encrypt("imported") + "'"),
                new Case("overridden cipher", "", "password=plain", """
                        app.password: '{cipher}invalid'
                        ---
                        app.password: plain
                        """));
    }

    static Stream<Case> documents() {
        Map<String, String> directory = Map.of(
                "application.yaml", "app: {name: yaml, max-size: 1, hosts: [a, b]}",
                "application.properties", "app.name=properties",
                "application-dev.yml", "app: {maxSize: 2, hosts: [c]}",
                "application-prod.yaml", "app.name: prod",
                "application-default.yaml", "app.password: default");
        Map<String, String> named = Map.of(
                "a.yaml", "app: {name: a, max-size: 1}",
                "a-dev.yaml", "app.max-size: 3",
                "b.properties", "app.name=b\napp.max-size=2",
                "c.yaml", "app.password: not imported");
        String dev = "--spring.profiles.active=dev";
        return Stream.of(
                new Case("directory", List.of(""), dev, directory, "maxSize=2, name=properties"),
                new Case("directory without a profile", List.of(""), "", directory, "password=default"),
                new Case("named documents", List.of("a.yaml", "b.properties"), dev, named, "maxSize=3, name=b"));
    }

    @ParameterizedTest
    @MethodSource({"sections", "documents"})
    void properties_are_equal(Case test, NightjarCluster cluster, Store store, @TempDir Path directory)
            throws IOException {
        Path files = Files.createDirectory(directory.resolve("files"));
        List<Op> puts = new ArrayList<>();
        for (var document : test.documents.entrySet()) {
            Files.writeString(files.resolve(document.getKey()), document.getValue());
            puts.add(Op.put(PREFIX + document.getKey(), document.getValue()));
        }
        Op.Txn publish = new Op.Txn(List.of(), puts, List.of());
        Settings expected;
        try (var context = run(test, files.toUri().toString(), cluster, directory)) {
            expected = settings(context);
        }
        assertThat(expected.toString()).contains(test.shown);

        store.txn(publish);
        try (var context = run(test, "nightjar:" + PREFIX, cluster, directory)) {
            assertThat(settings(context)).isEqualTo(expected);

            store.delete(KeyRange.prefix(PREFIX));
            awaitSettings(context, new Settings(null, "local", "local", null, null));
            store.txn(publish);
            awaitSettings(context, expected);

            assertThat(context.getBean(ContextRefresher.class).refresh()).isEmpty();
            assertThat(settings(context)).isEqualTo(expected);
        }
    }

    private static ConfigurableApplicationContext run(Case test, String root, NightjarCluster cluster, Path directory)
            throws IOException {
        List<String> imports = test.imports.stream().map(root::concat).toList();
        Path local = Files.writeString(
                directory.resolve("local.properties"), LOCAL + "spring.config.import=" + String.join(",", imports));
        String arguments = "--encrypt.key=" + KEY + " --spring.config.additional-location=" + local.toUri() + " ";
        return Application.run(cluster, (arguments + test.arguments).split(" "));
    }

    private static Settings settings(ConfigurableApplicationContext context) {
        return Binder.get(context.getEnvironment()).bindOrCreate("app", Settings.class);
    }

    private static void awaitSettings(ConfigurableApplicationContext context, Settings expected) {
        Application.eventually()
                .untilAsserted(() -> assertThat(settings(context)).isEqualTo(expected));
    }
}
