package differential;

import java.io.*;
import java.nio.ByteBuffer;
import java.security.*;
import java.util.*;
import java.util.function.*;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.utils.Time;

/** What the oracles share: the line protocol of oracle.py, a clock that only they move, and seeded ids. */
public class Lines {
    public static final HexFormat HEX = HexFormat.of();
    public static final Random RANDOM = new Random();
    public static long now;
    static final PrintWriter OUT = new PrintWriter(System.out);

    public static final Time CLOCK = new Time() {
        public long milliseconds() { return now; }
        public long nanoseconds() { return now * 1_000_000; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object object, Supplier<Boolean> condition, long deadline) { }
    };

    public static class Seeded extends SecureRandomSpi {
        protected void engineSetSeed(byte[] seed) { }
        protected void engineNextBytes(byte[] bytes) { RANDOM.nextBytes(bytes); }
        protected byte[] engineGenerateSeed(int size) { return new byte[size]; }
    }

    public static void serve(Consumer<String[]> handler) {
        Provider provider = new Provider("seeded", "1", "") { };
        provider.put("SecureRandom.Seeded", Seeded.class.getName());
        Security.insertProviderAt(provider, 1);
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            try {
                handler.accept(line.split(" "));
            } catch (RuntimeException e) {
                printError(e);
            }
            print(".");
            OUT.flush();
        });
    }

    public static void print(String line) { OUT.println(line); }

    public static void printError(RuntimeException e) {
        print("error " + Errors.forException(e).code() + " " + e + " " + Arrays.stream(e.getStackTrace()).limit(1).toList());
    }

    public static ByteBuffer bytes(String hex) { return ByteBuffer.wrap(HEX.parseHex(hex)); }

    /** Decodes the line "request KEY VERSION HEX". */
    public static ApiMessage request(String[] words) {
        ApiMessage request = ApiMessageType.fromApiKey(Short.parseShort(words[1])).newRequest();
        request.read(new ByteBufferAccessor(bytes(words[3])), Short.parseShort(words[2]));
        return request;
    }

    public static String hex(ApiMessage message) {
        return HEX.formatHex(MessageUtil.toByteBufferAccessor(message, message.highestSupportedVersion()).buffer().array());
    }
}
