/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.AuthException;
import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import dev.nightjar.Nightjar;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.ssl.PropertiesSslBundle;
import org.springframework.boot.autoconfigure.ssl.SslProperties;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationNotFoundException;
import org.springframework.boot.context.config.ConfigDataNotFoundAction;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationFailedEvent;
import org.springframework.boot.context.event.ApplicationPreparedEvent;
import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.boot.context.logging.LoggingApplicationListener;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.context.ApplicationListener;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;

/**
 * Reads the imported keys at startup, and adds their properties to the environment.
 *
 * <p>A {@code ConfigDataLoader} cannot do the reading. It sees one location at a time, so two imports could split a
 * transaction, and it runs before the files of the active profiles, which may set the endpoints. Spring Cloud also
 * runs it again for {@code /actuator/refresh}, where an outage must not remove the properties.
 */
final class ConfigImporter implements ApplicationListener<SpringApplicationEvent>, Ordered {
    /** After the configuration files are loaded, and before logging is configured. */
    static final int ORDER = LoggingApplicationListener.DEFAULT_ORDER - 1;

    /** A required import from an embedded cluster has to wait for the other instances to start. */
    private static final Duration QUORUM_TIMEOUT = Duration.ofMinutes(2);

    /** The member that was started for an import. Each {@code SpringApplication} has its own importer. */
    private @Nullable Nightjar earlyMember;

    private final PemBundle earlyBundle = new PemBundle();

    @Override
    public int getOrder() {
        return ORDER;
    }

    @Override
    public void onApplicationEvent(SpringApplicationEvent event) {
        Nightjar member = earlyMember;
        if (event instanceof ApplicationEnvironmentPreparedEvent prepared) {
            load(prepared);
        } else if (member != null && event instanceof ApplicationPreparedEvent prepared) {
            var context = (GenericApplicationContext) prepared.getApplicationContext();
            context.registerBean(NightjarEmbeddedAutoConfiguration.INSTANCE_BEAN, Nightjar.class, () -> member);
            context.registerBean(PemBundle.class, () -> earlyBundle);
        } else if (member != null && event instanceof ApplicationFailedEvent) {
            member.close(); // the context may not have created the bean
        }
    }

    private void load(ApplicationEnvironmentPreparedEvent event) {
        ConfigurableEnvironment environment = event.getEnvironment();
        List<ConfigLocation> locations = ConfigLocation.allOf(environment);
        if (locations.isEmpty()) {
            return;
        }
        Binder binder = Binder.get(environment);
        NightjarProperties properties = binder.bindOrCreate("nightjar", NightjarProperties.class);
        ConfigFormat format = ConfigFormat.of(environment);
        locations.forEach(location -> location.checkPrefix(format, binder));
        Collection<KeyValue> entries = List.of();
        boolean required = locations.stream().anyMatch(ConfigLocation::isRequired);
        boolean embedded = NightjarEmbeddedProperties.isActive(binder);
        String origin = embedded ? "the embedded cluster" : "nightjar.endpoints " + properties.endpoints();
        try (Connection connection = embedded
                ? startMember(binder, properties)
                : new Connection.Remote(properties.connect(name -> bundle(binder, name)))) {
            entries = readPermitted(
                    event,
                    embedded && required ? connection.store().withTimeout(QUORUM_TIMEOUT) : connection.store(),
                    locations.stream()
                            .filter(location -> location.hasRange(format))
                            .toList(),
                    format);
        } catch (NightjarException e) {
            List<String> imports = locations.stream()
                    .map(ConfigLocation::declaration)
                    .distinct()
                    .toList();
            String message = "cannot import " + imports + " from " + origin + ": " + e.getMessage();
            if (!(e instanceof UnavailableException)) {
                throw new IllegalStateException(message, e);
            } else if (required) {
                throw new IllegalStateException(
                        embedded
                                ? message + ". Start the instances together, or add 'optional:' to the import"
                                : message,
                        e);
            }
            warn(event, message);
        }
        ImportedConfig config = new ImportedConfig(locations, format, entries);
        for (ConfigLocation missing : config.missing()) {
            String namespace =
                    properties.namespace().isEmpty() ? "" : " in nightjar.namespace " + properties.namespace();
            failUnlessIgnored(
                    missing,
                    "cannot import " + missing.declaration() + " from " + origin + ": there is no key "
                            + (missing.isDocument(format) ? "" : "under ") + missing.key(format) + namespace,
                    binder);
        }
        locations.forEach(location -> config.documentsOf(location).forEach(source -> warnOfIgnored(event, source)));
        config.applyTo(environment);
    }

    /** Starts the embedded member before there is a context. It becomes a bean later. */
    private Connection startMember(Binder binder, NightjarProperties properties) {
        Nightjar instance = binder.bindOrCreate(NightjarEmbeddedProperties.PREFIX, NightjarEmbeddedProperties.class)
                .start(properties, name -> bundle(binder, name), earlyBundle);
        earlyMember = instance;
        return Connection.Embedded.of(instance, properties);
    }

    private static void failUnlessIgnored(ConfigLocation missing, String problem, Binder binder) {
        if (binder.bind("spring.config.on-not-found", ConfigDataNotFoundAction.class)
                        .orElse(null)
                != ConfigDataNotFoundAction.IGNORE) {
            throw new ConfigDataLocationNotFoundException(
                    ConfigDataLocation.of(missing.declaration()),
                    problem + ". Correct the import, store the configuration first (in a test, as the seed), or import"
                            + " optional:" + missing.declaration(),
                    null);
        }
    }

    private static void warnOfIgnored(ApplicationEnvironmentPreparedEvent event, MapPropertySource source) {
        Stream.of(source.getPropertyNames())
                .filter(name -> name.matches("spring\\.(profiles\\..*|config\\.import.*)"))
                .forEach(name -> warn(
                        event,
                        name + " in " + source.getName() + " has no effect; set it in a file or the environment"));
    }

    /** Initializers run once logging works. */
    private static void warn(ApplicationEnvironmentPreparedEvent event, String message) {
        event.getSpringApplication()
                .addInitializers(
                        context -> LoggerFactory.getLogger(ConfigImporter.class).warn(message));
    }

    private static Collection<KeyValue> readPermitted(
            ApplicationEnvironmentPreparedEvent event,
            Store store,
            List<ConfigLocation> locations,
            ConfigFormat format) {
        try {
            return read(store, locations, format);
        } catch (AuthException e) {
            List<ConfigLocation> permitted = new ArrayList<>();
            for (ConfigLocation location : locations) {
                if (!location.isDenied(store, format)) {
                    permitted.add(location);
                } else if (List.of(event.getEnvironment().getActiveProfiles()).contains(location.profile())) {
                    warn(event, "cannot import " + location.key(format) + ": " + e.getMessage());
                }
            }
            return read(store, permitted, format);
        }
    }

    /** Returns the entries at one revision, in key order. */
    private static Collection<KeyValue> read(Store store, List<ConfigLocation> locations, ConfigFormat format) {
        List<Op> reads = locations.stream()
                .<Op>map(location -> Op.range(location.range(format)))
                .toList();
        Map<Bytes, KeyValue> entries = new TreeMap<>();
        for (Result result : store.txn(new Op.Txn(List.of(), reads, List.of())).results()) {
            ((Result.Range) result).entries().forEach(entry -> entries.put(entry.key(), entry));
        }
        return entries.values();
    }

    /** Builds a bundle from its properties, because there is no {@code SslBundles} bean yet. */
    private static SslBundle bundle(Binder binder, String name) {
        SslProperties.Bundles bundles =
                binder.bindOrCreate("spring.ssl", SslProperties.class).getBundle();
        if (bundles.getPem().containsKey(name)) {
            return PropertiesSslBundle.get(bundles.getPem().get(name));
        }
        if (bundles.getJks().containsKey(name)) {
            return PropertiesSslBundle.get(bundles.getJks().get(name));
        }
        throw new NoSuchSslBundleException(name, "spring.ssl.bundle does not define the bundle '" + name + "'");
    }
}
