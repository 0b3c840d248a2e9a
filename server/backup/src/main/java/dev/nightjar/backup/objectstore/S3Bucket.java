/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import dev.nightjar.config.S3Location;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.MalformedURLException;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.file.NoSuchFileException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.xml.stream.XMLStreamException;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.core.sync.ResponseTransformer;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.DefaultAwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.retries.StandardRetryStrategy;
import software.amazon.awssdk.retries.api.BackoffStrategy;
import software.amazon.awssdk.retries.api.RetryStrategy;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.utils.Md5Utils;

/** Makes requests with the AWS SDK. Its exceptions must pass through {@link #sanitize}. Thread-safe. */
final class S3Bucket {
    private static final int MAX_ATTEMPTS = 3;
    private static final String INCOMPLETE = "the response is incomplete, or not from an S3 store";

    // The SDK's chain of credential providers keeps only the messages of their failures.
    private static final String NO_CREDENTIALS = "Unable to load credentials";
    private static final String UNKNOWN_CA = "PKIX path building failed";
    private static final String STS_UNREACHABLE = "Unable to execute HTTP request";
    private static final Pattern STS_STATUS = Pattern.compile("Service: Sts, Status Code: ([0-9]{3})");

    /** One response of a listing: sizes by key or common prefix, and the token of the next page if there is one. */
    record Page(Map<String, Long> sizes, @Nullable String nextToken) {}

    /** The bytes of an object from the offset {@code start} on; {@code end} is the size of the object. */
    record Body(InputStream content, long start, long end) {}

    private final String bucket;
    private final S3Client client;

    S3Bucket(S3Location location) throws IOException {
        AwsSettings settings = new AwsSettings();
        URI endpoint = settings.endpoint(location);
        bucket = location.bucket();
        RetryStrategy retries = StandardRetryStrategy.builder()
                .useClientDefaults(false)
                .maxAttempts(MAX_ATTEMPTS)
                .backoffStrategy(BackoffStrategy.exponentialDelay(Duration.ofMillis(200), Duration.ofSeconds(1)))
                .throttlingBackoffStrategy(BackoffStrategy.fixedDelay(Duration.ofSeconds(1)))
                .circuitBreakerEnabled(false)
                .retryOnException(S3Bucket::isRetryable)
                .build();
        client = S3Client.builder()
                .httpClient(AwsHttpService.newClient(settings))
                .overrideConfiguration(configuration -> configuration.retryStrategy(retries))
                .endpointOverride(endpoint)
                .region(location.region() == null ? defaultRegion(endpoint == null) : Region.of(location.region()))
                .forcePathStyle(Objects.requireNonNullElse(location.pathStyle(), settings.pathStyle(endpoint != null)))
                // Many S3-compatible servers support neither the optional checksums nor aws-chunked encoding.
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                .serviceConfiguration(configuration -> configuration.chunkedEncodingEnabled(false))
                .build();
    }

    /** The instance metadata says nothing about other providers, and outside EC2 its lookup takes seconds to fail. */
    private static Region defaultRegion(boolean aws) {
        AwsRegionProvider provider = aws
                ? new DefaultAwsRegionProviderChain()
                : new AwsRegionProviderChain(new SystemSettingsRegionProvider(), new AwsProfileRegionProvider());
        try {
            return provider.getRegion();
        } catch (SdkClientException e) {
            return Region.US_EAST_1;
        }
    }

    /** Retrying a timeout would multiply the time until the caller learns of it. */
    private static boolean isRetryable(Throwable failure) {
        return isTransient(failure)
                && causes(failure).noneMatch(cause -> cause instanceof InterruptedIOException || isBrokenXml(cause));
    }

    /** Returns whether a request that has failed may succeed later without anybody's intervention. */
    static boolean isTransient(Throwable failure) {
        if (failure instanceof AwsServiceException response) {
            return (response.statusCode() >= 500 && response.statusCode() != HttpURLConnection.HTTP_NOT_IMPLEMENTED)
                    || response.statusCode() == HttpURLConnection.HTTP_CLIENT_TIMEOUT
                    || response.statusCode() < HttpURLConnection.HTTP_OK // the status line was cut short
                    || errorCode(response).equals("RequestTimeout")
                    || response.isThrottlingException()
                    || response.isClockSkewException();
        }
        String message = String.valueOf(failure.getMessage());
        if (message.startsWith(NO_CREDENTIALS)) {
            Matcher status = STS_STATUS.matcher(message);
            return status.find()
                    ? status.group(1).matches("429|5..")
                    : message.contains(STS_UNREACHABLE) && !message.contains(UNKNOWN_CA);
        }
        return causes(failure).anyMatch(cause -> cause instanceof IOException || isBrokenXml(cause))
                && causes(failure)
                        .noneMatch(cause ->
                                cause instanceof CertificateException || cause instanceof MalformedURLException);
    }

    /** The XML parser also reports a connection reset or a timeout as malformed XML, and hides the cause. */
    private static boolean isBrokenXml(Throwable failure) {
        return failure instanceof XMLStreamException;
    }

    /** @param body returns streams of the content */
    void put(String key, byte[] content, Supplier<InputStream> body) {
        // Object Lock requires a checksum, and all S3 servers support this kind.
        client.putObject(
                request -> request.bucket(bucket).key(key).contentMD5(Md5Utils.md5AsBase64(content)),
                RequestBody.fromContentProvider(body::get, content.length, "application/octet-stream"));
    }

    /** Closing the stream early closes its connection, unless little data is left. A server may ignore the offset. */
    Body get(String key, long offset) {
        // By default, the SDK aborts a stream that is not read within a minute.
        ResponseInputStream<GetObjectResponse> content = client.getObject(
                request -> request.bucket(bucket).key(key).range(offset == 0 ? null : "bytes=" + offset + "-"),
                ResponseTransformer.toInputStream(Duration.ZERO));
        try {
            long start =
                    content.response().sdkHttpResponse().statusCode() == HttpURLConnection.HTTP_PARTIAL ? offset : 0;
            Long length = content.response().contentLength();
            // Without a length, a lost connection would look like the end of the object.
            return new Body(content, start, length == null ? size(key) : start + length);
        } catch (RuntimeException e) {
            content.abort();
            throw e;
        }
    }

    private long size(String key) {
        return required(
                client.headObject(request -> request.bucket(bucket).key(key)).contentLength());
    }

    Page list(String prefix, @Nullable String delimiter, @Nullable String startAfter, @Nullable String token) {
        ListObjectsV2Response response = client.listObjectsV2(request -> request.bucket(bucket)
                .prefix(prefix)
                .delimiter(delimiter)
                .startAfter(startAfter)
                .continuationToken(token));
        Map<String, Long> sizes = new HashMap<>();
        response.contents().forEach(object -> sizes.put(object.key(), object.size()));
        response.commonPrefixes().forEach(common -> sizes.put(common.prefix(), 0L));
        return new Page(sizes, required(response.isTruncated()) ? required(response.nextContinuationToken()) : null);
    }

    /** The SDK treats a missing body, or unrelated XML, as a valid response whose fields are all null. */
    private static <T> T required(@Nullable T field) {
        if (field == null) {
            throw new UncheckedIOException(new EOFException(INCOMPLETE));
        }
        return field;
    }

    void delete(String key) {
        try {
            client.deleteObject(request -> request.bucket(bucket).key(key));
        } catch (NoSuchKeyException _) {
            // AWS reports success in this case, but not all other servers do.
        }
    }

    void close() {
        client.close();
    }

    /**
     * Returns an exception that states the reason in one line and has no cause. It copies only text that is known to be
     * safe: error responses can echo the access key ID, the session token and the signature, and so can the messages
     * about an invalid header or a credentials file.
     */
    static IOException sanitize(Exception failure) {
        String name = "";
        for (Throwable cause : causes(failure).toList()) {
            String message = String.valueOf(cause.getMessage());
            if (cause instanceof AwsServiceException response) {
                return describe(response);
            }
            if (message.contains(UNKNOWN_CA)) {
                return new IOException(
                        "the server's certificate is from an unknown CA; add the CA's certificate to the file that"
                                + " AWS_CA_BUNDLE names");
            }
            if (isBrokenXml(cause)) {
                return new IOException(INCOMPLETE);
            }
            if (message.startsWith(NO_CREDENTIALS)) {
                return new IOException(describeMissingCredentials(message));
            }
            if (cause instanceof UnknownHostException) {
                return new IOException("unknown host " + message);
            }
            name = cause.getClass().getSimpleName();
            if (cause instanceof IOException && cause.getClass().getName().matches("javax?\\.(io|net)\\..*")) {
                return new IOException(cause.getMessage() == null ? name : message.replaceAll("\\s+", " "));
            }
        }
        return new IOException("invalid AWS configuration or response (" + name + ")");
    }

    private static String describeMissingCredentials(String message) {
        Matcher status = STS_STATUS.matcher(message);
        if (status.find()) {
            return "cannot assume the role: HTTP " + status.group(1) + " from STS";
        }
        return message.contains(STS_UNREACHABLE)
                ? "cannot assume the role: no connection to STS"
                : "no usable AWS credentials in the environment, a web identity token,"
                        + " a profile, or the container or instance metadata";
    }

    private static String errorCode(AwsServiceException response) {
        AwsErrorDetails details = response.awsErrorDetails();
        return details == null ? "" : Objects.requireNonNullElse(details.errorCode(), "");
    }

    private static IOException describe(AwsServiceException response) {
        String code = errorCode(response);
        String reason = "HTTP " + response.statusCode() + (code.matches("[A-Z][A-Za-z.]{1,63}") ? " " + code : "");
        if (code.matches("NoSuch(Key|Bucket)")) {
            return new NoSuchFileException(reason);
        }
        boolean wrongRegion = response.statusCode() == 301 || code.equals("AuthorizationHeaderMalformed");
        return new IOException(reason + (wrongRegion ? "; check the region" : ""));
    }

    private static Stream<Throwable> causes(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause);
    }
}
