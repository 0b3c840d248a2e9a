import static java.nio.charset.StandardCharsets.UTF_8;

import dev.nightjar.LocalCache;
import dev.nightjar.Subscription;
import dev.nightjar.client.NightjarClient;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;

/** Writes with jetcd and reads with Nightjar's client. Arguments: the endpoint and the CA file. */
public final class BesideJetcd {
    public static void main(String[] args) throws Exception {
        try (Client jetcd = Client.builder()
                        .endpoints(args[0])
                        .authority("127.0.0.1")
                        .sslContext(tls -> tls.trustManager(new File(args[1])))
                        .build();
                NightjarClient client = NightjarClient.builder()
                        .endpoints(args[0])
                        .trustedCertificates(Path.of(args[1]))
                        .requestTimeout(Duration.ofMinutes(1))
                        .build();
                LocalCache cache = client.store().cache(Subscription.key("writer"))) {
            var put = jetcd.getKVClient().put(ByteSequence.from("writer", UTF_8), ByteSequence.from("jetcd", UTF_8));
            cache.awaitRevision(put.get().getHeader().getRevision());
            System.out.println("read " + cache.get("writer").orElseThrow().value());
        }
    }
}
