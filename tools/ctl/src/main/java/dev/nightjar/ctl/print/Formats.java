/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.util.List;

/** Formats individual values like etcdctl. */
public final class Formats {

    private Formats() {}

    /** Returns the name of the event type, or its number if unknown. */
    public static String eventType(Event event) {
        return switch (event.getType()) {
            case PUT -> "PUT";
            case DELETE -> "DELETE";
            case UNRECOGNIZED -> Integer.toString(event.getTypeValue());
        };
    }

    /** Returns the keys of a snapshot chunk as etcd's messages. */
    static List<KeyValue> keyValues(SubscribeResponse response) {
        return response.getSnapshot().getKvsList().stream()
                .map(kv -> convert(kv, KeyValue.parser()))
                .toList();
    }

    /** Returns the changes of a subscription as etcd's messages. */
    static List<Event> events(SubscribeResponse response) {
        return response.getChanges().getEventsList().stream()
                .map(event -> convert(event, Event.parser()))
                .toList();
    }

    /** Converts between etcd's messages and those of a subscription. */
    public static <M> M convert(Message message, Parser<M> wireCompatible) {
        try {
            return wireCompatible.parseFrom(message.toByteString());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** Formats a key range like etcdctl, which omits the closing bracket of an unbounded range. */
    public static ByteString keyRange(ByteString key, ByteString end) {
        ByteString start = utf8("[").concat(key).concat(utf8(", "));
        return end.equals(KeyRange.NO_END)
                ? start.concat(utf8("<open ended>"))
                : start.concat(end).concat(utf8(")"));
    }

    /** Formats an alarm in protobuf text format, omitting zero fields. */
    static String alarm(AlarmMember alarm) {
        String member = alarm.getMemberID() == 0 ? "" : "memberID:" + Long.toUnsignedString(alarm.getMemberID());
        String alarmType = alarm.getAlarmValue() == 0 ? "" : "alarm:" + alarmType(alarm);
        return member.isEmpty() || alarmType.isEmpty() ? member + alarmType : member + " " + alarmType;
    }

    /** Returns the name of the alarm type, or its number if unknown. */
    static String alarmType(AlarmMember alarm) {
        return alarm.getAlarm() == AlarmType.UNRECOGNIZED
                ? Integer.toString(alarm.getAlarmValue())
                : alarm.getAlarm().name();
    }

    /** Formats each byte as {@code \xNN}. */
    static ByteString hexEscape(ByteString bytes) {
        StringBuilder text = new StringBuilder(bytes.size() * 4);
        for (byte b : bytes) {
            text.append("\\x").append(Character.forDigit((b >> 4) & 0xf, 16)).append(Character.forDigit(b & 0xf, 16));
        }
        return ByteString.copyFromUtf8(text.toString());
    }

    /** Formats a member or cluster ID as unsigned hexadecimal without padding. */
    static String hexId(long id) {
        return Long.toHexString(id);
    }

    static ByteString utf8(String text) {
        return ByteString.copyFromUtf8(text);
    }
}
