package org.apache.kafka.coordinator.group;

import static differential.Lines.*;

import java.util.*;
import java.util.concurrent.*;
import java.util.function.Consumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.classic.ClassicGroup;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorMetrics;
import org.apache.kafka.coordinator.group.modern.share.ShareGroupConfig;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.timeline.SnapshotRegistry;

/** Kafka's group coordinator without its runtime. After each command, it prints the group "g" and the timers. */
public class GroupOracle implements CoordinatorTimer<CoordinatorRecord>, CoordinatorExecutor<CoordinatorRecord> {
    static final GroupCoordinatorRecordSerde SERDE = new GroupCoordinatorRecordSerde();
    static final GroupCoordinatorMetrics METRICS = new GroupCoordinatorMetrics();
    static final List<String> GROUP = List.of("g");
    static final long LATEST = Long.MAX_VALUE;

    record Due(long ms, TimeoutOperation<CoordinatorRecord> operation) { }

    final Map<String, Due> timers = new LinkedHashMap<>();
    AbstractConfig values;
    GroupCoordinatorShard shard;
    MetadataImage image;
    long offset;

    public static void main(String[] arguments) { serve(new GroupOracle()::run); }

    void run(String[] words) {
        var rest = Arrays.asList(words).subList(1, words.length);
        if (words[0].equals("new")) {
            RANDOM.setSeed(Long.parseLong(words[1]));
            now = Long.parseLong(words[2]);
            image = MetadataImage.EMPTY;
            values = new AbstractConfig(kafka.server.KafkaConfig.configDef(), Map.of(
                "process.roles", "broker", "node.id", 1, "controller.listener.names", "C",
                "group.consumer.migration.policy", words[3], "group.max.size", words[4], "group.consumer.max.size", words[4],
                "group.consumer.assignment.interval.ms", 0, "offsets.retention.minutes", words[5],
                "offsets.retention.check.interval.ms", words[6]), false);
            return;
        }
        if (words[0].equals("hash")) {
            var hashes = new HashMap<String, Long>();
            rest.forEach(name -> hashes.put(name, Utils.computeTopicHash(name, new KRaftCoordinatorMetadataImage(image))));
            print("" + Utils.computeGroupHash(hashes));
            return;
        }
        try {
            switch (words[0]) {
                case "load" -> load(rest);
                case "marker" -> replay(words[1]);
                case "metadata" -> changeMetadata(rest);
                case "advance" -> advanceTo(Long.parseLong(words[1]));
                default -> handle(request(words), words[4]);
            }
        } finally {
            advanceTo(now);
            handle(new DescribeGroupsRequestData(), "classic");
            handle(new ConsumerGroupDescribeRequestData(), "consumer");
            var all = new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId("g").setTopics(null);
            handle(new OffsetFetchRequestData().setGroups(List.of(all)), "offsets");
            timers.forEach((key, due) -> print("timer " + key + " " + due.ms));
            printLeader();
        }
    }

    /** No request shows the leader of a classic group during a rebalance. */
    void printLeader() {
        try {
            var field = GroupCoordinatorShard.class.getDeclaredField("groupMetadataManager");
            field.setAccessible(true);
            var groups = (GroupMetadataManager) field.get(shard);
            if (groups.groupIds().contains("g") && groups.group("g") instanceof ClassicGroup group) print("leader " + group.leaderOrNull());
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    /** As in GroupCoordinatorService, the error of an unknown group becomes an error of each member. */
    LeaveGroupResponseData leave(RequestContext context, LeaveGroupRequestData request) {
        try {
            return apply(shard.classicGroupLeave(context, request), -1);
        } catch (UnknownMemberIdException e) {
            var error = new LeaveGroupResponseData.MemberResponse().setErrorCode(Errors.UNKNOWN_MEMBER_ID.code());
            return new LeaveGroupResponseData().setMembers(Collections.nCopies(request.members().size(), error));
        }
    }

    void load(List<String> log) {
        timers.clear();
        var config = new GroupCoordinatorConfig(values);
        shard = new GroupCoordinatorShard.Builder(config, new GroupConfigManager(config, new ShareGroupConfig(values)))
            .withAuthorizerPlugin(Optional.empty()).withLogContext(new LogContext()).withTime(CLOCK).withTimer(this)
            .withExecutor(this).withCoordinatorMetrics(METRICS).withTopicPartition(new TopicPartition("offsets", 0))
            .withSnapshotRegistry(new SnapshotRegistry(new LogContext())).build();
        log.forEach(this::replay);
        shard.onLoaded(new KRaftCoordinatorMetadataImage(image));
    }

    void replay(String record) {
        String[] parts = record.split(":");
        long producer = Long.parseLong(parts[0]);
        if (parts[1].equals("-")) shard.replayEndTransactionMarker(producer, (short) 0, TransactionResult.forId(parts[2].equals("01")));
        else shard.replay(offset++, producer, (short) 0, SERDE.deserialize(bytes(parts[1]), parts[2].equals("-") ? null : bytes(parts[2])));
    }

    void changeMetadata(List<String> records) {
        var delta = new MetadataDelta.Builder().setImage(image).build();
        for (String hex : records)
            delta.replay(MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(bytes(hex)), hex.length() / 2).message());
        var deleted = delta.topicsDelta().deletedTopicIds().stream()
            .map(id -> new GroupCoordinatorShard.DeletedTopic(id, image.topics().getTopic(id).name())).toList();
        image = delta.apply(new MetadataProvenance(image.offset() + 1, 0, now, true));
        shard.onMetadataUpdate(new KRaftCoordinatorMetadataDelta(delta), new KRaftCoordinatorMetadataImage(image));
        apply(shard.onTopicsDeleted(deleted), -1);
    }

    void handle(ApiMessage request, String token) {
        var header = new RequestHeader(ApiKeys.forId(request.apiKey()), request.highestSupportedVersion(), "client", 0);
        var address = new java.net.InetSocketAddress("127.0.0.1", 0).getAddress();
        var context = new RequestContext(header, "", address, null, null, null, null, false);
        Consumer<ApiMessage> respond = response -> print("response " + token + " " + hex(response));
        if (request instanceof JoinGroupRequestData r) apply(shard.classicGroupJoin(context, r, later(respond), true), -1);
        if (request instanceof SyncGroupRequestData r) apply(shard.classicGroupSync(context, r, later(respond)), -1);
        if (request instanceof HeartbeatRequestData r) respond.accept(apply(shard.classicGroupHeartbeat(context, r), -1));
        if (request instanceof ConsumerGroupHeartbeatRequestData r) respond.accept(apply(shard.consumerGroupHeartbeat(context, r), -1));
        if (request instanceof OffsetDeleteRequestData r) respond.accept(apply(shard.deleteOffsets(context, r), -1));
        if (request instanceof LeaveGroupRequestData r) respond.accept(leave(context, r));
        if (request instanceof OffsetCommitRequestData r) {
            r.topics().forEach(topic -> topic.setName(image.topics().getTopic(topic.topicId()).name()));
            respond.accept(apply(shard.commitOffset(context, r), -1));
        }
        if (request instanceof TxnOffsetCommitRequestData r) {
            r.topics().forEach(topic -> topic.setName(image.topics().getTopic(topic.topicId()).name()));
            respond.accept(apply(shard.commitTransactionalOffset(context, r), r.producerId()));
        }
        if (request instanceof OffsetFetchRequestData r) {
            var group = r.groups().get(0);
            if (group.topics() != null) group.topics().forEach(topic -> topic.setName(image.topics().getTopic(topic.topicId()).name()));
            respond.accept(new OffsetFetchResponseData().setGroups(List.of(shard.fetchOffsets(group, LATEST))));
        }
        if (request instanceof DeleteGroupsRequestData)
            respond.accept(new DeleteGroupsResponseData().setResults(apply(shard.deleteGroups(context, GROUP), -1)));
        if (request instanceof DescribeGroupsRequestData)
            respond.accept(new DescribeGroupsResponseData().setGroups(shard.describeGroups(context, GROUP, LATEST)));
        if (request instanceof ConsumerGroupDescribeRequestData)
            respond.accept(new ConsumerGroupDescribeResponseData().setGroups(shard.consumerGroupDescribe(GROUP, LATEST)));
    }

    static <T extends ApiMessage> CompletableFuture<T> later(Consumer<ApiMessage> respond) {
        var future = new CompletableFuture<T>();
        future.thenAccept(respond);
        return future;
    }

    <T> T apply(CoordinatorResult<T, CoordinatorRecord> result, long producer) {
        for (var record : result.records()) {
            byte[] value = SERDE.serializeValue(record);
            print("record " + producer + ":" + HEX.formatHex(SERDE.serializeKey(record)) + ":" + (value == null ? "-" : HEX.formatHex(value)));
            if (result.replayRecords()) shard.replay(offset++, producer, (short) 0, record);
        }
        if (result.appendFuture() != null) result.appendFuture().complete(null);
        return result.response();
    }

    void advanceTo(long end) {
        while (!timers.isEmpty()) {
            String key = Collections.min(timers.keySet(), Comparator.comparing(name -> timers.get(name).ms));
            if (timers.get(key).ms > end) break;
            now = timers.get(key).ms;
            try {
                apply(timers.remove(key).operation.generateRecords(), -1);
            } catch (RuntimeException e) {
                printError(e);
            }
        }
        now = end;
    }

    public void schedule(String key, long delay, TimeUnit unit, boolean retry, TimeoutOperation<CoordinatorRecord> operation) {
        timers.put(key, new Due(now + unit.toMillis(delay), operation));
    }

    public void schedule(String key, long delay, TimeUnit unit, boolean retry, long backoff, TimeoutOperation<CoordinatorRecord> operation) {
        schedule(key, delay, unit, retry, operation);
    }

    public void scheduleIfAbsent(String key, long delay, TimeUnit unit, boolean retry, TimeoutOperation<CoordinatorRecord> operation) {
        if (!isScheduled(key)) schedule(key, delay, unit, retry, operation);
    }

    public <R> boolean schedule(String key, TaskRunnable<R> task, TaskOperation<CoordinatorRecord, R> operation) {
        try {
            R result = task.run();
            return timers.putIfAbsent(key, new Due(now, () -> operation.onComplete(result, null))) == null;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    public void cancel(String key) { timers.remove(key); }

    public boolean isScheduled(String key) { return timers.containsKey(key); }
}
