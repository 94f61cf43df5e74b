import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.util.backoff.FixedBackOff;

/** Consumers that fail at every record of the topics streams, spring and share, until they are killed. */
public class Failing {
    public static void main(String[] args) {
        streams(args[0]);
        spring(args[0]);
        share(args[0]);
    }

    static void streams(String bootstrap) {
        var builder = new StreamsBuilder();
        builder.stream("streams", Consumed.with(Serdes.String(), Serdes.Long())).foreach((key, value) -> { });
        var settings = new Properties();
        settings.putAll(Map.of(
            "bootstrap.servers", bootstrap,
            "application.id", "streams",
            "state.dir", "state",
            "errors.dead.letter.queue.topic.name", "dlq.streams",
            "deserialization.exception.handler", "org.apache.kafka.streams.errors.LogAndContinueExceptionHandler"));
        new KafkaStreams(builder.build(), settings).start();
    }

    static void spring(String bootstrap) {
        var producers = new DefaultKafkaProducerFactory<>(
            Map.<String, Object>of("bootstrap.servers", bootstrap), new ByteArraySerializer(), new ByteArraySerializer());
        var consumers = new DefaultKafkaConsumerFactory<>(
            Map.<String, Object>of("bootstrap.servers", bootstrap, "group.id", "spring", "auto.offset.reset", "earliest"),
            new ByteArrayDeserializer(), new ByteArrayDeserializer());
        var properties = new ContainerProperties("spring");
        properties.setMessageListener((MessageListener<byte[], byte[]>) record -> {
            throw new IllegalStateException("no stock");
        });
        var container = new KafkaMessageListenerContainer<>(consumers, properties);
        var recoverer = new DeadLetterPublishingRecoverer(
            new KafkaTemplate<>(producers), (record, exception) -> new TopicPartition("dlq.spring", 0));
        container.setCommonErrorHandler(new DefaultErrorHandler(recoverer, new FixedBackOff(0, 0)));
        container.start();
    }

    static void share(String bootstrap) {
        var settings = Map.<String, Object>of(
            "bootstrap.servers", bootstrap, "group.id", "share", "share.acknowledgement.mode", "explicit");
        var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of("share"));
        while (true) {
            consumer.poll(Duration.ofMillis(200)).forEach(record -> consumer.acknowledge(record, AcknowledgeType.REJECT));
            consumer.commitSync();
        }
    }
}
