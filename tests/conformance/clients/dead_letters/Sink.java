import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/** A connector that drops its records. The worker's converter is what fails. */
public class Sink extends SinkConnector {
    public String version() { return "1"; }
    public void start(Map<String, String> settings) { }
    public void stop() { }
    public ConfigDef config() { return new ConfigDef(); }
    public Class<? extends Task> taskClass() { return Dropping.class; }
    public List<Map<String, String>> taskConfigs(int maxTasks) { return List.of(Map.of()); }

    public static class Dropping extends SinkTask {
        public String version() { return "1"; }
        public void start(Map<String, String> settings) { }
        public void put(Collection<SinkRecord> records) { }
        public void stop() { }
    }
}
