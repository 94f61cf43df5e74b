import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;

/** Runs tools in one JVM. Each line of the input has a class and its arguments, separated by tabs. */
public class RepeatTools {
    public static void main(String[] arguments) throws Exception {
        String endOfOutput = arguments[0];
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split("\t");
            Object toolArguments = Arrays.copyOfRange(words, 1, words.length);
            Class.forName(words[0]).getMethod("main", String[].class).invoke(null, toolArguments);
            System.out.println(endOfOutput);
        }
    }
}
