/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.google.common.primitives.Bytes;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerProtocol;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.state.apply.AuthChange;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.ForcedCluster;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.auth.Caller;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * Fuzzes the peer port: framing, Raft and snapshot messages, forwarded proposals, queries and HTTP endpoints. The
 * target supplies what the fuzzer cannot guess: the IDs in the headers, checksums, and the leader's term.
 */
final class PeerTarget implements FuzzTarget {
    private static final List<PeerChannel> CHANNELS = List.of(PeerChannel.values());

    private static final long SENDER = FuzzedServer.PEER_ID;
    private static final String SENDER_PEER_ID = "m2:1";

    /** Two flags, one run (that of the sender), no terms, and zeros for the fields that only peers exchange. */
    private static final String HELLO = Base64.getEncoder()
            .encodeToString(ByteBuffer.allocate(55)
                    .putShort((short) 0)
                    .putInt(1)
                    .putLong(SENDER)
                    .putLong(1)
                    .array());

    /** Eight bytes, which the response repeats before its status byte. */
    private static final String REQUEST_ID = "request1";

    private static final String STATUS_OK = "\0";

    /** The maximum term. A mutation to a higher one would make the server ignore all later inputs. */
    private static final long TERM = PeerMessages.MAX_TERM;

    /** Far below the limit of the peer port, but enough to expose the per-byte cost. */
    private static final int MAX_MESSAGE_BYTES = 4 << 20;

    /**
     * The leader does not limit the size of a forwarded transaction; the member that received it from the client does.
     */
    private static final int MAX_COMMAND_BYTES = 32 << 10;

    private static final int APPEND_ENTRIES = 1;
    private static final int REQUEST_VOTE = 3;
    private static final int TIMEOUT_NOW = 5;
    private static final int INSTALL_SNAPSHOT = 9;
    private static final int GET_FILE = 11;
    private static final int BARRIER_TERM = 13;
    private static final int BARRIER_INDEX = 14;

    private enum Mode {
        /** The payload is the {@link Template} of a Raft message; the selector is its type. */
        RAFT,
        /** The payload is the template of the body of a forwarded command; the selector is its type. */
        COMMAND,
        /** The payload is a forwarded log entry. */
        ENTRY,
        /** The payload is the frames of an upgraded connection; the selector is the peer channel. */
        STREAM,
        /** The payload is the value of the header that carries the sender's peer URLs. */
        URLS,
        /** The payload is sent on the connection as is. */
        CONNECTION
    }

    private final FuzzedServer leader = new FuzzedServer();

    /**
     * Receives the Raft messages, which make it step down. It is allowed to stop, because a follower trusts committed
     * entries.
     */
    private final FuzzedServer follower = new FuzzedServer();

    @Override
    public List<byte[]> seeds() {
        List<byte[]> seeds = new ArrayList<>();
        addRaftSeeds(seeds);
        addCommandSeeds(seeds);
        byte[] put = valid(PutRequest.getDescriptor());
        seeds.add(Input.of(Mode.ENTRY, 0, entry(CommandType.PUT.number(), put)));
        ByteBuffer withCaller = ByteBuffer.allocate(256);
        CommandCodec.writeEntryHeader(withCaller, new EntryOrigin(SENDER, 1), 2);
        CommandCodec.writeCommand(withCaller, CommandType.PUT, new Caller("user", 1), put);
        CommandCodec.writeCommand(withCaller, CommandType.PUT, Caller.ANONYMOUS.withOrigin(Author.lease(1)), put);
        seeds.add(Input.of(Mode.ENTRY, 0, Arrays.copyOf(withCaller.array(), withCaller.position())));
        for (byte topic = 1; topic <= 5; topic++) {
            byte[] query = ByteBuffer.allocate(25).put(topic).array();
            seeds.add(Input.of(Mode.STREAM, CHANNELS.indexOf(PeerChannel.QUERIES), message(query)));
        }
        seeds.add(Input.of(Mode.STREAM, CHANNELS.indexOf(PeerChannel.LOG), length(150 << 20)));
        seeds.add(Input.of(Mode.URLS, 0, Template.text("http://127.0.0.1:1,https://[::1]:2,unix://a:3")));
        String host = " HTTP/1.1\r\nHost: localhost\r\n";
        String httpRequests = "GET /members" + host + "\r\nGET /version" + host + "\r\nGET /members/hashkv" + host
                + "Content-Length: 14\r\n\r\n{\"revision\":1}";
        seeds.add(Input.of(Mode.CONNECTION, 0, Template.text(httpRequests)));
        return seeds;
    }

    private static void addRaftSeeds(List<byte[]> seeds) {
        byte[] entry = entry(CommandType.PUT.number(), valid(PutRequest.getDescriptor()));
        EntryMeta data = EntryMeta.newBuilder()
                .setTerm(TERM)
                .setType(EntryType.ENTRY_TYPE_DATA)
                .setDataLen(entry.length)
                .build();
        EntryMeta members = EntryMeta.newBuilder()
                .setTerm(TERM)
                .setType(EntryType.ENTRY_TYPE_CONFIGURATION)
                .addPeers(SENDER_PEER_ID)
                .addLearners("m3:1")
                .build();
        byte[] heartbeat = raft(AppendEntriesRequest.newBuilder());
        var append = AppendEntriesRequest.newBuilder().setData(ByteString.copyFrom(entry));
        var snapshot = SnapshotMeta.newBuilder().setLastIncludedIndex(100).setLastIncludedTerm(1);
        List.of(
                        Map.entry(APPEND_ENTRIES, heartbeat),
                        Map.entry(
                                APPEND_ENTRIES,
                                raft(append.clone().addEntries(data).addEntries(members))),
                        Map.entry(
                                APPEND_ENTRIES,
                                raft(append.clone().addEntries(data.toBuilder().setDataLen(100 << 20)))),
                        Map.entry(APPEND_ENTRIES, Bytes.concat(heartbeat, Samples.unknownGroups(13))),
                        Map.entry(
                                APPEND_ENTRIES,
                                Bytes.concat(heartbeat, Template.repeat(19, Template.field(7, new byte[] {8, 1, 16, 1
                                })))),
                        Map.entry(REQUEST_VOTE, raft(RequestVoteRequest.newBuilder())),
                        Map.entry(
                                REQUEST_VOTE,
                                raft(RequestVoteRequest.newBuilder().setPreVote(true))),
                        Map.entry(
                                TIMEOUT_NOW, raft(TimeoutNowRequest.newBuilder().setTerm(1))),
                        Map.entry(
                                TIMEOUT_NOW, raft(TimeoutNowRequest.newBuilder().setTerm(Long.MAX_VALUE))),
                        Map.entry(
                                INSTALL_SNAPSHOT,
                                raft(InstallSnapshotRequest.newBuilder()
                                        .setMeta(snapshot.addPeers(SENDER_PEER_ID))
                                        .setUri("remote://" + SENDER_PEER_ID + "/1"))),
                        Map.entry(BARRIER_TERM, new byte[Long.BYTES]),
                        Map.entry(BARRIER_INDEX, new byte[Long.BYTES]),
                        Map.entry(GET_FILE, raft(GetFileRequest.newBuilder().setCount(Integer.MAX_VALUE))))
                .forEach(seed -> seeds.add(Input.of(Mode.RAFT, seed.getKey(), seed.getValue())));
    }

    /** Builds a Raft message, filling in the sender, the term, and defaults for the other required fields. */
    private static byte[] raft(Message.Builder message) {
        for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
            if (field.isRequired() && !message.hasField(field)) {
                message.setField(
                        field,
                        switch (field.getName()) {
                            case "server_id" -> SENDER_PEER_ID;
                            case "term" -> TERM;
                            default -> field.getDefaultValue();
                        });
            }
        }
        return message.build().toByteArray();
    }

    private static void addCommandSeeds(List<byte[]> seeds) {
        for (CommandType type : CommandType.values()) {
            Member member = Member.newBuilder()
                    .setID(3)
                    .addPeerURLs("http://127.0.0.1:1")
                    .build();
            byte[] body = switch (type) {
                case PUT -> valid(PutRequest.getDescriptor());
                case DELETE_RANGE -> valid(DeleteRangeRequest.getDescriptor());
                case TXN -> valid(TxnRequest.getDescriptor());
                case COMPACTION -> valid(CompactionRequest.getDescriptor());
                case MEMBER_SET -> member.toByteArray();
                case ALARM -> valid(AlarmRequest.getDescriptor());
                case LEASE_GRANT, LEASE_EXPIRE, LEASE_CLOCK -> new LeaseCommand(1, 60, 1).encode();
                case LEASE_REVOKE -> valid(LeaseRevokeRequest.getDescriptor());
                case LEASE_RENEW -> new LeaseRenewals(new long[] {1, 2}, 1).encode();
                case AUTH -> AuthChange.USER_ADD.encode(valid(AuthUserAddRequest.getDescriptor()));
                case DOWNGRADE -> valid(DowngradeRequest.getDescriptor());
                case MEMBER_CHANGE -> new MemberChange(MemberChange.Kind.UPDATE, member, 1).encode();
                case CLUSTER_VERSION -> Template.text("3.7");
                case REVISION_BUMP -> new byte[Long.BYTES];
                case FORCE_NEW_CLUSTER -> new ForcedCluster(1, 0, false, 0).encode();
                case STANDBY ->
                    StandbyCommand.newBuilder().setCompact(1).build().toByteArray();
            };
            seeds.add(Input.of(Mode.COMMAND, type.number(), body));
        }
        for (var costly : Samples.costlyMessages()) {
            if (costly.getKey().equals("Txn")) {
                seeds.add(Input.of(Mode.COMMAND, CommandType.TXN.number(), costly.getValue()));
            }
        }
    }

    private static byte[] valid(Descriptor type) {
        return Samples.valid(type).toByteArray();
    }

    @Override
    public void checkValidRequest() throws IOException {
        expectResponse(leader, proposal(entry(CommandType.PUT.number(), valid(PutRequest.getDescriptor()))));
        // A response implies only that the entry is committed. The response to a second entry implies that the first is
        // applied.
        expectResponse(leader, proposal(entry(CommandType.ALARM.number(), new byte[0])));
        try (var connection = leader.connectAsPeer()) {
            byte[] hash = Template.text("GET /members/hashkv HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}");
            connection.expect(hash, "\"revision\":2");
        }
        expectResponse(follower, raftRequest(APPEND_ENTRIES, raft(AppendEntriesRequest.newBuilder())));
        Await.until(
                "a heartbeat with a higher term to end the leadership",
                CheckedConnection.TIMEOUT,
                () -> follower.leadingTerm() == 0);
    }

    private static void expectResponse(FuzzedServer server, byte[][] request) throws IOException {
        try (var connection = server.connectAsPeer()) {
            connection.expect(request[0], "101 Switching Protocols");
            connection.expect(request[1], REQUEST_ID + STATUS_OK);
        }
    }

    @Override
    public void prepare(boolean reset) throws Exception {
        for (FuzzedServer server : List.of(leader, follower)) {
            if (server.prepare(reset)) {
                addSender(server);
            }
        }
    }

    /** Registers the sender as a learner, because only the requests of members are decoded. */
    private static void addSender(FuzzedServer server) throws IOException {
        Member sender = Member.newBuilder().setID(SENDER).setIsLearner(true).build();
        byte[] request = withTerm(server, entry(CommandType.MEMBER_SET.number(), sender.toByteArray()));
        server.propose(request);
        server.propose(request); // once this is committed, the first one is applied
        OtherThreads.awaitIdle();
    }

    @Override
    public Traffic run(byte[] bytes) throws IOException {
        Input input = Input.parse(bytes);
        Mode mode = input.mode(Mode.values());
        byte[] payload = switch (mode) {
            case RAFT -> Template.expand(input.payload(), MAX_MESSAGE_BYTES);
            case COMMAND -> Template.expand(input.payload(), MAX_COMMAND_BYTES);
            default -> input.payload();
        };
        byte[][] request = switch (mode) {
            case RAFT -> raftRequest(input.selector(), payload);
            case COMMAND -> proposal(entry(input.selector(), payload));
            case ENTRY -> proposal(payload);
            case STREAM -> call(leader, input.select(CHANNELS), "", payload);
            case URLS -> call(leader, PeerChannel.CONTROL, new String(payload, ISO_8859_1), new byte[0]);
            case CONNECTION -> new byte[][] {payload};
        };
        long responseBytes = (mode == Mode.RAFT ? follower : leader).sendAsPeer(request);
        leader.requireRunning();
        return new Traffic(payload.length + responseBytes, 1);
    }

    private byte[][] raftRequest(int type, byte[] protobuf) {
        byte[] body = Bytes.concat(new byte[] {(byte) type}, protobuf);
        var checksum = new CRC32C();
        checksum.update(body);
        byte[] head = ByteBuffer.allocate(Integer.BYTES)
                .putInt((int) checksum.getValue())
                .array();
        PeerChannel channel = type == APPEND_ENTRIES
                ? PeerChannel.LOG
                : type < INSTALL_SNAPSHOT || type >= BARRIER_TERM ? PeerChannel.CONTROL : PeerChannel.FILES;
        return call(follower, channel, "", message(Bytes.concat(head, body)));
    }

    private byte[][] proposal(byte[] entry) {
        return call(leader, PeerChannel.WRITES, "", message(withTerm(leader, entry)));
    }

    private static byte[] withTerm(FuzzedServer server, byte[] entry) {
        return Bytes.concat(
                ByteBuffer.allocate(Long.BYTES).putLong(server.leadingTerm()).array(), entry);
    }

    /** Encodes a log entry with one command. */
    private static byte[] entry(int type, byte[] body) {
        var entry =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.COMMAND_HEADER_BYTES + body.length);
        CommandCodec.writeEntryHeader(entry, new EntryOrigin(SENDER, 1), 1);
        entry.put((byte) type).putInt(body.length).put(body);
        return Arrays.copyOf(entry.array(), entry.position());
    }

    /** Frames a peer request with its length and a request ID. */
    private static byte[] message(byte[] request) {
        return Bytes.concat(length(REQUEST_ID.length() + request.length), Template.text(REQUEST_ID), request);
    }

    private static byte[] length(int bytes) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(bytes).array();
    }

    /** Returns the upgrade request, and the frames that follow its response. */
    private static byte[][] call(FuzzedServer server, PeerChannel channel, String urls, byte[] frames) {
        String upgrade = String.join(
                "\r\n",
                "GET /raft/nightjar/" + channel.name().toLowerCase(Locale.ROOT) + " HTTP/1.1",
                "Host: localhost",
                "Upgrade: nightjar-peer",
                "nightjar-protocol: " + PeerProtocol.VERSION,
                "nightjar-cluster: " + Long.toHexString(server.identity().clusterId()),
                "nightjar-to: " + server.identity().memberId(),
                "nightjar-from: " + new MemberId(SENDER),
                "nightjar-hello: " + HELLO,
                "nightjar-peer-urls: " + urls,
                "\r\n");
        return new byte[][] {upgrade.getBytes(ISO_8859_1), frames};
    }

    @Override
    public void close() {
        leader.close();
        follower.close();
    }
}
