/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state;

/**
 * The errors of the etcd API, each with its gRPC status code and message.
 *
 * <p>Messages that etcd also has are copied verbatim, because clients match on them.
 */
public enum ApiError {
    NO_PASSWORD_USER(2, "auth: authentication failed, password was given for no password user"),
    PASSWORD_TOO_LONG(2, "bcrypt: password length exceeds 72 bytes"),
    VERIFY_ONLY_KEY(2, "auth: token signing attempted with verify-only key"),
    TRANSFER_TIMEOUT(2, "etcdserver: request timed out, leader transfer took too long"),
    MEMBERS_NOT_STARTED(2, "etcdserver: re-configuration failed due to not enough started members"),
    EMPTY_KEY(3, "etcdserver: key is not provided"),
    KEY_NOT_FOUND(3, "etcdserver: key not found"),
    VALUE_PROVIDED(3, "etcdserver: value is provided"),
    LEASE_PROVIDED(3, "etcdserver: lease is provided"),
    TOO_MANY_OPS(3, "etcdserver: too many operations in txn request"),
    DUPLICATE_KEY(3, "etcdserver: duplicate key given in txn request"),
    INVALID_SORT_OPTION(3, "etcdserver: invalid sort option"),
    REQUEST_TOO_LARGE(3, "etcdserver: request is too large"),
    INVALID_CLIENT_VERSION(3, "etcdserver: invalid client api version"),
    MEMBER_URLS_INVALID(3, "etcdserver: given member URLs are invalid"),
    DOWNGRADE_FORMAT(3, "etcdserver: wrong downgrade target version format"),
    DOWNGRADE_TARGET(3, "etcdserver: invalid downgrade target version"),
    USER_EMPTY(3, "etcdserver: user name is empty"),
    ROLE_EMPTY(3, "etcdserver: role name is empty"),
    USER_NAME_TOO_LONG(3, "etcdserver: user name is longer than 32768 bytes"),
    ROLE_NAME_TOO_LONG(3, "etcdserver: role name is longer than 32768 bytes"),
    AUTH_FAILED(3, "etcdserver: authentication failed, invalid user ID or password"),
    PERMISSION_NOT_GIVEN(3, "etcdserver: permission not given"),
    INVALID_AUTH_MANAGEMENT(3, "etcdserver: invalid auth management"),
    AUTH_OLD_REVISION(3, "etcdserver: revision of auth store is old"),
    LEASE_NOT_FOUND(5, "etcdserver: requested lease not found"),
    MEMBER_NOT_FOUND(5, "etcdserver: member not found"),
    PERMISSION_DENIED(7, "etcdserver: permission denied"),
    NO_SPACE(8, "etcdserver: mvcc: database space exceeded"),
    TOO_MANY_REQUESTS(8, "etcdserver: too many requests"),
    NO_MEMORY_FOR_LEASES(
            8,
            "nightjar: not enough memory for more leases, leased keys or long keys; delete some of them"
                    + " or add memory"),
    NO_MEMORY_FOR_KEYS(8, "nightjar: not enough memory for the key index; compact, delete keys or add memory"),
    NO_MEMORY_FOR_CONNECTION(8, "nightjar: the member has no memory or file descriptor for another client"),
    NO_MEMORY_FOR_STREAM(14, "nightjar: the member has no memory for more streams or watchers"),
    LEASE_EXISTS(9, "etcdserver: lease already exists"),
    ROOT_USER_NOT_EXIST(9, "etcdserver: root user does not exist"),
    ROOT_ROLE_NOT_EXIST(9, "etcdserver: root user does not have root role"),
    USER_ALREADY_EXISTS(9, "etcdserver: user name already exists"),
    USER_NOT_FOUND(9, "etcdserver: user name not found"),
    ROLE_ALREADY_EXISTS(9, "etcdserver: role name already exists"),
    ROLE_NOT_FOUND(9, "etcdserver: role name not found"),
    ROLE_NOT_GRANTED(9, "etcdserver: role is not granted to the user"),
    PERMISSION_NOT_GRANTED(9, "etcdserver: permission is not granted to the role"),
    AUTH_NOT_ENABLED(9, "etcdserver: authentication is not enabled"),
    DOWNGRADE_IN_PROGRESS(9, "etcdserver: cluster has a downgrade job in progress"),
    NO_DOWNGRADE(9, "etcdserver: no inflight downgrade job"),
    MEMBER_EXISTS(9, "etcdserver: member ID already exist"),
    PEER_URL_EXISTS(9, "etcdserver: Peer URLs already exists"),
    TOO_MANY_LEARNERS(9, "etcdserver: too many learner members in cluster"),
    MEMBER_NOT_LEARNER(9, "etcdserver: can only promote a learner member"),
    LEARNER_NOT_READY(9, "etcdserver: can only promote a learner member which is in sync with leader"),
    NOT_FOR_LEARNERS(9, "etcdserver: rpc not supported for learner"),
    LEARNER_TOO_SMALL(
            9,
            "nightjar: the member has too little memory for the data and would block writes as a voter;"
                    + " give it as much memory as the other members"),
    TOO_MANY_REPLICAS(9, "nightjar: too many read replicas in cluster; remove one or raise --max-read-replicas"),
    REPLICA_NOT_PROMOTABLE(9, "nightjar: a read replica cannot be promoted; remove it and add a new member instead"),
    STANDBY(9, "nightjar: this cluster is a read-only standby"),
    NOT_LEADER(9, "etcdserver: not leader"),
    BAD_TRANSFEREE(9, "etcdserver: bad leader transferee"),
    LEASE_TTL_TOO_LARGE(11, "etcdserver: too large lease TTL"),
    COMPACTED(11, "etcdserver: mvcc: required revision has been compacted"),
    FUTURE_REVISION(11, "etcdserver: mvcc: required revision is a future revision"),
    RANGE_STREAM_SORT(12, "RangeStream does not support custom sort orders"),
    RANGE_STREAM_FILTER(12, "RangeStream does not support revision filters"),
    NO_LEADER(14, "etcdserver: no leader"),
    STOPPED(14, "etcdserver: server stopped"),
    TIMEOUT(14, "etcdserver: request timed out"),
    TIMEOUT_LEADER_FAILED(14, "etcdserver: request timed out, possibly due to previous leader failure"),
    TIMEOUT_CONNECTION_LOST(14, "etcdserver: request timed out, possibly due to connection lost"),
    UNHEALTHY_CLUSTER(14, "etcdserver: unhealthy cluster"),
    STANDBY_BOOTSTRAPPING(14, "nightjar: the standby has not copied its source yet; see 'nightjar ctl standby status'"),
    STANDBY_NOT_FOLLOWING(14, "nightjar: the standby is not following its source; only serializable reads are served"),
    CORRUPT(15, "etcdserver: corrupt cluster"),
    INVALID_AUTH_TOKEN(16, "etcdserver: invalid auth token");

    private final int code;
    private final String text;

    ApiError(int code, String text) {
        this.code = code;
        this.text = text;
    }

    /** Returns the numeric gRPC status code. */
    public int code() {
        return code;
    }

    /** Returns the gRPC status message. */
    public String text() {
        return text;
    }
}
