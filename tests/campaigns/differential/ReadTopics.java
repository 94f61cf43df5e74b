import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads topics to their ends, as consumers.py describes. */
public class ReadTopics {
    static final long PATIENCE_MS = 20_000;

    public static void main(String[] arguments) {
        Map<String, Object> configs = Map.of("bootstrap.servers", arguments[0], "isolation.level", arguments[1],
            "auto.offset.reset", "earliest", "fetch.max.wait.ms", 50);
        try (var consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            var partitions = Arrays.stream(arguments).skip(2).map(topic -> new TopicPartition(topic, 0)).toList();
            consumer.assign(partitions);
            var unfinished = new HashMap<>(consumer.endOffsets(partitions));
            long deadline = System.currentTimeMillis() + PATIENCE_MS;
            while (!unfinished.isEmpty() && System.currentTimeMillis() < deadline) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    String key = Objects.requireNonNullElse(record.key(), "_");
                    System.out.println(record.topic() + " " + record.offset() + ":" + key + (record.value() == null ? "-" : ""));
                    deadline = System.currentTimeMillis() + PATIENCE_MS;
                }
                unfinished.entrySet().removeIf(end -> consumer.position(end.getKey()) >= end.getValue());
            }
            unfinished.keySet().forEach(partition -> System.out.println(partition.topic() + " stuck"));
        }
    }
}
