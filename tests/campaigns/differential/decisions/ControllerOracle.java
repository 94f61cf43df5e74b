package org.apache.kafka.controller;

import static differential.Lines.*;

import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.metadata.*;
import org.apache.kafka.server.common.ApiMessageAndVersion;

/** Kafka's controller without its quorum: each result is replayed at once, and its records are printed. */
public class ControllerOracle {
    static final MetadataRecordSerde SERDE = MetadataRecordSerde.INSTANCE;
    static FeatureControlManager features;
    static ClusterControlManager cluster;
    static ConfigurationControlManager configs;
    static ReplicationControlManager replication;
    static long offset;

    public static void main(String[] arguments) {
        serve(words -> {
            now += 60_000;  // so that no session prevents a registration
            switch (words[0]) {
                case "new" -> start(words);
                case "balance" -> apply(replication.maybeBalancePartitionLeaders());
                case "unclean" -> apply(replication.maybeElectUncleanLeaders());
                case "fence" -> {
                    var records = new ArrayList<ApiMessageAndVersion>();
                    replication.handleBrokerFenced(Integer.parseInt(words[1]), records);
                    cluster.heartbeatManager().fence(Integer.parseInt(words[1]));
                    records.forEach(ControllerOracle::replay);
                }
                default -> Optional.ofNullable(handle(request(words))).ifPresent(response -> print("response " + hex(response)));
            }
        });
    }

    static void start(String[] words) {
        RANDOM.setSeed(Long.parseLong(words[1]));
        offset = 0;
        features = new FeatureControlManager.Builder()
            .setQuorumFeatures(new QuorumFeatures(0, QuorumFeatures.defaultSupportedFeatureMap(false), List.of(0))).build();
        cluster = new ClusterControlManager.Builder().setClusterId("cluster").setTime(CLOCK).setFeatureControlManager(features)
            .setMetrics(new org.apache.kafka.controller.metrics.QuorumControllerMetrics(Optional.empty(), CLOCK, 9000))
            .setReplicaPlacer(new org.apache.kafka.metadata.placement.StripedReplicaPlacer(RANDOM))
            .setBrokerShutdownHandler((id, isClean, records) -> replication.handleBrokerShutdown(id, isClean, records)).build();
        configs = new ConfigurationControlManager.Builder().setFeatureControl(features)
            .setKafkaConfigSchema(kafka.server.KafkaRaftServer.configSchema()).build();
        replication = new ReplicationControlManager.Builder().setConfigurationControl(configs).setClusterControl(cluster)
            .setFeatureControl(features).build();
        cluster.activate();
        Arrays.stream(words).skip(2).forEach(hex -> replay(SERDE.read(new ByteBufferAccessor(bytes(hex)), hex.length() / 2)));
    }

    static ApiMessage handle(ApiMessage request) {
        var header = new RequestHeaderData().setRequestApiVersion(request.highestSupportedVersion());
        var context = new ControllerRequestContext(header, KafkaPrincipal.ANONYMOUS, OptionalLong.empty());
        if (request instanceof AlterPartitionRequestData r) return apply(replication.alterPartition(context, r));
        if (request instanceof AlterPartitionReassignmentsRequestData r) return apply(replication.alterPartitionReassignments(r));
        if (request instanceof ElectLeadersRequestData r) return apply(replication.electLeaders(r));
        if (request instanceof AssignReplicasToDirsRequestData r) return apply(replication.handleAssignReplicasToDirs(r));
        if (request instanceof CreateTopicsRequestData r) return apply(replication.createTopics(context, r, Set.of("t", "u"), true));
        if (request instanceof CreatePartitionsRequestData r)
            return new CreatePartitionsResponseData().setResults(apply(replication.createPartitions(context, List.copyOf(r.topics()))));
        if (request instanceof BrokerHeartbeatRequestData r) {
            var reply = apply(replication.processBrokerHeartbeat(r, 0));
            if (reply.inControlledShutdown()) cluster.heartbeatManager().maybeUpdateControlledShutdownOffset(r.brokerId(), offset);
            return new BrokerHeartbeatResponseData().setIsCaughtUp(reply.isCaughtUp()).setIsFenced(reply.isFenced())
                .setShouldShutDown(reply.shouldShutDown());
        }
        if (request instanceof BrokerRegistrationRequestData r)
            apply(cluster.registerBroker(r, offset, features.finalizedFeatures(Long.MAX_VALUE), true));
        if (request instanceof UnregisterBrokerRequestData r) apply(replication.unregisterBroker(r.brokerId()));
        if (request instanceof DeleteTopicsRequestData r) apply(replication.deleteTopics(context, List.of(r.topics().get(0).topicId())));
        if (request instanceof UpdateFeaturesRequestData r)
            for (var update : r.featureUpdates())
                apply(configs.updateFeatures(Map.of(update.feature(), update.maxVersionLevel()),
                    Map.of(update.feature(), FeatureUpdate.UpgradeType.fromCode(update.upgradeType())), false, 0));
        if (request instanceof IncrementalAlterConfigsRequestData r) {
            var entry = r.resources().iterator().next();
            var config = entry.configs().iterator().next();
            var resource = new ConfigResource(ConfigResource.Type.forId(entry.resourceType()), entry.resourceName());
            var change = new AbstractMap.SimpleEntry<>(AlterConfigOp.OpType.forId(config.configOperation()), config.value());
            ApiError error = apply(configs.incrementalAlterConfigs(Map.of(resource, Map.of(config.name(), change)), false, true)).get(resource);
            return new IncrementalAlterConfigsResponseData().setResponses(List.of(
                new IncrementalAlterConfigsResponseData.AlterConfigsResourceResponse().setErrorCode(error.error().code())
                    .setErrorMessage(error.message()).setResourceType(entry.resourceType()).setResourceName(entry.resourceName())));
        }
        return null;
    }

    static <T> T apply(ControllerResult<T> result) {
        result.records().forEach(ControllerOracle::replay);
        return result.response();
    }

    static void replay(ApiMessageAndVersion record) {
        var cache = new ObjectSerializationCache();
        var buffer = java.nio.ByteBuffer.allocate(SERDE.recordSize(record, cache));
        SERDE.write(record, cache, new ByteBufferAccessor(buffer));
        print("record " + HEX.formatHex(buffer.array()));
        ApiMessage message = record.message();
        if (message instanceof RegisterBrokerRecord r) cluster.replay(r, offset);
        else if (message instanceof UnregisterBrokerRecord r) cluster.replay(r);
        else if (message instanceof BrokerRegistrationChangeRecord r) cluster.replay(r);
        else if (message instanceof FeatureLevelRecord r) features.replay(r);
        else if (message instanceof ConfigRecord r) configs.replay(r);
        else if (message instanceof TopicRecord r) replication.replay(r);
        else if (message instanceof RemoveTopicRecord r) replication.replay(r);
        else if (message instanceof PartitionRecord r) replication.replay(r);
        else if (message instanceof PartitionChangeRecord r) replication.replay(r);
        else replication.replay((ClearElrRecord) message);
        offset++;
    }
}
