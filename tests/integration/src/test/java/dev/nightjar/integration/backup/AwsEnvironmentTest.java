/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.NightjarProcess;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ServerSocketFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs a command with the settings of the AWS CLI, against S3 and STS behind a private CA. */
@Tag("backup")
class AwsEnvironmentTest {
    private static final String SUCCESS = "holds no backup";
    private static final String PROXY_LOGIN = "Basic dXNlcjpwQHNz"; // user:p@ss
    private static final String EMPTY_LISTING = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
    private static final String CREDENTIALS = """
            <ACTIONResponse><ACTIONResult><Credentials><AccessKeyId>ASSUMED</AccessKeyId>
            <SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>
            <Expiration>2200-01-01T00:00:00Z</Expiration></Credentials></ACTIONResult></ACTIONResponse>""";

    @TempDir
    Path directory;

    private final AtomicInteger failures = new AtomicInteger();
    private RawHttpServer server;
    private RawHttpServer proxy;
    private String endpoint;

    @BeforeEach
    void start() throws IOException {
        CertificateFiles ca = new CertificateFiles(directory.resolve("ca"));
        Path other = new CertificateFiles(directory.resolve("other")).authority();
        Files.writeString(
                directory.resolve("bundle"),
                "# First\n" + Files.readString(other) + "\n# Second\n" + Files.readString(ca.authority()) + "\n");
        var tls = (JdkSslContext) SslContextBuilder.forServer(
                        ca.certificate("s3").toFile(), ca.key("s3").toFile())
                .sslProvider(SslProvider.JDK)
                .build();
        server = new RawHttpServer(tls.context().getServerSocketFactory(), this::respond);
        proxy = new RawHttpServer(ServerSocketFactory.getDefault(), this::forward);
        endpoint = "https://127.0.0.1:" + server.port();
    }

    @AfterEach
    void stop() throws IOException {
        proxy.close();
        server.close();
    }

    private void respond(String request, Socket socket) throws IOException {
        Matcher action = Pattern.compile("Action=(\\w+)").matcher(request);
        String body = action.find() ? CREDENTIALS.replace("ACTION", action.group(1)) : EMPTY_LISTING;
        RawHttpServer.write(socket, RawHttpServer.response(failures.getAndDecrement() > 0 ? 503 : 200, body));
    }

    private void forward(String request, Socket client) throws IOException {
        if (!request.contains(PROXY_LOGIN)) {
            RawHttpServer.write(client, "HTTP/1.0 407 Log in\r\nProxy-Authenticate: Basic realm=\"proxy\"\r\n\r\n");
        } else if (request.startsWith("CONNECT")) {
            try (Socket target = new Socket(InetAddress.getLoopbackAddress(), server.port())) {
                RawHttpServer.write(client, "HTTP/1.1 200 OK\r\n\r\n");
                Thread.startVirtualThread(
                        new FutureTask<>(() -> client.getInputStream().transferTo(target.getOutputStream())));
                target.getInputStream().transferTo(client.getOutputStream());
            }
        } else {
            respond(request, client);
        }
    }

    /** Returns the errors of {@code backup list}, which inherits no variables. */
    private String list(String... variables) {
        List<String> command = new ArrayList<>(List.of(
                "env", "-i", "PATH=" + System.getenv("PATH"), "HOME=" + directory, "AWS_EC2_METADATA_DISABLED=true"));
        command.addAll(List.of(variables));
        command.addAll(NightjarProcess.launcherCommand());
        command.addAll(List.of("backup", "list", "s3://bucket"));
        return Commands.tryRun(directory, Duration.ofMinutes(2), command, Map.of())
                .errors();
    }

    @Test
    void variables_apply_to_s3_and_to_a_web_identity_that_outlasts_an_outage_of_sts() throws IOException {
        failures.set(4); // more than the SDK's own attempts

        String errors = list(
                "AWS_CA_BUNDLE=bundle",
                "AWS_ENDPOINT_URL=https://127.0.0.1:1", // only the proxy knows the port
                "HTTPS_PROXY=http://user:p%40ss@127.0.0.1:" + proxy.port(),
                "AWS_DEFAULT_REGION=eu-north-1",
                "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/backup",
                "AWS_WEB_IDENTITY_TOKEN_FILE=" + Files.writeString(directory.resolve("token"), "jwt"));

        assertThat(errors).contains(SUCCESS);
        assertThat(server.requests().getFirst()).contains("WebIdentityToken=jwt");
        assertThat(server.requests().getLast())
                .contains("=ASSUMED/", "/eu-north-1/s3/")
                .doesNotContain(PROXY_LOGIN);
    }

    @Test
    void profile_applies_to_s3_and_to_an_assumed_role() throws IOException {
        Files.writeString(directory.resolve("config"), """
                [profile user]
                aws_access_key_id = USER
                aws_secret_access_key = secret
                [profile backup]
                role_arn = arn:aws:iam::123456789012:role/backup
                source_profile = user
                region = eu-west-3
                ca_bundle = bundle
                endpoint_url = %s
                """.formatted(endpoint));

        assertThat(list("AWS_CONFIG_FILE=config", "AWS_DEFAULT_PROFILE=backup")).contains(SUCCESS);
        assertThat(server.requests().getLast()).contains("=ASSUMED/", "/eu-west-3/s3/");
    }

    @ParameterizedTest
    @CsvSource({"auto, http://store.invalid/bucket", "virtual, http://bucket.store.invalid"})
    void profile_sets_the_endpoint_and_addressing_style_of_s3(String style, String url) throws IOException {
        Files.writeString(directory.resolve("config"), """
                [default]
                aws_access_key_id = USER
                aws_secret_access_key = secret
                services = local
                s3 =
                  addressing_style = %s
                [services local]
                s3 =
                  endpoint_url = http://store.invalid
                """.formatted(style));

        assertThat(list("AWS_CONFIG_FILE=config", "http_proxy=user:p%40ss@127.0.0.1:" + proxy.port()))
                .contains(SUCCESS);
        assertThat(proxy.requests()).singleElement().asString().startsWith("GET " + url);
    }

    @ParameterizedTest
    @CsvSource({"'', to the file that AWS_CA_BUNDLE names", "missing, cannot read the CA bundle"})
    void error_names_the_ca_bundle(String bundle, String error) {
        assertThat(list(
                        "AWS_CA_BUNDLE=" + bundle,
                        "AWS_ENDPOINT_URL_S3=" + endpoint,
                        "AWS_ACCESS_KEY_ID=USER",
                        "AWS_SECRET_ACCESS_KEY=secret"))
                .contains(error);
    }

    @Test
    void command_says_once_why_it_waits() {
        failures.set(7);

        assertThat(list(
                        "AWS_CA_BUNDLE=bundle",
                        "AWS_ENDPOINT_URL_S3=" + endpoint,
                        "AWS_ACCESS_KEY_ID=USER",
                        "AWS_SECRET_ACCESS_KEY=secret"))
                .containsOnlyOnce("S3 request failed; retrying")
                .contains("HTTP 503", SUCCESS);
    }
}
