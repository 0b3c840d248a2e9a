package host;

import dev.nightjar.LocalCache;
import dev.nightjar.Nightjar;
import dev.nightjar.Subscription;

/** An application module that embeds a server with the flags in its arguments. */
public final class Host {
    public static void main(String[] args) {
        // Like a thread of the common pool in a Spring Boot jar, this one cannot see the application's resources.
        Thread.currentThread().setContextClassLoader(ClassLoader.getPlatformClassLoader());
        Nightjar.Builder builder = Nightjar.builder();
        for (String flag : args) {
            String[] parts = flag.split("=", 2);
            builder.flag(parts[0], parts[1]);
        }
        Nightjar server = builder.start();
        Runtime.getRuntime().addShutdownHook(new Thread(server::close));
        if (Boolean.getBoolean("host.cache")) {
            LocalCache cache = server.store().cache(Subscription.prefix("cached/"));
            cache.addListener((snapshot, events) -> System.out.println("cache: " + cache.asMap().keySet()));
        }
        System.out.println("ready to serve client requests");
        server.stopped().toCompletableFuture().join();
    }
}
