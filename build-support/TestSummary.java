/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

import java.io.IOException;
import java.lang.classfile.Annotation;
import java.lang.classfile.AnnotationValue;
import java.lang.classfile.AttributedElement;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.MethodModel;
import java.lang.reflect.AccessFlag;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;

/**
 * Prints the summary of {@code ./check} from Surefire's reports, and exits with 1 unless tests ran and all passed.
 *
 * <p>The arguments are the directories of the modules. System properties:
 *
 * <ul>
 *   <li>{@code status}: Maven's exit status.
 *   <li>{@code options}: what to append to the command that repeats a failed test.
 *   <li>{@code reports}: the directory of the reports, below each module's {@code target}.
 *   <li>{@code suites}: the names of all suites, separated by spaces.
 *   <li>{@code complete}: {@code gate} or a suite, all of whose tests must have run; empty for a partial run.
 *   <li>{@code notes}: lines to print before the last, which counts the tests.
 * </ul>
 */
final class TestSummary {
    private static final int MAX_FAILURES = 10;
    private static final int MAX_TRACE_LINES = 60;
    private static final int MAX_LOG_LINES = 20;
    private static final int MAX_LINE_LENGTH = 400;
    private static final int SLOWEST_CLASSES = 10;

    private static final List<String> SUITES = List.of(System.getProperty("suites").split(" "));
    private static final String COMPLETE = System.getProperty("complete");

    private static final Pattern LIBRARY_FRAME =
            Pattern.compile("\\t+((at )?+(?!dev\\.nightjar\\.)\\S+\\(.*\\)|\\.\\.\\. \\d+ more)");
    private static final Pattern TEST_ANNOTATION =
            Pattern.compile("Lorg/junit/.*/(\\w*Test|TestFactory|TestTemplate);");

    private final List<TestCase> cases = new ArrayList<>();
    private final Map<String, Double> secondsByClass = new TreeMap<>();

    private record TestCase(Path report, Element element) {
        String className() {
            return element.getAttribute("classname");
        }

        /** Returns the empty string for a failure of the class as a whole. */
        String method() {
            String name = element.getAttribute("name").replaceFirst("\\W.*", "");
            return Set.of("initializationError", "executionError").contains(name) ? "" : name;
        }

        boolean has(String child) {
            return element.getElementsByTagName(child).getLength() > 0;
        }

        boolean failed() {
            return has("failure") || has("error");
        }

        Stream<String> lines(String... children) {
            return Stream.of(children)
                    .flatMap(child -> elements(element, child).stream())
                    .flatMap(child -> child.getTextContent().lines());
        }
    }

    public static void main(String[] modules) throws Exception {
        TestSummary summary = new TestSummary();
        for (String module : modules) {
            summary.readReports(Path.of(module, "target", System.getProperty("reports")));
        }
        summary.printSlowestClasses();
        List<TestCase> failures = summary.cases.stream().filter(TestCase::failed).toList();
        printFailures(failures);

        long failed = failures.size();
        if (failed == 0 && Integer.getInteger("status") != 0) {
            IO.println("The build failed outside the tests; counting that as one failure.");
            failed = 1;
        } else if (summary.cases.isEmpty()) {
            IO.println("No test ran; counting that as one failure.");
            failed = 1;
        } else if (failed == 0 && !COMPLETE.isEmpty()) {
            for (String module : modules) {
                for (String test : summary.missingTests(Path.of(module, "target/test-classes"))) {
                    IO.println("FAILED " + test + " did not run, although its tags put it into this tier.");
                    failed++;
                }
            }
        }
        long skipped = summary.cases.stream().filter(test -> test.has("skipped")).count();
        long passed = summary.cases.size() - failures.size() - skipped;
        IO.print(System.getProperty("notes", ""));
        IO.println(passed + " passed, " + failed + " failed, " + skipped + " skipped");
        System.exit(failed == 0 ? 0 : 1);
    }

    private void readReports(Path directory) throws Exception {
        for (Path report : files(directory, ".xml")) {
            Element suite = DocumentBuilderFactory.newInstance()
                    .newDocumentBuilder()
                    .parse(report.toFile())
                    .getDocumentElement();
            secondsByClass.merge(
                    suite.getAttribute("name").replaceFirst("\\(.*", ""),
                    Double.parseDouble(suite.getAttribute("time")),
                    Double::sum);
            elements(suite, "testcase").forEach(element -> cases.add(new TestCase(report, element)));
        }
    }

    private void printSlowestClasses() {
        if (secondsByClass.size() > 1) {
            IO.println("Slowest test classes:");
            secondsByClass.entrySet().stream()
                    .sorted(Map.Entry.comparingByValue(Comparator.reverseOrder()))
                    .limit(SLOWEST_CLASSES)
                    .forEach(entry -> IO.println("%6.0f s  %s".formatted(entry.getValue(), entry.getKey())));
        }
    }

    private static void printFailures(List<TestCase> failures) {
        for (int i = 0; i < failures.size(); i++) {
            TestCase test = failures.get(i);
            IO.println("\nFAILED " + test.className() + " " + test.element().getAttribute("name"));
            if (i < MAX_FAILURES) {
                test.lines("failure", "error")
                        .filter(LIBRARY_FRAME.asMatchPredicate().negate())
                        .limit(MAX_TRACE_LINES)
                        .forEach(TestSummary::printQuoted);
                List<String> log = test.lines("system-out", "system-err").toList();
                if (!log.isEmpty()) {
                    IO.println("  End of its log:");
                    log.stream().skip(Math.max(0, log.size() - MAX_LOG_LINES)).forEach(TestSummary::printQuoted);
                }
            }
            String selector = test.className().replaceFirst(".*\\.", "").replaceFirst("\\(.*", "")
                    + (test.method().isEmpty() ? "" : "#" + test.method());
            IO.println("  Report: " + test.report());
            IO.println("  Repeat: ./check --test '" + selector + "'" + System.getProperty("options", ""));
        }
    }

    private static void printQuoted(String line) {
        IO.println("    " + (line.length() > MAX_LINE_LENGTH ? line.substring(0, MAX_LINE_LENGTH) + "..." : line));
    }

    /**
     * Compares the compiled tests with the reports, and so finds a test that is left out for any reason: its tag, the
     * name of its class, or a lack of arguments. A test class that launches its nested classes itself is tagged
     * {@code fixtures}.
     */
    private List<String> missingTests(Path directory) throws IOException {
        Set<String> reported = cases.stream()
                .map(test -> test.className().replaceFirst("\\(.*", "") + "#" + test.method())
                .collect(Collectors.toSet());
        Map<String, ClassModel> classes = new TreeMap<>();
        for (Path file : files(directory, ".class")) {
            ClassModel type = ClassFile.of().parse(file);
            classes.put(type.thisClass().asInternalName(), type);
        }
        List<String> missing = new ArrayList<>();
        classes.forEach((name, type) -> {
            ClassModel outermost = classes.getOrDefault(name.replaceFirst("\\$.*", ""), type);
            boolean fixture = outermost != type && hasTag(outermost, "fixtures");
            if (!type.flags().has(AccessFlag.ABSTRACT) && !fixture) {
                methods(type, classes).stream()
                        .filter(method -> isTest(method) && isExpected(outermost, type, method))
                        .map(method -> name.replace('/', '.') + "#" + method.methodName())
                        .filter(test -> !reported.contains(test))
                        .forEach(missing::add);
            }
        });
        return missing;
    }

    /** A test belongs to the suites that it or its classes are tagged with, or else to the gate. */
    private static boolean isExpected(AttributedElement... scopes) {
        List<String> suites = SUITES.stream()
                .filter(suite -> Stream.of(scopes).anyMatch(scope -> hasTag(scope, suite)))
                .toList();
        return suites.isEmpty() ? COMPLETE.equals("gate") : suites.contains(COMPLETE);
    }

    /** Returns the methods that a class declares or inherits from the given classes. */
    private static List<MethodModel> methods(ClassModel type, Map<String, ClassModel> classes) {
        List<MethodModel> methods = new ArrayList<>();
        Set<String> signatures = new HashSet<>();
        for (ClassModel owner = type;
                owner != null;
                owner = classes.get(owner.superclass().orElseThrow().asInternalName())) {
            owner.methods().stream()
                    .filter(method -> signatures.add(method.methodName() + " " + method.methodType()))
                    .forEach(methods::add);
        }
        return methods;
    }

    private static boolean isTest(MethodModel method) {
        return annotations(method)
                .anyMatch(annotation -> TEST_ANNOTATION.matcher(annotation.className()).matches());
    }

    private static boolean hasTag(AttributedElement element, String tag) {
        return annotations(element).anyMatch(annotation -> isTag(annotation, tag));
    }

    /** The compiler wraps repeated tags in {@code Tags}. */
    private static boolean isTag(Annotation annotation, String tag) {
        return annotation.className().stringValue().matches(".*/Tags?;")
                && switch (annotation.elements().getFirst().value()) {
                    case AnnotationValue.OfString text -> text.stringValue().equals(tag);
                    case AnnotationValue.OfArray tags ->
                        tags.values().stream()
                                .anyMatch(value -> isTag(((AnnotationValue.OfAnnotation) value).annotation(), tag));
                    default -> false;
                };
    }

    private static Stream<Annotation> annotations(AttributedElement element) {
        return element.findAttribute(Attributes.runtimeVisibleAnnotations()).stream()
                .flatMap(attribute -> attribute.annotations().stream());
    }

    private static List<Path> files(Path directory, String suffix) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.walk(directory)) {
            return files.filter(file -> file.toString().endsWith(suffix)).sorted().toList();
        }
    }

    private static List<Element> elements(Element parent, String name) {
        NodeList nodes = parent.getElementsByTagName(name);
        List<Element> elements = new ArrayList<>();
        for (int i = 0; i < nodes.getLength(); i++) {
            elements.add((Element) nodes.item(i));
        }
        return elements;
    }
}
