/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * Prints the CycloneDX SBOM of one file of a release. Run by {@code packaging/release}.
 *
 * <p>The CycloneDX Maven plugin lists a module's dependencies, which is not what is shipped: shading drops some of
 * them, and the archive combines two modules with a Java runtime. This program keeps the plugin's entry for a library
 * only if the shipped jar contains code from it. It reads {@code bom.json} and {@code classpath.txt} from the module's
 * build directory.
 */
public final class Sbom {
    private static final String USAGE = """
            Usage: Sbom archive VERSION ARCHIVE SERVER_JAR LAUNCHER_BUILD_DIR CTL_JAR CTL_BUILD_DIR
                   Sbom library JAR BUILD_DIR
                   Sbom runtime VERSION CLASSIFIER JAR""";
    private static final List<String> PREFIXES = List.of("", "dev/nightjar/internal/", "dev/nightjar/client/internal/");
    private static final Pattern CODE = Pattern.compile("(?!.*module-info).*\\.(class|so|js)");
    private static final Pattern ARTIFACT_ID = Pattern.compile("<artifactId>(.+)</artifactId>");

    /** The components by their {@code bom-ref}. */
    private final Map<String, JsonObject> components = new TreeMap<>();

    public static void main(String[] args) throws IOException {
        JsonObject document;
        if (args.length == 7 && args[0].equals("archive")) {
            Sbom sbom = new Sbom();
            sbom.addBundled(Path.of(args[3]), Path.of(args[4]));
            sbom.addBundled(Path.of(args[5]), Path.of(args[6]));
            sbom.add(javaRuntime());
            document = sbom.document(application(args[1]), Path.of(args[2]));
        } else if (args.length == 3 && args[0].equals("library")) {
            Path build = Path.of(args[2]);
            Sbom sbom = new Sbom();
            sbom.addBundled(Path.of(args[1]), build);
            sbom.addPomDependencies(build);
            document = sbom.document(
                    pluginBom(build).getAsJsonObject("metadata").getAsJsonObject("component"), Path.of(args[1]));
        } else if (args.length == 4 && args[0].equals("runtime")) {
            Sbom sbom = new Sbom();
            sbom.add(javaRuntime());
            document = sbom.document(runtimeArtifact(args[1], args[2]), Path.of(args[3]));
        } else {
            throw new IllegalArgumentException(USAGE);
        }
        String json = new GsonBuilder().setPrettyPrinting().disableHtmlEscaping().create().toJson(document);
        System.out.writeBytes((json + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /** Adds the libraries on the module's class path that have code in {@code jar}. */
    private void addBundled(Path jar, Path build) throws IOException {
        List<JsonObject> candidates = pluginComponents(build);
        try (ZipFile shipped = new ZipFile(jar.toFile())) {
            for (String library : Files.readString(build.resolve("classpath.txt")).split(File.pathSeparator)) {
                if (containsCodeOf(shipped, library)) {
                    JsonObject component = withHash(candidates, Path.of(library));
                    addProperty(add(component), "nightjar:bundled-in", jar.getFileName().toString());
                }
            }
        }
    }

    /** Adds the dependencies of the published POM, which the user's build resolves. */
    private void addPomDependencies(Path build) throws IOException {
        List<String> artifactIds = ARTIFACT_ID
                .matcher(Files.readString(build.resolve("published-pom.xml")))
                .results()
                .map(match -> match.group(1))
                .toList();
        for (JsonObject component : pluginComponents(build)) {
            if (artifactIds.contains(component.get("name").getAsString())) {
                addProperty(add(component), "nightjar:pom-dependency", "true");
            }
        }
    }

    /** Returns the entry of the component, which is an earlier one if two jars share the library. */
    private JsonObject add(JsonObject component) {
        return components.computeIfAbsent(component.get("bom-ref").getAsString(), _ -> component);
    }

    private JsonObject document(JsonObject subject, Path file) throws IOException {
        String hash = sha256(file);
        subject.add("hashes", array(object("alg", "SHA-256", "content", hash)));
        JsonObject metadata = new JsonObject();
        metadata.add("component", subject);

        JsonObject dependency = object("ref", subject.get("bom-ref").getAsString());
        JsonArray references = new JsonArray();
        components.keySet().forEach(references::add);
        dependency.add("dependsOn", references);

        UUID serialNumber = UUID.nameUUIDFromBytes(HexFormat.of().parseHex(hash));
        JsonObject document =
                object("bomFormat", "CycloneDX", "specVersion", "1.6", "serialNumber", "urn:uuid:" + serialNumber);
        document.addProperty("version", 1);
        document.add("metadata", metadata);
        document.add("components", array(components.values().toArray(JsonElement[]::new)));
        document.add("dependencies", array(dependency));
        return document;
    }

    private static JsonObject application(String version) {
        JsonObject application =
                object("type", "application", "bom-ref", "nightjar", "name", "nightjar", "version", version);
        application.add("licenses", array(object("expression", "Apache-2.0")));
        return application;
    }

    private static JsonObject runtimeArtifact(String version, String classifier) {
        String purl = "pkg:maven/dev.nightjar/nightjar-runtime@" + version + "?classifier=" + classifier + "&type=jar";
        JsonObject artifact = object("type", "library", "bom-ref", purl, "purl", purl);
        artifact.addProperty("group", "dev.nightjar");
        artifact.addProperty("name", "nightjar-runtime");
        artifact.addProperty("version", version);
        artifact.add("licenses", javaRuntime().get("licenses"));
        return artifact;
    }

    /** Describes the JDK that runs this program, from which the release has linked its runtimes. */
    private static JsonObject javaRuntime() {
        String version = System.getProperty("java.version");
        JsonObject runtime = object("type", "platform", "bom-ref", "openjdk", "name", "openjdk");
        runtime.addProperty("version", Runtime.version().toString());
        runtime.addProperty("publisher", System.getProperty("java.vendor"));
        runtime.addProperty("description", "The bundled Java runtime: a subset of the JDK's modules");
        runtime.addProperty("purl", "pkg:generic/openjdk@" + version);
        runtime.addProperty("cpe", "cpe:2.3:a:oracle:openjdk:" + version + ":*:*:*:*:*:*:*");
        runtime.add("licenses", array(object("expression", "GPL-2.0-only WITH Classpath-exception-2.0")));
        return runtime;
    }

    private static boolean containsCodeOf(ZipFile shipped, String library) throws IOException {
        try (ZipFile original = new ZipFile(library)) {
            return original.stream()
                    .map(ZipEntry::getName)
                    .filter(CODE.asMatchPredicate())
                    .anyMatch(name -> PREFIXES.stream().anyMatch(prefix -> shipped.getEntry(prefix + name) != null));
        }
    }

    private static JsonObject withHash(List<JsonObject> components, Path library) throws IOException {
        JsonObject hash = object("alg", "SHA-256", "content", sha256(library));
        return components.stream()
                .filter(component -> component.has("hashes") && component.getAsJsonArray("hashes").contains(hash))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException(library + " is bundled, but missing from bom.json"));
    }

    private static JsonObject pluginBom(Path build) throws IOException {
        return JsonParser.parseString(Files.readString(build.resolve("bom.json"))).getAsJsonObject();
    }

    private static List<JsonObject> pluginComponents(Path build) throws IOException {
        return pluginBom(build).getAsJsonArray("components").asList().stream()
                .map(JsonElement::getAsJsonObject)
                .toList();
    }

    private static void addProperty(JsonObject component, String name, String value) {
        if (!component.has("properties")) {
            component.add("properties", new JsonArray());
        }
        component.getAsJsonArray("properties").add(object("name", name, "value", value));
    }

    private static String sha256(Path file) throws IOException {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(file)));
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JDK has SHA-256", e);
        }
    }

    private static JsonObject object(String... namesAndValues) {
        JsonObject object = new JsonObject();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            object.addProperty(namesAndValues[i], namesAndValues[i + 1]);
        }
        return object;
    }

    private static JsonArray array(JsonElement... elements) {
        JsonArray array = new JsonArray();
        array.asList().addAll(List.of(elements));
        return array;
    }
}
