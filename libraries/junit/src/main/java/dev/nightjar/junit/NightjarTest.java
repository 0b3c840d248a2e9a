/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs an etcd-compatible server for a test class or method.
 *
 * <pre>{@code
 * @NightjarTest(seed = "greeting=hello")
 * class GreeterTest {
 *     @Test
 *     void greets(@Endpoints String endpoint, NightjarCluster cluster) {
 *         ...
 *     }
 * }
 * }</pre>
 *
 * <p>These parameters of constructors, lifecycle methods and test methods are injected: {@link NightjarCluster}, {@link
 * dev.nightjar.Store} and anything annotated with {@link Endpoints}. So are static and instance fields that are
 * annotated with {@code Endpoints}, or that have the type {@code NightjarCluster} and are null.
 *
 * <p>The annotation is inherited, and works as a meta-annotation. A {@code @Nested} class or a method uses the cluster of
 * the enclosing class unless it has an annotation of its own. When a test fails, the end of the server's log is printed
 * to standard error.
 *
 * @see NightjarExtension
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@ExtendWith(AnnotationExtension.class)
public @interface NightjarTest {
    /** How long a cluster lives. On a method, {@link Scope#CLASS} means {@link Scope#METHOD}. */
    Scope scope() default Scope.CLASS;

    /** Whether to reset the cluster before each test; see {@link NightjarExtension.Builder#resetBeforeEach}. */
    boolean resetBeforeEach() default false;

    /** The number of members. */
    int members() default 1;

    /** Initial keys, each as {@code key=value}. The key ends at the first equals sign. */
    String[] seed() default {};

    /**
     * A properties or YAML file on the class path with initial keys, such as the output of {@code nightjar ctl export};
     * see {@link ClusterBuilder#seedResource}. Keys of {@link #seed} override it.
     */
    String seedResource() default "";

    /** Server flags, each as {@code name=value}; see {@link ClusterBuilder#flag}. */
    String[] flags() default {};

    /** Whether clients connect with TLS; see {@link ClusterBuilder#tls()}. */
    boolean tls() default false;

    /**
     * The server's own certificate, which implies {@link #tls}; see {@link ClusterBuilder#tls(java.nio.file.Path,
     * java.nio.file.Path, java.nio.file.Path)}. Like the other TLS files, it is looked up in the directories of the class
     * path, and then as a path.
     */
    String certFile() default "";

    /** The private key of {@link #certFile}. */
    String keyFile() default "";

    /**
     * The certificate of the CA that has issued {@link #certFile}. Defaults to {@link #certFile}, for a self-signed
     * certificate.
     */
    String caFile() default "";

    /**
     * The certificate of the CA that must have issued the clients' certificates; see
     * {@link ClusterBuilder#clientCertAuth}.
     */
    String clientCaFile() default "";

    /** Whether authentication is enabled; see {@link ClusterBuilder#auth}. Implied by {@link #users}. */
    boolean auth() default false;

    /** The password of the user {@code root}, if authentication is enabled. */
    String rootPassword() default ClusterBuilder.DEFAULT_ROOT_PASSWORD;

    /** Users besides {@code root}; see {@link ClusterBuilder#user}. */
    User[] users() default {};

    /** The lifetime of a cluster. */
    enum Scope {
        /** A new cluster for each test. It is not available to static fields, {@code @BeforeAll} and {@code @AfterAll}. */
        METHOD,

        /** One cluster for the class and its nested classes. */
        CLASS,

        /** One cluster for all classes with equal settings; see {@link NightjarExtension.Builder#shared}. */
        SHARED
    }

    /** A user that exists from the start. */
    @Documented
    @Retention(RetentionPolicy.RUNTIME)
    @Target({})
    @interface User {
        /** The name of the user, and of its role. */
        String name();

        /** The password. */
        String password();

        /** The key prefixes that the user may read and write. By default all keys. */
        String[] prefixes() default {};
    }
}
