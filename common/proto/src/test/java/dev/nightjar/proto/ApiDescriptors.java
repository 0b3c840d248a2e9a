/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.proto;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import dev.nightjar.proto.authpb.AuthTypesProto;
import dev.nightjar.proto.etcdserverpb.AuthProto;
import dev.nightjar.proto.etcdserverpb.ClusterProto;
import dev.nightjar.proto.etcdserverpb.HeaderProto;
import dev.nightjar.proto.etcdserverpb.KvProto;
import dev.nightjar.proto.etcdserverpb.LeaseProto;
import dev.nightjar.proto.etcdserverpb.MaintenanceProto;
import dev.nightjar.proto.etcdserverpb.WatchProto;
import dev.nightjar.proto.mvccpb.KeyValueProto;
import dev.nightjar.proto.v3electionpb.ElectionProto;
import dev.nightjar.proto.v3lockpb.LockProto;
import dev.nightjar.proto.versionpb.VersionProto;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The descriptors of the generated code by full name, excluding the health service. */
final class ApiDescriptors {

    static final List<FileDescriptor> FILES = List.of(
            VersionProto.getDescriptor(),
            KeyValueProto.getDescriptor(),
            AuthTypesProto.getDescriptor(),
            HeaderProto.getDescriptor(),
            KvProto.getDescriptor(),
            WatchProto.getDescriptor(),
            LeaseProto.getDescriptor(),
            ClusterProto.getDescriptor(),
            MaintenanceProto.getDescriptor(),
            AuthProto.getDescriptor(),
            LockProto.getDescriptor(),
            ElectionProto.getDescriptor());

    static final Map<String, Descriptor> MESSAGES = new LinkedHashMap<>();
    static final Map<String, EnumDescriptor> ENUMS = new LinkedHashMap<>();
    static final Map<String, ServiceDescriptor> SERVICES = new LinkedHashMap<>();

    static {
        for (FileDescriptor file : FILES) {
            file.getMessageTypes().forEach(ApiDescriptors::add);
            file.getEnumTypes().forEach(type -> put(ENUMS, type));
            file.getServices().forEach(service -> put(SERVICES, service));
        }
    }

    private ApiDescriptors() {}

    private static void add(Descriptor message) {
        put(MESSAGES, message);
        message.getNestedTypes().forEach(ApiDescriptors::add);
        message.getEnumTypes().forEach(type -> put(ENUMS, type));
    }

    private static <D extends GenericDescriptor> void put(Map<String, D> all, D descriptor) {
        if (all.put(descriptor.getFullName(), descriptor) != null) {
            throw new IllegalStateException("declared twice: " + descriptor.getFullName());
        }
    }
}
