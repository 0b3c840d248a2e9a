/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.NightjarClient;
import java.util.Collections;
import java.util.List;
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
        List<List<KeyValue>> contents;
        try (NightjarClient client = properties.connect(name -> bundle(binder, name))) {
            contents = read(client.store(), locations);
        } catch (NightjarException e) {
            String message = "cannot import " + locations + " from nightjar.endpoints " + properties.endpoints() + ": "
                    + e.getMessage();
            if (!(e instanceof UnavailableException) || locations.stream().anyMatch(ConfigLocation::isRequired)) {
                throw new IllegalStateException(message, e);
            }
            // Initializers run once logging works.
            event.getSpringApplication()
                    .addInitializers(context ->
                            LoggerFactory.getLogger(ConfigImporter.class).warn(message));
            contents = Collections.nCopies(locations.size(), List.of());
        }
        for (int i = 0; i < locations.size(); i++) {
            ConfigLocation location = locations.get(i);
            sources.addAfter(location.markerName(), location.prefix().toSource(contents.get(i)));
        }
    }

    private static List<List<KeyValue>> read(Store store, List<ConfigLocation> locations) {
        List<Op> reads = locations.stream()
                .<Op>map(location -> Op.range(location.prefix().range()))
                .toList();
        return store.txn(new Op.Txn(List.of(), reads, List.of())).results().stream()
                .map(result -> ((Result.Range) result).entries())
                .toList();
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
