import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.BufferedReader;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Kafka's tools in one JVM. Each line of the input has these words, separated by tabs: the file of the tool's
 * standard input, that of its standard output ("-": the JVM's own), its class, and its arguments.
 */
public class RepeatTools {
    public static void main(String[] arguments) throws Exception {
        String endOfOutput = arguments[0];
        PrintStream ownOutput = System.out;
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));

        // The console tools end by calling exit, and send their last records in a shutdown hook.
        List<Runnable> shutdownHooks = new ArrayList<>();
        Exit.setShutdownHookAdder((name, hook) -> shutdownHooks.add(hook));
        Exit.setExitProcedure((code, message) -> {
            if (code != 0) {
                Runtime.getRuntime().halt(code);
            }
        });

        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            String[] words = line.split("\t");
            Object toolArguments = Arrays.copyOfRange(words, 3, words.length);
            PrintStream output = words[1].equals("-")
                ? ownOutput
                : new PrintStream(new BufferedOutputStream(new FileOutputStream(words[1])));
            try (InputStream input = new BufferedInputStream(new FileInputStream(words[0]))) {
                System.setIn(input);
                System.setOut(output);
                Class.forName(words[2]).getMethod("main", String[].class).invoke(null, toolArguments);
                shutdownHooks.forEach(Runnable::run);
                shutdownHooks.clear();
            }
            if (output != ownOutput) {
                output.close();
            }
            ownOutput.println(endOfOutput);
        }
    }
}
