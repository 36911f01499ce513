// Reads a reader's and a writer's schema from each line, and prints the verdict and the reader's printed form.
import java.io.*;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

public class AvroVerdicts {
  public static void main(String[] arguments) {
    var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines().forEach(line -> {
      var texts = line.split("\t");
      var reader = new Schema.Parser().parse(texts[0]);
      var writer = new Schema.Parser().parse(texts[1]);
      out.println(SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType() + "\t" + reader);
    });
  }
}
