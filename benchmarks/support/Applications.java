import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Applications with Kafka's Java clients, one for each topic. Each line of the input is a command:
 *
 * <pre>
 * start TOPIC BOOTSTRAP MEMBERS      start a producer, and a consumer group with so many members
 * produce TOPIC FLUSHES RECORDS KEYS send RECORDS records and flush, so many times; with 0 KEYS they have no keys
 * stop TOPIC
 * </pre>
 *
 * The producer sends only when it is flushed, and then waits until the group has consumed the records. So every broker
 * gets the same Produce requests, however fast it is. Any failure ends the JVM.
 */
public class Applications {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static List<byte[]> values;

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        String endOfOutput = arguments[0];
        values = Files.readAllLines(Path.of(arguments[1])).stream().map(Applications::utf8).toList();
        Map<String, Application> applications = new HashMap<>();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            String[] words = line.split("\t");
            String topic = words[1];
            switch (words[0]) {
                case "start" -> applications.put(topic, new Application(topic, words[2], Integer.parseInt(words[3])));
                case "produce" -> applications.get(topic).produce(
                    Integer.parseInt(words[2]), Integer.parseInt(words[3]), Integer.parseInt(words[4]));
                case "stop" -> applications.remove(topic).stop();
                default -> throw new IllegalArgumentException("Unknown command: " + line);
            }
            System.out.println(endOfOutput);
        }
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static class Application {
        private final String topic;
        private final KafkaProducer<byte[], byte[]> producer;
        private final List<Member> members = new ArrayList<>();
        private final Random random = new Random(0);
        private final Thread producerThread = Thread.currentThread();
        private final AtomicLong consumedCount = new AtomicLong();
        private long producedCount;

        Application(String topic, String bootstrap, int memberCount) throws Exception {
            this.topic = topic;
            Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "linger.ms", 30_000);
            producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
            int partitionCount = producer.partitionsFor(topic).size();
            for (int index = 0; index < memberCount; index++) {
                members.add(new Member(bootstrap));
            }
            members.forEach(Thread::start);
            waitFor("the end of the rebalance", () -> members.isEmpty() || isBalanced(partitionCount));

            // The first batch of a producer in a partition is more work for a broker than the later ones.
            List<ProducerRecord<byte[], byte[]>> firstRecords = new ArrayList<>();
            for (int partition = 0; partition < partitionCount; partition++) {
                firstRecords.add(new ProducerRecord<>(topic, partition, utf8("first"), values.get(0)));
            }
            sendAndFlush(firstRecords);
        }

        void produce(int flushCount, int recordCount, int keyCount) throws Exception {
            for (int flush = 0; flush < flushCount; flush++) {
                List<ProducerRecord<byte[], byte[]>> records = new ArrayList<>();
                while (records.size() < recordCount) {
                    byte[] key = keyCount == 0 ? null : utf8("account-" + random.nextInt(keyCount));
                    records.add(new ProducerRecord<>(topic, key, values.get(random.nextInt(values.size()))));
                }
                sendAndFlush(records);
            }
        }

        void stop() throws InterruptedException {
            producer.close();
            members.forEach(member -> member.isStopping = true);
            for (Member member : members) {
                member.join();
            }
        }

        private void sendAndFlush(List<ProducerRecord<byte[], byte[]>> records) throws Exception {
            List<Future<RecordMetadata>> results = records.stream().map(producer::send).toList();
            producer.flush();
            for (Future<RecordMetadata> result : results) {
                result.get();
            }
            producedCount += records.size();
            waitFor("the consumers", () -> members.isEmpty() || consumedCount.get() >= producedCount);
        }

        private boolean isBalanced(int partitionCount) {
            var counts = members.stream().mapToInt(member -> member.partitionCount).summaryStatistics();
            return counts.getSum() == partitionCount && counts.getMax() - counts.getMin() <= 1;
        }

        /** The members wake this thread after each poll. */
        private void waitFor(String what, BooleanSupplier condition) throws TimeoutException {
            long deadline = System.nanoTime() + TIMEOUT.toNanos();
            while (!condition.getAsBoolean()) {
                if (System.nanoTime() >= deadline) {
                    throw new TimeoutException("Timed out waiting for " + what + " of " + topic);
                }
                LockSupport.parkNanos(deadline - System.nanoTime());
            }
        }

        private class Member extends Thread {
            private final Map<String, Object> config;
            volatile int partitionCount;
            volatile boolean isStopping;

            Member(String bootstrap) {
                config = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "auto.offset.reset", "earliest");
            }

            @Override
            public void run() {
                var deserializer = new ByteArrayDeserializer();
                try (var consumer = new KafkaConsumer<>(config, deserializer, deserializer)) {
                    consumer.subscribe(List.of(topic));
                    while (!isStopping) {
                        consumedCount.addAndGet(consumer.poll(Duration.ofMillis(200)).count());
                        partitionCount = consumer.assignment().size();
                        LockSupport.unpark(producerThread);
                    }
                }
            }
        }
    }
}
