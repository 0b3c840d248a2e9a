import dev.nightjar.client.NightjarClient;
import java.nio.file.Path;
import java.time.Duration;

/** Writes and reads a key. Arguments: the endpoint and the CA file. */
public final class Alone {
    public static void main(String[] args) {
        // Like a thread of the common pool in a Spring Boot jar, this one cannot see the application's resources.
        Thread.currentThread().setContextClassLoader(ClassLoader.getPlatformClassLoader());
        try (NightjarClient client = NightjarClient.builder()
                .endpoints(args[0])
                .trustedCertificates(Path.of(args[1]))
                .requestTimeout(Duration.ofMinutes(1))
                .build()) {
            client.store().put("greeting", "hello");
            System.out.println("read " + client.store().get("greeting").orElseThrow().value());
        }
    }
}
