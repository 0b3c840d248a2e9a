/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.AuthException;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.NightjarClient;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.ssl.PropertiesSslBundle;
import org.springframework.boot.autoconfigure.ssl.SslProperties;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.logging.LoggingApplicationListener;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MutablePropertySources;

/**
 * Reads the imported prefixes at startup, and adds their properties next to their markers.
 *
 * <p>A {@code ConfigDataLoader} cannot do the reading. It sees one location at a time, so two imports could split a
 * transaction, and it runs before the files of the active profiles, which may set the endpoints. Spring Cloud also
 * runs it again for {@code /actuator/refresh}, where an outage must not remove the properties.
 */
final class ConfigImporter implements ApplicationListener<ApplicationEnvironmentPreparedEvent>, Ordered {
    /** After the configuration files are loaded, and before logging is configured. */
    static final int ORDER = LoggingApplicationListener.DEFAULT_ORDER - 1;

    @Override
    public int getOrder() {
        return ORDER;
    }

    @Override
    public void onApplicationEvent(ApplicationEnvironmentPreparedEvent event) {
        MutablePropertySources sources = event.getEnvironment().getPropertySources();
        List<ConfigLocation> locations = sources.stream()
                .filter(ConfigLocation.Marker.class::isInstance)
                .map(marker -> ((ConfigLocation.Marker) marker).location)
                .toList();
        if (locations.isEmpty()) {
            return;
        }
        Binder binder = Binder.get(event.getEnvironment());
        NightjarProperties properties = binder.bindOrCreate("nightjar", NightjarProperties.class);
        Environment environment = event.getEnvironment();
        Set<ConfigPrefix> prefixes = new LinkedHashSet<>();
        locations.forEach(location -> prefixes.addAll(location.prefixes(environment)));
        Map<ConfigPrefix, List<KeyValue>> contents = Map.of();
        try (NightjarClient client = properties.connect(name -> bundle(binder, name))) {
            try {
                contents = read(client.store(), prefixes);
            } catch (AuthException e) { // the user need not have access to a prefix for each profile
                List<ConfigPrefix> denied = ConfigPrefix.deniedForProfiles(prefixes, environment, client.store());
                denied.forEach(prefixes::remove);
                contents = read(client.store(), prefixes);
                warn(event, "cannot import " + denied + ": " + e.getMessage());
            }
        } catch (NightjarException e) {
            String message = "cannot import " + locations + " from nightjar.endpoints " + properties.endpoints() + ": "
                    + e.getMessage();
            if (!(e instanceof UnavailableException) || locations.stream().anyMatch(ConfigLocation::isRequired)) {
                throw new IllegalStateException(message, e);
            }
            warn(event, message);
        }
        for (ConfigLocation location : locations) {
            for (ConfigPrefix prefix : location.prefixes(environment)) {
                sources.addAfter(
                        location.markerName(), prefix.toSource(contents.getOrDefault(prefix, List.of()), environment));
            }
        }
    }

    /** Initializers run once logging works. */
    private static void warn(ApplicationEnvironmentPreparedEvent event, String message) {
        event.getSpringApplication()
                .addInitializers(
                        context -> LoggerFactory.getLogger(ConfigImporter.class).warn(message));
    }

    private static Map<ConfigPrefix, List<KeyValue>> read(Store store, Set<ConfigPrefix> prefixes) {
        List<Op> reads =
                prefixes.stream().<Op>map(prefix -> Op.range(prefix.range())).toList();
        Iterator<Result> results =
                store.txn(new Op.Txn(List.of(), reads, List.of())).results().iterator();
        Map<ConfigPrefix, List<KeyValue>> contents = new HashMap<>();
        prefixes.forEach(prefix -> contents.put(prefix, ((Result.Range) results.next()).entries()));
        return contents;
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
