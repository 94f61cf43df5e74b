// Kafka's own clients on a cluster with fault rules: `java Faults.java HOST:PORT SCENE...`.
// A scene uses the topic of its name, and prints "SCENE: WHAT THE APPLICATION SAW".

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class Faults {
    static final Duration POLL = Duration.ofMillis(100);
    static final int TRANSACTIONS = 100, RECORDS_PER_TRANSACTION = 5;
    static String bootstrap;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        for (String scene : Arrays.copyOfRange(args, 1, args.length)) {
            System.out.println(scene + ": " + play(scene));
        }
    }

    static String play(String scene) throws Exception {
        try {
            if (scene.startsWith("send-")) return send(scene);
            if (scene.startsWith("read-")) return read(scene, 1, Map.of()).size() + " read and committed";
            return transactions(scene);
        } catch (ExecutionException error) {
            return error.getCause().getClass().getSimpleName();
        } catch (KafkaException error) {
            return error.getClass().getSimpleName();
        }
    }

    static Map<String, Object> settings(String scene, Map<String, Object> more) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "client.id", scene));
        settings.putAll(more);
        return settings;
    }

    static KafkaProducer<String, String> producer(String scene, Map<String, Object> more) {
        return new KafkaProducer<>(settings(scene, more), new StringSerializer(), new StringSerializer());
    }

    static String send(String scene) throws Exception {
        var more = Map.<String, Object>of("enable.idempotence", scene.endsWith("-idempotent"), "request.timeout.ms", 3000);
        try (var producer = producer(scene, more)) {
            producer.send(new ProducerRecord<>(scene, "x")).get();
            for (var metric : producer.metrics().values()) {
                if (metric.metricName().name().equals("produce-throttle-time-max") && (double) metric.metricValue() > 0) {
                    return "delivered, throttled for " + metric.metricValue() + " ms";
                }
            }
            return "delivered";
        }
    }

    static List<String> read(String scene, int count, Map<String, Object> more) {
        var settings = settings(scene, Map.of("group.id", scene, "enable.auto.commit", false, "auto.offset.reset", "earliest"));
        settings.putAll(more);
        var values = new ArrayList<String>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(scene));
            while (values.size() < count) {
                consumer.poll(POLL).forEach(record -> values.add(record.value()));
            }
            consumer.commitSync();
        }
        return values;
    }

    /** Writes numbers in transactions, and reads them in a group. */
    static String transactions(String scene) {
        var written = new ArrayList<String>();
        try (var producer = producer(scene, Map.of("transactional.id", scene))) {
            producer.initTransactions();
            for (int transaction = 0; transaction < TRANSACTIONS; transaction++) {
                producer.beginTransaction();
                for (int record = 0; record < RECORDS_PER_TRANSACTION; record++) {
                    written.add(Integer.toString(written.size()));
                    producer.send(new ProducerRecord<>(scene, written.get(written.size() - 1)));
                }
                producer.commitTransaction();
            }
        }
        var values = read(scene, written.size(), Map.of("isolation.level", "read_committed", "max.partition.fetch.bytes", 1000));
        return values.equals(written) ? "each record once, in order" : "read " + values;
    }
}
