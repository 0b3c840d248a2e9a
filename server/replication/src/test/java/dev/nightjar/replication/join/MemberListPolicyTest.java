/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.join.MemberListPolicy.Decision;
import dev.nightjar.replication.join.MemberListPolicy.Remove;
import dev.nightjar.replication.join.MemberListPolicy.Report;
import dev.nightjar.replication.join.MemberListPolicy.Settled;
import dev.nightjar.replication.join.MemberListPolicy.Update;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A letter stands for a peer URL. Use {@code -Dnightjar.seeds=100000} for more seeds. */
class MemberListPolicyTest {

    /**
     * The member {@code a} decides, and a member's ID is the position of its letter. An upper-case member is a learner. A
     * report is the member, its URL if it has moved, {@code =} or {@code !} for whether it can vote, and its list.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        abc   | a=abc b=abc             | 9 | Settled
        abcd  | a=adc c=adc d=adc       | 9 | Remove.member=2
        abcd  | a=adc c=adc d=adc       | 4 | Wait.*shortly
        abcd  | a=adc c=abc d=adc       | 9 | Wait.*c. have not reported the same list
        abcd  | a=adc b c=adc d=adc     | 9 | Wait.*b. have not reported the same list
        abcd  | a=abc b=abc c=abc d=adc | 9 | Wait.*d. have not reported the same list
        abcd  | a=adc d=adc             | 9 | Wait.*no quorum
        abc   | a=adc c=adc             | 9 | Wait.*d. are listed, but have not joined
        abc   | a=azc c=azc             | 9 | Wait.*z. are listed, but were removed
        abcD  | a=aec c=aec             | 9 | Remove.member=4
        abcd  | a=adc b=adc c=adc d!adc | 9 | Wait.*once .d. are available
        abc   | a=c b=c c=c             | 9 | Remove.member=2
        abcd  | a=a b=a c=a d!a         | 9 | Remove.member=4
        abc   | ad=def be=def           | 0 | Update.member=1, url=d
        abc   | ab=bcd c=bcd            | 9 | Wait.*belongs to another member
        """)
    void decides(String members, String running, int seconds, String expected) {
        Map<Long, Report> reports = new HashMap<>();
        Set<Long> connected = new HashSet<>();
        for (String text : running.split(" ", -1)) {
            long id = text.charAt(0) - 'a' + 1L;
            connected.add(id);
            String[] parts = text.split("[=!]", -1);
            if (parts.length == 2) {
                String url = parts[0].substring(parts[0].length() - 1);
                reports.put(id, new Report(url, letters(parts[1]), text.contains("=")));
            }
        }
        List<Member> registry = members.chars()
                .mapToObj(letter -> member(
                        Character.toLowerCase(letter) - 'a' + 1,
                        Character.toString(Character.toLowerCase(letter)),
                        Character.isUpperCase(letter)))
                .toList();

        Decision decision =
                new MemberListPolicy(1, registry, reports, connected, Set.of("z")).decide(Duration.ofSeconds(seconds));

        assertThat(decision.toString()).matches(expected + ".*");
    }

    private static Set<String> letters(String text) {
        return text.chars().mapToObj(Character::toString).collect(Collectors.toCollection(TreeSet::new));
    }

    private static Member member(long id, String url, boolean learner) {
        return Member.newBuilder()
                .setID(id)
                .addPeerURLs(url)
                .setIsLearner(learner)
                .build();
    }

    @Test
    void no_step_endangers_the_quorum_and_the_agreed_list_becomes_the_membership() {
        Set<String> steps = new HashSet<>();
        long first = Long.getLong("nightjar.seed", 1);
        for (long seed = first; seed < first + Integer.getInteger("nightjar.seeds", 200); seed++) {
            try {
                new Service(new Random(seed), steps).run();
            } catch (AssertionError e) {
                throw new AssertionError("-Dnightjar.seed=" + seed, e);
            }
        }
        assertThat(steps).containsExactlyInAnyOrder("move", "learner", "dead", "running", "leader", "stale");
    }

    private static final class Host {
        final String url;
        Set<String> list = Set.of();

        /** The member whose data the directory has, or 0. */
        long id;

        boolean up;
        boolean diskFull;

        Host(String url) {
            this.url = url;
        }
    }

    /**
     * Instances that are stopped, wiped, renamed and given old and new lists at random. Raft is reduced to its outcome: a
     * majority of the voters makes progress. Directories are lost only while a majority of them remains.
     */
    private static final class Service {
        private final Random random;
        private final Set<String> steps;
        private final List<Host> hosts =
                letters("abcdefg").stream().map(Host::new).toList();
        private final Map<Long, Member> members = new TreeMap<>();
        private final List<Member> removed = new ArrayList<>();
        private final List<Set<String>> lists = new ArrayList<>(List.of(letters("abc")));
        private long lastId;

        Service(Random random, Set<String> steps) {
            this.random = random;
            this.steps = steps;
        }

        void run() {
            for (Host host : hosts.subList(0, 3)) {
                start(host, lists.getLast());
                add(host, false);
            }
            for (int release = 0; release < 3; release++) {
                lists.add(random.nextInt(4) == 0 ? pick(lists) : newList());
                for (int i = 0; i < 60; i++) {
                    disturb(pick(hosts));
                    join(pick(hosts));
                    var _ = round(true);
                }
                converge(lists.getLast());
            }
        }

        private <T> T pick(List<T> choices) {
            return choices.get(random.nextInt(choices.size()));
        }

        private Set<String> newList() {
            List<String> urls =
                    new ArrayList<>(hosts.stream().map(host -> host.url).toList());
            Collections.shuffle(urls, random);
            return new TreeSet<>(urls.subList(0, 1 + random.nextInt(5)));
        }

        private void start(Host host, Set<String> list) {
            host.list = list;
            host.up = true;
        }

        private void disturb(Host host) {
            Host target = pick(hosts);
            switch (random.nextInt(20)) {
                case 0, 1 -> host.up = false;
                case 2 -> host.diskFull = !host.diskFull;
                case 3 -> start(host, pick(lists));
                case 4 -> {
                    if (tolerance(hosts.stream()
                                    .filter(other -> !other.equals(host))
                                    .toList())
                            >= 0) {
                        host.id = 0;
                    }
                }
                case 5 -> {
                    if (target.id == 0 && entryAt(target.url) == null) {
                        target.id = host.id;
                        host.id = 0;
                        host.up = false;
                    }
                }
                default -> start(host, lists.getLast());
            }
        }

        private @Nullable Member entryAt(String url) {
            return members.values().stream()
                    .filter(member -> member.getPeerURLs(0).equals(url))
                    .findFirst()
                    .orElse(null);
        }

        private boolean isVoter(long id) {
            Member member = members.get(id);
            return member != null && !member.getIsLearner();
        }

        private List<Host> running() {
            return hosts.stream()
                    .filter(host -> host.up && members.containsKey(host.id))
                    .toList();
        }

        private List<Host> available() {
            return running().stream()
                    .filter(host -> isVoter(host.id) && !host.diskFull)
                    .toList();
        }

        /** Negative if these hosts have no quorum. */
        private long tolerance(List<Host> some) {
            long voters = members.keySet().stream().filter(this::isVoter).count();
            return some.stream().filter(host -> isVoter(host.id)).count() - (voters / 2 + 1);
        }

        private void add(Host host, boolean learner) {
            host.id = ++lastId;
            members.put(host.id, member(host.id, host.url, learner));
        }

        private void remove(long id) {
            removed.add(Objects.requireNonNull(members.remove(id)));
        }

        /** What {@link JoinHandler} and {@link AutoPromotion} do, one step at a time. */
        private void join(Host host) {
            if (!host.up || tolerance(available()) < 0) {
                return;
            }
            Member own = members.get(host.id);
            if (own != null) {
                if (!host.diskFull) {
                    members.put(host.id, own.toBuilder().setIsLearner(false).build());
                }
                return;
            }
            host.id = 0;
            Member old = entryAt(host.url);
            boolean mayJoin = old == null
                    ? MemberListPolicy.admits(pick(available()).list, removed, List.of(host.url))
                    : running().stream().noneMatch(other -> other.id == old.getID());
            if (host.list.contains(host.url) && mayJoin) {
                if (old != null) {
                    remove(old.getID());
                }
                if (hasBeenRemoved(host) || members.values().stream().noneMatch(Member::getIsLearner)) {
                    add(host, true);
                }
            }
        }

        private boolean hasBeenRemoved(Host host) {
            return removed.stream().anyMatch(member -> member.getPeerURLs(0).equals(host.url));
        }

        /** Returns whether the membership has settled. */
        private boolean round(boolean losesResponses) {
            if (available().isEmpty()) {
                return false;
            }
            Host leader = pick(available()); // which may have lost its quorum without knowing
            Map<Long, Report> reports = new HashMap<>();
            Set<Long> connected = new HashSet<>();
            for (Host host : running()) {
                connected.add(host.id);
                if (host.equals(leader) || !losesResponses || random.nextInt(20) > 0) {
                    reports.put(
                            host.id, new Report(host.url, host.list, available().contains(host)));
                }
            }
            Decision decision = new MemberListPolicy(
                            leader.id, List.copyOf(members.values()), reports, connected, Set.of())
                    .decide(MemberListPolicy.SETTLE_TIME);
            if (decision instanceof Update(long id, String url)) {
                assertThat(entryAt(url)).isNull();
                assertThat(running()).anyMatch(host -> host.id == id && host.url.equals(url));
                members.put(id, member(id, url, !isVoter(id)));
                steps.add("move");
            } else if (decision instanceof Remove(long id)) {
                checkAndRemove(id, leader);
            }
            return decision instanceof Settled;
        }

        private void checkAndRemove(long id, Host leader) {
            assertThat(running()).allMatch(host -> host.list.equals(leader.list));
            assertThat(running()).noneMatch(host -> host.id == id && host.list.contains(host.url));
            assertThat(leader.list)
                    .doesNotContain(Objects.requireNonNull(members.get(id)).getPeerURLs(0));
            long before = tolerance(available());
            boolean wasVoter = isVoter(id);
            boolean wasAvailable = available().stream().anyMatch(host -> host.id == id);

            remove(id);

            assertThat(before).isNotNegative();
            long ofList = (leader.list.size() - 1L) / 2;
            assertThat(tolerance(available())).isGreaterThanOrEqualTo(wasAvailable ? ofList : before);
            if (wasVoter) {
                assertThat(members.keySet()).filteredOn(this::isVoter).hasSizeGreaterThanOrEqualTo(leader.list.size());
                steps.add(id == leader.id ? "leader" : wasAvailable ? "running" : "dead");
            } else {
                steps.add("learner");
            }
        }

        private void converge(Set<String> list) {
            for (Host host : hosts) {
                start(host, list);
                host.diskFull = false;
            }
            for (Host host : hosts) {
                host.up = list.contains(host.url) || random.nextBoolean();
                host.up |= tolerance(available()) < 0;
            }
            assertThat(settle()).as("settles at %s, but has %s", list, members).isTrue();

            // Former members return with their old lists.
            for (Host host : hosts) {
                if (!list.contains(host.url) && hasBeenRemoved(host)) {
                    start(host, pick(lists));
                    join(host);
                    steps.add("stale");
                }
            }
            assertThat(members.values())
                    .noneMatch(Member::getIsLearner)
                    .map(member -> member.getPeerURLs(0))
                    .containsExactlyInAnyOrderElementsOf(list);
        }

        private boolean settle() {
            for (int i = 0; i < 50; i++) {
                if (round(false) && tolerance(available()) == (members.size() - 1) / 2) {
                    return true;
                }
                hosts.forEach(this::join);
            }
            return false;
        }
    }
}
