/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.InvalidRequestException;
import dev.nightjar.MemberStatus;
import dev.nightjar.Nightjar;
import dev.nightjar.NightjarException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.springframework.boot.actuate.endpoint.Access;
import org.springframework.boot.actuate.endpoint.InvalidEndpointRequestException;
import org.springframework.boot.actuate.endpoint.annotation.DeleteOperation;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.Selector;
import org.springframework.boot.actuate.endpoint.annotation.WriteOperation;

/**
 * The Actuator endpoints of an embedded instance. Each operation has its own endpoint, because Actuator grants access by
 * endpoint. Responses are maps, which every JSON library and JMX can convert. Thread-safe.
 */
final class MemberEndpoints {
    private MemberEndpoints() {}

    @Endpoint(id = "nightjar")
    static final class Overview {
        private final Nightjar instance;

        Overview(Nightjar instance) {
            this.instance = instance;
        }

        @ReadOperation
        public Map<String, Object> cluster() {
            Map<String, Object> cluster = new LinkedHashMap<>();
            Optional<String> reason = instance.unavailableReason();
            reason.ifPresent(text -> cluster.put("error", text));
            instance.clusterHealth().ifPresent(health -> cluster.putAll(Connection.Embedded.describe(health)));
            // A running member responds without a quorum. Otherwise the call would wait for its timeout.
            if (reason.isEmpty() || instance.clusterHealth().isPresent()) {
                try {
                    cluster.put(
                            "members",
                            instance.memberStatuses().stream()
                                    .map(Overview::describe)
                                    .toList());
                } catch (NightjarException e) {
                    cluster.put("error", e.toString());
                }
            }
            return cluster;
        }

        private static Map<String, Object> describe(MemberStatus status) {
            Map<String, Object> member = new LinkedHashMap<>();
            member.put("id", status.member().id());
            member.put("name", status.member().name());
            member.put(
                    "peerUrls",
                    status.member().peerUrls().stream().map(Object::toString).toList());
            member.put("role", status.leader() ? "leader" : status.member().learner() ? "learner" : "follower");
            member.put("responding", status.responding());
            if (status.responding()) {
                member.put("revision", status.revision());
                member.put("sizeBytes", status.sizeBytes());
            }
            status.backup().ifPresent(backup -> member.put("backup", describe(backup)));
            return member;
        }

        private static Map<String, Object> describe(MemberStatus.Backup status) {
            Map<String, Object> backup = new LinkedHashMap<>();
            backup.put("url", status.url());
            backup.put("uploading", status.uploading());
            backup.put("revision", status.revision());
            backup.put("lagMillis", status.lag().toMillis());
            status.error().ifPresent(error -> backup.put("error", error));
            return backup;
        }
    }

    @Endpoint(id = "nightjarmember", defaultAccess = Access.NONE)
    static final class Removal {
        private final Nightjar instance;

        Removal(Nightjar instance) {
            this.instance = instance;
        }

        @DeleteOperation
        public void remove(@Selector String id) {
            try {
                instance.removeMember(id);
            } catch (InvalidRequestException e) {
                throw new InvalidEndpointRequestException(e.getMessage(), e.getMessage(), e);
            }
        }
    }

    /** Writes a file instead of returning the data, which read-only access would permit. */
    @Endpoint(id = "nightjarsnapshot", defaultAccess = Access.NONE)
    static final class Snapshot {
        private static final DateTimeFormatter FILE_NAME = DateTimeFormatter.ofPattern(
                        "'nightjar-'yyyyMMdd'T'HHmmss.SSS'Z.db'", Locale.ROOT)
                .withZone(ZoneOffset.UTC);

        private final Nightjar instance;
        private final String directory;

        Snapshot(Nightjar instance, String directory) {
            this.instance = instance;
            this.directory = directory;
        }

        @WriteOperation
        public Map<String, String> save() throws IOException {
            if (directory.isBlank()) {
                String reason = "set " + NightjarEmbeddedProperties.PREFIX + ".snapshot-directory";
                throw new InvalidEndpointRequestException(reason, reason);
            }
            Path file = Path.of(directory, FILE_NAME.format(Instant.now())).toAbsolutePath();
            Files.createDirectories(Path.of(directory));
            instance.saveSnapshot(file);
            return instance.unavailableReason()
                    .map(reason -> Map.of(
                            "file", file.toString(), "warning", "the snapshot may lack recent writes: " + reason))
                    .orElse(Map.of("file", file.toString()));
        }
    }
}
