/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.mvccpb.Event;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Verifies that each rule detects a minimal violation and that valid logs pass. */
class WatchRuleTest {
    private final History history = new History();
    private WatchCreateRequest.Builder request = defaultRequest();

    @BeforeEach
    void populateHistory() {
        history.apply(2, Operation.put("a", "1"));
        history.apply(3, Operation.put("a", "2"), Operation.put("b", "2"));
        history.apply(4, Operation.delete("a"));
        history.apply(5, Operation.put("a", "3"));
        history.apply(6, Operation.put("z", "4"));
    }

    private static WatchCreateRequest.Builder defaultRequest() {
        return WatchCreateRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("a"))
                .setRangeEnd(ByteString.copyFromUtf8("y"));
    }

    @Test
    void valid_log_passes() {
        assertThat(violatedRules(created(1), batch(2, 3), batch(4), progress(4), batch(5), progress(6), progress(6)))
                .isEmpty();
    }

    @Test
    void valid_log_with_previous_values_passes() {
        request.setPrevKv(true);
        assertThat(violatedRules(created(1), withPrevious(2, 3, 4, 5))).isEmpty();
    }

    @Test
    void cancellation_passes_if_undelivered_revisions_were_compacted() {
        history.recordCompaction(5);
        assertThat(violatedRules(created(1), batch(2, 3), canceled(5))).isEmpty();
    }

    @Test
    void lifecycle_detects_a_delivery_before_creation() {
        assertThat(violatedRules(batch(2), created(1))).contains("Lifecycle");
    }

    @Test
    void lifecycle_detects_a_second_creation() {
        assertThat(violatedRules(created(1), created(1))).containsExactly("Lifecycle");
    }

    @Test
    void lifecycle_detects_events_after_cancellation() {
        assertThat(violatedRules(created(1), canceled(0), batch(2))).containsExactly("Lifecycle");
    }

    @Test
    void lifecycle_detects_a_second_cancellation() {
        history.recordCompaction(5);
        assertThat(violatedRules(created(1), canceled(5), canceled(5))).containsExactly("Lifecycle");
    }

    @Test
    void lifecycle_detects_cancellation_by_a_nonexistent_compaction() {
        assertThat(violatedRules(created(1), canceled(5))).containsExactly("Lifecycle");
    }

    @Test
    void lifecycle_detects_cancellation_by_a_compaction_of_delivered_revisions() {
        history.recordCompaction(4);
        assertThat(violatedRules(created(1), batch(2, 3), canceled(4))).containsExactly("Lifecycle");
    }

    @Test
    void ordered_detects_a_decreasing_revision() {
        assertThat(violatedRules(created(1), batch(2), batch(4), batch(3))).contains("Ordered");
    }

    @Test
    void unique_detects_a_duplicate_event() {
        assertThat(violatedRules(created(1), batch(2), batch(2))).contains("Unique");
    }

    @Test
    void atomic_detects_a_revision_split_across_responses() {
        List<Event> events = history.at(3);
        assertThat(violatedRules(
                        created(1),
                        batch(2),
                        response(withoutPrevKv(events.subList(0, 1))),
                        response(withoutPrevKv(events.subList(1, 2)))))
                .containsExactly("Atomic", "HeaderRevision");
    }

    @Test
    void reliable_detects_a_gap() {
        assertThat(violatedRules(created(1), batch(2), batch(4))).containsExactly("Reliable");
    }

    @Test
    void reliable_detects_a_partial_revision() {
        assertThat(violatedRules(
                        created(1),
                        batch(2),
                        response(withoutPrevKv(history.at(3).subList(0, 1)))))
                .containsExactly("Reliable");
    }

    @Test
    void reliable_detects_reordering_within_a_revision() {
        assertThat(violatedRules(
                        created(1),
                        batch(2),
                        response(withoutPrevKv(history.at(3).reversed()))))
                .containsExactly("Reliable");
    }

    @Test
    void reliable_detects_an_event_before_the_start_revision() {
        assertThat(violatedRules(created(2), batch(2, 3))).containsExactly("Reliable");
    }

    @Test
    void etcd_may_start_before_its_created_response_but_not_skip_an_event() {
        assertThat(violatedRules(WatchChecks.ETCD, created(2), batch(2, 3), progress(3)))
                .isEmpty();
        assertThat(violatedRules(WatchChecks.ETCD, created(2), batch(2), batch(4)))
                .containsExactly("Reliable");
    }

    @Test
    void resumable_detects_a_late_start() {
        request.setStartRevision(2);
        assertThat(violatedRules(created(6), batch(4, 5))).contains("Resumable");
    }

    @Test
    void bookmarkable_detects_an_event_at_or_below_the_progress_revision() {
        assertThat(violatedRules(created(1), batch(2), progress(3), batch(3))).containsExactly("Bookmarkable");
    }

    @Test
    void bookmarkable_detects_a_decreasing_progress_revision() {
        assertThat(violatedRules(created(1), batch(2, 3, 4, 5), progress(6), progress(5)))
                .containsExactly("Bookmarkable");
    }

    @Test
    void bookmarkable_detects_progress_ahead_of_undelivered_events() {
        assertThat(violatedRules(created(1), batch(2), progress(5))).contains("Bookmarkable");
    }

    @Test
    void bookmarkable_detects_progress_below_a_future_start_revision() {
        request.setStartRevision(9);
        assertThat(violatedRules(created(6), progress(6))).containsExactly("Bookmarkable");
    }

    @Test
    void header_revision_may_cover_filtered_events() {
        request.addFilters(WatchCreateRequest.FilterType.NODELETE);
        assertThat(violatedRules(created(1), withHeader(4, 2, 3), withHeader(6, 5)))
                .isEmpty();
    }

    @Test
    void header_revision_detects_a_header_that_covers_an_undelivered_event() {
        assertThat(violatedRules(created(1), withHeader(4, 2, 3), withHeader(5, 4, 5)))
                .containsExactly("HeaderRevision");
    }

    @Test
    void header_revision_detects_a_header_below_the_last_event() {
        assertThat(violatedRules(created(1), withHeader(2, 2, 3))).containsExactly("HeaderRevision");
    }

    @Test
    void filtered_detects_a_key_out_of_range() {
        assertThat(violatedRules(created(5), batch(6))).contains("Filtered");
    }

    @Test
    void filtered_detects_an_excluded_event_type() {
        request.addFilters(WatchCreateRequest.FilterType.NODELETE);
        assertThat(violatedRules(created(3), batch(4))).contains("Filtered");
    }

    @Test
    void content_detects_a_wrong_value_version_or_create_revision() {
        Event correct = withoutPrevKv(history.at(5)).getFirst();
        Event.Builder value = correct.toBuilder();
        value.getKvBuilder().setValue(ByteString.copyFromUtf8("other"));
        Event.Builder version = correct.toBuilder();
        version.getKvBuilder().setVersion(9);
        Event.Builder creation = correct.toBuilder();
        creation.getKvBuilder().setCreateRevision(2);
        for (Event.Builder wrong : List.of(value, version, creation)) {
            assertThat(violatedRules(created(4), response(List.of(wrong.build()))))
                    .containsExactly("Content");
        }
    }

    @Test
    void content_detects_a_delete_event_with_a_value() {
        Event.Builder wrong = withoutPrevKv(history.at(4)).getFirst().toBuilder();
        wrong.getKvBuilder().setValue(ByteString.copyFromUtf8("2"));
        assertThat(violatedRules(created(3), response(List.of(wrong.build())))).containsExactly("Content");
    }

    @Test
    void previous_value_detects_a_missing_value() {
        request.setPrevKv(true);
        assertThat(violatedRules(created(3), batch(4))).containsExactly("PreviousValue");
    }

    @Test
    void previous_value_may_be_missing_at_the_compacted_revision() {
        request.setPrevKv(true);
        history.recordCompaction(4);
        assertThat(violatedRules(created(3), batch(4, 5))).isEmpty();
    }

    @Test
    void previous_value_detects_an_unrequested_value() {
        assertThat(violatedRules(created(3), withPrevious(4))).containsExactly("PreviousValue");
    }

    @Test
    void previous_value_detects_a_wrong_value() {
        request.setPrevKv(true);
        Event.Builder wrong = history.at(4).getFirst().toBuilder();
        wrong.getPrevKvBuilder().setValue(ByteString.copyFromUtf8("1"));
        assertThat(violatedRules(created(3), response(List.of(wrong.build())))).containsExactly("PreviousValue");
    }

    /** Returns the distinct names of the rules that the deliveries violate. */
    private List<String> violatedRules(Delivery... deliveries) {
        return violatedRules(WatchChecks.ALL, deliveries);
    }

    private List<String> violatedRules(WatchChecks checks, Delivery... deliveries) {
        WatchLog log = new WatchLog(request.build());
        Arrays.asList(deliveries).forEach(log::add);
        return checks.violations(log, history).stream()
                .map(violation -> violation.substring(0, violation.indexOf(':')))
                .distinct()
                .toList();
    }

    private static Delivery created(long revision) {
        return new Delivery.Created(revision);
    }

    private static Delivery progress(long revision) {
        return new Delivery.Progress(revision);
    }

    private static Delivery canceled(long compactRevision) {
        return new Delivery.Canceled(compactRevision);
    }

    private static Delivery response(List<Event> events) {
        return new Delivery.Events(events.getLast().getKv().getModRevision(), events);
    }

    private Delivery withHeader(long headerRevision, long... revisions) {
        return new Delivery.Events(headerRevision, withoutPrevKv(events(revisions)));
    }

    private Delivery batch(long... revisions) {
        return response(withoutPrevKv(events(revisions)));
    }

    private Delivery withPrevious(long... revisions) {
        return response(events(revisions));
    }

    private List<Event> events(long... revisions) {
        return Arrays.stream(revisions)
                .boxed()
                .flatMap(revision -> history.at(revision).stream())
                .toList();
    }

    private static List<Event> withoutPrevKv(List<Event> events) {
        return events.stream()
                .map(event -> event.toBuilder().clearPrevKv().build())
                .toList();
    }
}
