/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.storage;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.core.sync.ResponseTransformer;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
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
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Object;

/** The only class that uses the AWS SDK. Its exceptions must pass through {@link #sanitize}. Thread-safe. */
final class S3Bucket {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(30);
    private static final int MAX_ATTEMPTS = 3;

    /** One response of a listing: sizes by key, and the token of the next page if there is one. */
    record Page(Map<String, Long> sizes, @Nullable String nextToken) {}

    private final String bucket;
    private final S3Client client;

    /** @param endpoint null for AWS */
    S3Bucket(S3Location location, @Nullable URI endpoint) {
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
                .httpClientBuilder(UrlConnectionHttpClient.builder()
                        .connectionTimeout(CONNECT_TIMEOUT)
                        .socketTimeout(READ_TIMEOUT))
                .overrideConfiguration(configuration -> configuration.retryStrategy(retries))
                .endpointOverride(endpoint)
                .region(location.region() == null ? defaultRegion(endpoint == null) : Region.of(location.region()))
                .forcePathStyle(Objects.requireNonNullElse(location.pathStyle(), endpoint != null))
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
        if (failure instanceof AwsServiceException response) {
            return response.statusCode() >= 500 || response.isThrottlingException() || response.isClockSkewException();
        }
        return causes(failure).anyMatch(IOException.class::isInstance)
                && causes(failure).noneMatch(InterruptedIOException.class::isInstance);
    }

    void put(String key, Supplier<InputStream> body, long length) {
        client.putObject(
                request -> request.bucket(bucket).key(key),
                RequestBody.fromContentProvider(body::get, length, "application/octet-stream"));
    }

    /** Closing the stream early closes its connection, unless little data is left. */
    InputStream get(String key) {
        // By default, the SDK aborts a stream that is not read within a minute.
        return client.getObject(
                request -> request.bucket(bucket).key(key), ResponseTransformer.toInputStream(Duration.ZERO));
    }

    Page list(String prefix, @Nullable String token) {
        ListObjectsV2Response response = client.listObjectsV2(
                request -> request.bucket(bucket).prefix(prefix).continuationToken(token));
        Map<String, Long> sizes = new HashMap<>();
        response.contents().forEach(object -> sizes.put(object.key(), object.size()));
        // Unboxing also rejects a response that is not a listing, which would otherwise look like an empty one.
        boolean truncated = response.isTruncated();
        return new Page(sizes, truncated ? Objects.requireNonNull(response.nextContinuationToken()) : null);
    }

    List<String> children(String prefix, String startAfter) {
        return client
                .listObjectsV2Paginator(request -> request.bucket(bucket)
                        .prefix(prefix)
                        .delimiter("/")
                        .startAfter(startAfter.isEmpty() ? null : prefix + startAfter))
                .stream()
                .flatMap(page -> Stream.concat(
                        page.contents().stream().map(S3Object::key),
                        page.commonPrefixes().stream().map(CommonPrefix::prefix)))
                .map(key -> key.substring(prefix.length()).replace("/", ""))
                .filter(name -> name.compareTo(startAfter) > 0)
                .toList();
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
            if (message.startsWith("Unable to load credentials")) {
                return new IOException("no usable AWS credentials in the environment, a web identity token,"
                        + " a profile, or the container or instance metadata");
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

    private static IOException describe(AwsServiceException response) {
        AwsErrorDetails details = response.awsErrorDetails();
        String code = details == null ? "" : Objects.requireNonNullElse(details.errorCode(), "");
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
