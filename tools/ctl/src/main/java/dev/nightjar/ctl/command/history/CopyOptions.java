/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.NightjarException;
import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.PasswordReader;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A picocli mixin that selects another cluster, usually a restored backup, as the source of the {@link OldState}. */
final class CopyOptions {
    @Option(
            names = "--from-endpoints",
            paramLabel = "LIST",
            description = "Read the old state from this copy of the cluster, such as a restored backup.")
    private @Nullable String endpoints;

    @Option(names = "--from-cacert", paramLabel = "FILE", description = "Like --cacert, for the copy.")
    private @Nullable Path trustedCertificates;

    @Option(names = "--from-cert", paramLabel = "FILE", description = "Like --cert, for the copy.")
    private @Nullable Path certificate;

    @Option(names = "--from-key", paramLabel = "FILE", description = "Like --key, for the copy.")
    private @Nullable Path key;

    @Option(names = "--from-user", paramLabel = "NAME[:PASSWORD]", description = "Like --user, for the copy.")
    private @Nullable String user;

    @Option(names = "--from-password", paramLabel = "PASSWORD", description = "Like --password, for the copy.")
    private @Nullable String password;

    /** Checks these options, and the one that selects the old revision, which only a copy can do without. */
    void validate(String option, @Nullable Moment moment) {
        if (endpoints == null
                && Stream.of(trustedCertificates, certificate, key, user, password)
                        .anyMatch(Objects::nonNull)) {
            throw CtlException.badArguments("the --from-* flags need --from-endpoints");
        }
        if (endpoints == null || moment != null) {
            RangeHistory.requireRevision(option, moment);
        }
    }

    /** Opens the old state in the copy, or in {@code live} if there is none. A null moment is the copy's latest state. */
    OldState open(
            CommandContext context, Connection live, List<KeyRange> ranges, String option, @Nullable Moment moment) {
        RangeHistory liveHistory = new RangeHistory(live, ranges);
        if (endpoints == null) {
            long revision = liveHistory.resolve(option, Objects.requireNonNull(moment), context.console());
            return new OldState(liveHistory.read(revision), liveHistory, null);
        }
        ConnectionOptions options = context.connectionOptions(
                Endpoint.parseAll(List.of(endpoints.split(",", -1))),
                new ConnectionOptions.Tls(trustedCertificates, certificate, key, false, false),
                new PasswordReader(context.console()).credentials(user, password, "Password for the copy: "));
        long liveRevision = liveHistory.currentRevision();
        Connection copy = onCopy(() -> Connection.open(options));
        try {
            RangeHistory history = new RangeHistory(copy, ranges);
            long latest = onCopy(history::currentRevision);
            // IDs derive from flags, so a copy can have the original's. One cluster also agrees on URLs and revision.
            if (liveRevision <= latest
                    && latest <= liveHistory.currentRevision()
                    && members(live).equals(onCopy(() -> members(copy)))) {
                throw CtlException.badArguments(
                        "--from-endpoints and --endpoints lead to the same cluster; --from-endpoints must name a copy");
            }
            Snapshot snapshot = onCopy(() -> moment == null
                    ? history.readCurrent()
                    : history.read(history.resolve(option, moment, context.console())));
            return new OldState(snapshot, history, copy);
        } catch (RuntimeException e) {
            copy.close();
            throw e;
        }
    }

    private static List<Member> members(Connection connection) {
        return connection
                .cluster()
                .memberList(MemberListRequest.getDefaultInstance())
                .getMembersList();
    }

    /** Names the copy in a failure. The cause is dropped, or a timeout would be reported for {@code --endpoints}. */
    @SuppressWarnings("UnusedException")
    private <T extends @Nullable Object> T onCopy(Supplier<T> call) {
        try {
            return call.get();
        } catch (StatusRuntimeException | NightjarException | CtlException e) {
            String reason = RpcErrors.isConnectTimeout(Status.fromThrowable(e))
                    ? "no connection; is a server running there, and do the --from-* TLS flags match it?"
                    : RpcErrors.message(e);
            throw new CtlException(ExitCode.ERROR, "cannot read the copy at " + endpoints + ": " + reason);
        }
    }
}
