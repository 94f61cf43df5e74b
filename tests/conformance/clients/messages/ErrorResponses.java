import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.requests.AbstractRequest;

/** Reads requests as lines `API_KEY VERSION HEX`, and prints as hex what Apache Kafka answers if they fail. */
public class ErrorResponses {
    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var words = line.split(" ", -1);
            var version = Short.parseShort(words[1]);
            var body = new ByteBufferAccessor(ByteBuffer.wrap(HexFormat.of().parseHex(words[2])));
            var request = AbstractRequest.parseRequest(ApiKeys.forId(Integer.parseInt(words[0])), version, body).request;
            var response = request.getErrorResponse(0, Errors.REQUEST_TIMED_OUT.exception());
            var encoded = MessageUtil.toByteBufferAccessor(response.data(), version).buffer();
            System.out.println(HexFormat.of().formatHex(encoded.array(), 0, encoded.limit()));
        }
    }
}
