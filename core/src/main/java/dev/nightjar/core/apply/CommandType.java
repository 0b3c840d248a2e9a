/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

/** What a command of the log asks for; the numbers are part of the log's format. */
public enum CommandType {
    /** Body: PutRequest. */
    PUT(1, "Put"),
    /** Body: DeleteRangeRequest. */
    DELETE_RANGE(2, "DeleteRange"),
    /** Body: TxnRequest. */
    TXN(3, "Txn"),
    /** Body: CompactionRequest. */
    COMPACTION(4, "Compaction"),
    /** Body: Member; what one says of itself. */
    MEMBER_SET(5, "ClusterMemberAttrSet"),
    /** Body: AlarmRequest. */
    ALARM(6, "Alarm"),
    /** Body: {@link LeaseCommand}. */
    LEASE_GRANT(7, "LeaseGrant"),
    /** Body: LeaseRevokeRequest. */
    LEASE_REVOKE(8, "LeaseRevoke"),
    /** Body: {@link LeaseCommand}; ends a lease whose time is over. */
    LEASE_EXPIRE(9, "LeaseRevoke"),
    /** Body: {@link LeaseRenewals}; notes when leases were renewed. */
    LEASE_RENEW(10, "LeaseCheckpoint"),
    /** Body: {@link LeaseCommand}; notes the time. */
    LEASE_CLOCK(11, "LeaseCheckpoint"),
    /** Body: {@link AuthChange} and its request. */
    AUTH(12, "Auth"),
    /** Body: DowngradeRequest; begins a downgrade or takes it back. */
    DOWNGRADE(13, "DowngradeInfoSet"),
    /** Body: {@link MemberChange}. */
    MEMBER_CHANGE(14, "ConfChange"),
    /** Body: the text of a {@link dev.nightjar.core.cluster.ClusterVersion.MinorVersion} that all members have. */
    CLUSTER_VERSION(15, "ClusterVersionSet");

    private final int number;
    private final String label;

    CommandType(int number, String label) {
        this.number = number;
        this.label = label;
    }

    /** The name in metrics. */
    public String label() {
        return label;
    }

    /** The same for a command with this body: changes of users have names of their own. */
    public String label(byte[] body) {
        return this == AUTH ? AuthChange.of(body).label() : label;
    }

    /** The number in the log. */
    public int number() {
        return number;
    }

    /** The type of a number found in the log. */
    public static CommandType of(int number) {
        return switch (number) {
            case 1 -> PUT;
            case 2 -> DELETE_RANGE;
            case 3 -> TXN;
            case 4 -> COMPACTION;
            case 5 -> MEMBER_SET;
            case 6 -> ALARM;
            case 7 -> LEASE_GRANT;
            case 8 -> LEASE_REVOKE;
            case 9 -> LEASE_EXPIRE;
            case 10 -> LEASE_RENEW;
            case 11 -> LEASE_CLOCK;
            case 12 -> AUTH;
            case 13 -> DOWNGRADE;
            case 14 -> MEMBER_CHANGE;
            case 15 -> CLUSTER_VERSION;
            default ->
                throw new IllegalStateException(
                        "the log holds a command of type " + number + ", which this version does not know");
        };
    }
}
